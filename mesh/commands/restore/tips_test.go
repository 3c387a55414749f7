package restore

import (
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/finding"
)

// branch returns the snapshot of hour 1, followed by that of hour 9 from a subvolume that was restored from it.
func branch(hasChanged bool) []model.Snapshot {
	history := hourly(1, 9)
	history[1].Share = btrfs.UUID{2}
	history[1].Provenance.Forks = model.ForksOfRestore(history[0], nil)
	if !hasChanged {
		history[1].Provenance.Repeats = history[0].Point()
	}
	return history
}

func TestNewerWork_BeforeAndAfterARestore(t *testing.T) {
	unnumbered := hourly(5)
	unnumbered[0].Provenance = model.Provenance{}
	for name, c := range map[string]struct {
		elsewhere     []model.Snapshot
		before, after int // the hour of the snapshot that is named
	}{
		"same state":             {hourly(1, 2), 0, 0},
		"older":                  {hourly(1), 0, 0},
		"newer":                  {hourly(1, 2, 3, 4), 4, 4},
		"work on a spare":        {branch(true), 9, 9},
		"unchanged on a spare":   {branch(false), 9, 0},
		"no record of the order": {unnumbered, 5, 5},
	} {
		chosen := hourly(2)[0]
		f := finderOf(hourly(1, 2), c.elsewhere)
		var before []string
		for _, n := range f.otherTips(chosen) {
			work, _ := n.Finding.(finding.WorkElsewhere)
			before = append(before, work.Snapshot)
		}
		live := model.Position{Subvolume: btrfs.UUID{3}, Sequence: 1, Exact: true, Forks: model.ForksOfRestore(chosen, nil)}
		after := f.WorkLackedBy(live, f.Shelves[:1], f.Shelves[1:])[f.Shelves[1]]
		if strings.Join(before, " ") != nameAt(c.before) || strings.Join(after, " ") != nameAt(c.after) {
			t.Errorf("%s: %q before and %q after, want hours %d and %d", name, before, after, c.before, c.after)
		}
	}
}
