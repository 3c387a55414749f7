package say

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
)

func TestShareOperation_ListsOnlyExceptionsInTheTable(t *testing.T) {
	taken := time.Date(2026, 12, 27, 7, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		part     control.RestorePart
		isListed bool
	}{
		"plain":   {control.RestorePart{Action: control.PartCreate, TakenAt: taken}, false},
		"older":   {control.RestorePart{Action: control.PartCreate, TakenAt: taken.Add(-time.Hour)}, true},
		"damaged": {control.RestorePart{Action: control.PartInPlace, TakenAt: taken, Damage: true}, true},
		"missing": {control.RestorePart{Action: control.PartMissing}, true},
	} {
		c.part.Share = "photos/raw"
		o := control.ShareOperation{
			Shares:  []control.ShareChange{{Share: "photos", Path: "/live", Snapshot: "1", TakenAt: taken}},
			Restore: &control.RestorePlan{Parts: []control.RestorePart{{Share: "photos", Action: control.PartCreate, TakenAt: taken}, c.part}},
		}
		text := strings.Join(phrase.Strings(Style{}.ShareOperation(o, true)), "\n")
		if strings.Count(text, "photos ") != 1 || strings.Contains(text, "photos/raw") != c.isListed {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}

func TestNewCopies_StatesEachChoiceOnce(t *testing.T) {
	got := Texts(Style{Self: "nas-a"}.NewCopies([]control.Placement{
		{Share: "docs", Target: "nas-b:tank", EstimateBytes: 1, Reason: "first"},
		{Share: "photos", Target: "nas-b:tank", EstimateBytes: 2, Reason: "first"},
		{Share: "photos/raw", PartOf: "photos", Target: "nas-b:tank", EstimateBytes: 4, Reason: "it is a part"},
		{Share: "photos", Target: "nas-a:vault/usb", EstimateBytes: 2, Reason: "second"},
	}))
	if want := []string{"docs, photos → nas-b:tank, ~7 B (first)", "photos → usb, ~2 B (second)"}; !slices.Equal(phrase.Strings(got), want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestKeptAnywhere(t *testing.T) {
	routine := control.SnapshotCopy{KeptBy: []string{"base", "last", "daily", "guard baseline"}, Pins: []control.Pin{{Kind: control.PinBaseline}}}
	pinned := control.SnapshotCopy{KeptBy: []string{"pinned"}, Pins: []control.Pin{{Kind: control.PinManual, Note: "tax"}}}
	for want, copies := range map[string][]control.SnapshotCopy{
		"expired":               {{}},
		"retention":             {{}, routine},
		"pinned (tax)":          {pinned, routine, pinned},
		"damaged in nas-b:tank": {routine, {Appliance: "nas-b", Pool: "tank", Problem: "damaged"}},
		"nas-b:tank lacks raw":  {routine, {Appliance: "nas-b", Pool: "tank", MissingParts: []string{"raw"}}},
	} {
		if got := (Style{}).KeptAnywhere(copies); got.String() != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
