package model

import (
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
)

func copyIgnoring(patterns ignore.Patterns, sequence byte) Snapshot {
	return Snapshot{
		Origin: btrfs.UUID{sequence}, Share: btrfs.UUID{100}, Condition: Intact,
		Provenance: Provenance{Version: ProvenanceVersion, Sequence: uint64(sequence), Ignored: ignore.Filter{Patterns: patterns}},
	}
}

func recoveredFromCopy(from Snapshot, declined ...Snapshot) Snapshot {
	s := copyIgnoring("", 50)
	s.Share = btrfs.UUID{101}
	s.Provenance.Forks = ForksOfRestore(from, declined)
	return s
}

func TestCompare_FilteredCopyCoversOnlyItsLike(t *testing.T) {
	whole, filtered := copyIgnoring("", 2), copyIgnoring("*.iso", 2)
	for name, c := range map[string]struct {
		a, b Snapshot
		want Order
	}{
		"whole for filtered":      {whole, filtered, Same},
		"filtered for whole":      {filtered, whole, SameInPart},
		"newer for whole":         {copyIgnoring("*.iso", 3), whole, NewerInPart},
		"same patterns":           {copyIgnoring("*.iso", 3), filtered, Newer},
		"other patterns":          {copyIgnoring("*.tmp", 3), filtered, NewerInPart},
		"recovered for its copy":  {recoveredFromCopy(filtered), filtered, Newer},
		"recovered for whole":     {recoveredFromCopy(filtered), copyIgnoring("", 1), NewerInPart},
		"chosen over a whole one": {recoveredFromCopy(filtered, copyIgnoring("", 3)), copyIgnoring("", 3), NewerInPart},
		"whole for recovered":     {whole, recoveredFromCopy(filtered), Older},
	} {
		if got := Compare(c.a.Position(), c.b.Position()); got != c.want {
			t.Errorf("%s: the order is %d, want %d", name, got, c.want)
		}
	}
}

func TestLastWithIgnoredFiles_AfterFilteredRecovery(t *testing.T) {
	history := []Snapshot{copyIgnoring("", 1), copyIgnoring("", 2), copyIgnoring("*.iso", 3)}
	if got := LastWithIgnoredFiles(append(history, recoveredFromCopy(history[2]))); !slices.Equal(got, []int{1}) {
		t.Errorf("the tips are %v, want the last whole snapshot", got)
	}
	if got := LastWithIgnoredFiles(append(history, recoveredFromCopy(copyIgnoring("", 3)))); len(got) > 0 {
		t.Errorf("a recovery from a whole copy leaves the tips %v", got)
	}
}
