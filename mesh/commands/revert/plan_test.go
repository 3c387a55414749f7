package revert

import (
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

func TestPlaceholders(t *testing.T) {
	parts := []model.RevertedPart{
		{Path: ".", Share: btrfs.UUID{1}}, {Path: "new"}, {Path: "new/inner"}, {Path: "raw", Share: btrfs.UUID{2}}, {Path: "raw/2026/new"},
	}
	for name, c := range map[string]struct {
		outer, want string
	}{
		"the share":   {".", "new"},
		"a live part": {"raw", "2026/new"},
		"a new part":  {"new", "inner"},
		"no parts":    {"new/inner", ""},
	} {
		if got := strings.Join(placeholders(parts, c.outer), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestPlan_IsUnchanged(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Plan)
		want   bool
	}{
		"equal files":       {func(*Plan) {}, true},
		"a part that stays": {func(p *Plan) { p.Steps = append(p.Steps, &Step{}) }, true},
		"other files":       {func(p *Plan) { p.Root().Files.Removed = 1 }, false},
		"not fetched":       {func(p *Plan) { p.Root().To = btrfs.UUID{} }, false},
		"to be created":     {func(p *Plan) { p.Root().Live = BoundShare{} }, false},
		"a namesake":        {func(p *Plan) { p.Root().Live.Namesake = true }, false},
		"unfinished":        {func(p *Plan) { p.replaces = &model.Reversion{} }, false},
		"a failback":        {func(p *Plan) { p.Kind = model.FailedBack }, false},
	} {
		id := btrfs.UUID{1}
		root := &Step{Live: BoundShare{Share: btrfs.Share{UUID: id}}, Snapshot: model.Snapshot{Origin: id}, To: id}
		p := &Plan{Kind: model.RolledBack, Steps: []*Step{root}}
		c.change(p)
		if got := p.IsUnchanged(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
