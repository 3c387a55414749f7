package backfill

import (
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
)

var (
	share = btrfs.UUID{1}
	start = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
)

func originOf(name rune) btrfs.UUID { return btrfs.UUID{byte(name)} }

// history has a snapshot for each digit. "!" marks the one before it as damaged.
func history(names string) (snapshots []model.Snapshot) {
	for _, name := range names {
		if name == '!' {
			snapshots[len(snapshots)-1].Condition = model.Damaged
			continue
		}
		snapshots = append(snapshots, model.Snapshot{
			Origin: originOf(name), Share: share, Name: string(name), Taken: start.Add(time.Duration(name) * time.Minute),
			Condition: model.Intact, Provenance: model.Provenance{Version: model.ProvenanceVersion, Sequence: uint64(name)},
		})
	}
	return snapshots
}

func among(names string) func(btrfs.UUID) bool {
	return func(origin btrfs.UUID) bool { return strings.ContainsRune(names, rune(origin[0])) }
}

func TestHistories_Missing(t *testing.T) {
	for name, c := range map[string]struct {
		from, to, pinned, sent string
		keepFrom, keepTo       int
		want                   string
		left                   LeftOutError
	}{
		"newest first":            {from: "1234", to: "45", keepFrom: 9, keepTo: 9, want: "321"},
		"gaps":                    {from: "1234", to: "135", keepFrom: 9, keepTo: 9, want: "42"},
		"pruned after it arrived": {from: "1234", to: "4", sent: "3", keepFrom: 9, keepTo: 9, want: "21"},
		"damaged":                 {from: "12!34", to: "4", keepFrom: 9, keepTo: 9, want: "31", left: LeftOutError{Damaged: 1}},
		"damaged in both":         {from: "12!3", to: "2!3", keepFrom: 9, keepTo: 9, want: "1"},
		"shorter retention":       {from: "1234", to: "4", pinned: "1", keepFrom: 9, keepTo: 2, want: "31", left: LeftOutError{Unwanted: 1}},
		"expired in both":         {from: "12", to: "345", keepFrom: 2, keepTo: 2, want: "21"},
	} {
		keep := rules{plan.Keep{Last: c.keepFrom}, plan.Keep{Last: c.keepTo}}
		missing, left := compare(share, history(c.from), history(c.to)).missing(keep, among(c.pinned), among(c.sent), start.AddDate(0, 0, 1))
		var got strings.Builder
		for _, s := range missing {
			got.WriteString(s.Name)
		}
		if got.String() != c.want || left != c.left {
			t.Errorf("%s: sends %q and leaves out %+v, want %q and %+v", name, got.String(), left, c.want, c.left)
		}
	}
}

func TestHistories_ParentAndSuccessorOfThird(t *testing.T) {
	for name, c := range map[string]struct {
		from, to, own, parent string
		successor             rune
	}{
		"the next one":           {from: "12345", to: "2456", parent: "4", successor: '4'},
		"past a damaged one":     {from: "12345", to: "4!56", parent: "5", successor: '4'},
		"only the new copy's":    {from: "123", to: "16", own: "36", parent: "6", successor: '6'},
		"an older one":           {from: "123", to: "16", own: "6", parent: "1", successor: '6'},
		"nothing in common":      {from: "123", to: "6", successor: '6'},
		"never after the newest": {from: "123", to: "2", parent: "2", successor: '2'},
	} {
		h, third := compare(share, history(c.from), history(c.to)), history("3")[0]
		parent, _ := h.parent(third, among(c.own))
		if successor := h.successor(third); parent.Name != c.parent || successor != originOf(c.successor) {
			t.Errorf("%s: parent %q and successor %c, want %q and %c", name, parent.Name, successor[0], c.parent, c.successor)
		}
	}
}

func TestAddPin_KeepsTheLongestWithTheOwnersNote(t *testing.T) {
	pins := map[btrfs.UUID]model.Pin{}
	addPin(pins, share, model.Pin{Kind: model.PinBaseline})
	if len(pins) > 0 {
		t.Errorf("a baseline travels: %+v", pins)
	}
	addPin(pins, share, model.Pin{Kind: model.PinGuard, Alarm: true, Until: start})
	addPin(pins, share, model.Pin{Kind: model.PinManual, Note: "tax", Until: start.AddDate(1, 0, 0)})
	if pin := pins[share]; pin.Note != "tax" || !pin.Until.IsZero() {
		t.Errorf("pin = %+v", pin)
	}
}
