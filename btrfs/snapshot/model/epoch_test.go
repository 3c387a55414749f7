package model

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
)

func stateIn(sequence byte, epochs ...Epoch) Snapshot {
	return Snapshot{
		Origin: btrfs.UUID{sequence, byte(Epochs(epochs).Current())}, Share: btrfs.UUID{1}, Condition: Intact,
		Provenance: Provenance{Version: ProvenanceVersion, Sequence: uint64(sequence), Epochs: epochs},
	}
}

func TestEpochs_TellACloneFromItsOriginal(t *testing.T) {
	first := Epoch{ID: 1, After: 5}
	second := Epoch{ID: 2, After: 10}
	clone := Epoch{ID: 3, After: 10}
	tip := stateIn(15, first, second)
	for name, c := range map[string]struct {
		next     Snapshot
		order    Order
		hasAlarm bool
	}{
		"same epoch":           {stateIn(20, first, second), Newer, false},
		"restarted":            {stateIn(20, first, second, Epoch{4, 16}), Newer, false},
		"restarted, unchanged": {stateIn(15, first, second, Epoch{4, 16}), Same, false},
		"record lost":          {stateIn(20, first, Epoch{0, 10}, Epoch{4, 16}), Newer, false},
		"timeline deleted":     {stateIn(15, Epoch{4, 15}), Same, false},
		"earlier release":      {stateIn(20), Newer, false},
		"sent out of order":    {stateIn(9, first), Older, false},
		"unchanged clone":      {stateIn(9, first, clone), Older, true},
		"clone is behind":      {stateIn(12, first, clone), Diverged, true},
		"clone is level":       {stateIn(15, first, clone), Diverged, true},
		"clone is ahead":       {stateIn(20, first, clone), Diverged, true},
	} {
		if got := Compare(c.next.Position(), tip.Position()); got != c.order {
			t.Errorf("%s: the order is %v, want %v", name, got, c.order)
		}
		all := []Snapshot{tip, c.next}
		hasAlarm := len(AbandonedTips(all)) > 0
		isKept := hasAlarm || len(SideTips(all)) > 0
		if hasAlarm != c.hasAlarm || isKept == c.order.Covers() {
			t.Errorf("%s: alarm %t, kept %t", name, hasAlarm, isKept)
		}
	}
}

func TestWitnesses_OutlastTheListOfEpochs(t *testing.T) {
	epochs := Epochs{{ID: 1, After: 5}}
	all := []Snapshot{stateIn(11, epochs...)}
	all[0].Abandoned = true
	for i := range byte(2 * maxEpochs) {
		epochs = epochs.With(Epoch{ID: uint32(2 + i), After: uint64(10 + i)})
		all = append(all, stateIn(11+i, epochs...))
	}
	kept := []Snapshot{all[0], all[Witnesses(all)[0]], all[len(all)-1]}
	if got := AbandonedTips(kept); !slices.Equal(got, []int{0}) {
		t.Errorf("the tips are %v", got)
	}
}

func TestAbandonedTips_EditedSnapshotDoesNotSupersedeItsOriginal(t *testing.T) {
	original := stateIn(5)
	edited := original
	edited.Origin = btrfs.UUID{9}
	edited.Provenance.Edited = true
	restored := Snapshot{Share: btrfs.UUID{2}, Condition: Intact, Provenance: Provenance{Forks: ForksOfRestore(edited, nil)}}
	if len(AbandonedTips([]Snapshot{original, restored})) != 1 || len(AbandonedTips([]Snapshot{edited, restored})) != 0 {
		t.Error("only the original has files that the restored share lacks")
	}
}
