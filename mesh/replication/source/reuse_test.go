package source

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/stream/wire"
)

func TestRunDemand_Judge(t *testing.T) {
	taken := time.Unix(1000, 0)
	before, after := taken.Add(-time.Second), taken.Add(time.Second)
	snap := btrfs.Snapshot{
		UUID: btrfs.UUID{1}, Origin: btrfs.UUID{1}, OTransID: 5, Time: taken, Tasks: []string{catalog.BacklogHolder("part")},
	}
	for name, test := range map[string]struct {
		change func(*runDemand)
		want   reuse
	}{
		"new place":            {func(*runDemand) {}, ifUnchanged},
		"slower place":         {func(d *runDemand) { d.onTarget = []wire.Held{{Taken: before}} }, ifUnchanged},
		"new disk":             {func(d *runDemand) { d.task.Base = snap.Origin }, ifUnchanged},
		"taken at the start":   {func(d *runDemand) { d.started = taken }, ifUnchanged},
		"taken during the run": {func(d *runDemand) { d.started = before }, evenIfChanged},
		"added during the run": {func(d *runDemand) { d.task.Name = "part" }, evenIfChanged},
		"target has it":        {func(d *runDemand) { d.onTarget = []wire.Held{{UUID: snap.Origin}} }, never},
		"target has a later":   {func(d *runDemand) { d.onTarget = []wire.Held{{Taken: after}} }, never},
		"damaged copy":         {func(d *runDemand) { d.task.Base, d.isDamaged = snap.Origin, true }, never},
		"is the parent":        {func(d *runDemand) { d.parent = snap }, never},
		"clock was ahead":      {func(d *runDemand) { d.started, d.now = before, before }, never},
		"full run":             {func(d *runDemand) { d.task.FullRequested = true }, never},
		"stalled":              {func(d *runDemand) { d.task.Stalled = plan.MaxStalledResumes }, never},
	} {
		d := runDemand{started: after, now: after}
		test.change(&d)
		if got := d.judge(snap); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}
