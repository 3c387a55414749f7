package retention

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/health"
)

func TestProtections_ExtendToTheSet(t *testing.T) {
	outer, nested, unrelated := btrfs.UUID{1}, btrfs.UUID{2}, btrfs.UUID{3}
	for _, tt := range []struct {
		kind      control.PinKind
		objection health.Objection
		baseline  bool
	}{
		{control.PinGuard, health.SetPinned, false},
		{control.PinBaseline, "", true},
		{control.PinPath, "", false},
	} {
		p := Protections{
			pins: map[btrfs.UUID][]control.Pin{outer: {{Kind: tt.kind}}},
			sets: map[btrfs.UUID][]btrfs.UUID{outer: {outer, nested}, nested: {outer, nested}},
		}
		if p.Of(nested, 0) != tt.objection || p.isBaseline(nested) != tt.baseline {
			t.Errorf("%s: the nested snapshot has the objection %q, baseline %v", tt.kind, p.Of(nested, 0), p.isBaseline(nested))
		}
		if p.Of(unrelated, 0) != "" || p.isBaseline(unrelated) {
			t.Errorf("%s protects an unrelated snapshot", tt.kind)
		}
	}
}
