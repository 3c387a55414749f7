//go:build root

package drills

import (
	"cmp"
	"slices"
)

// sync stands in for the schedule, so the owner does not react to its failure. The checks find its consequences.
func (d *drill) sync() {
	d.lastSync = d.try(d.live, "sync")
	for _, end := range d.placesOf(relayEnd) {
		if end.isAvailable() && d.target().isRunning() {
			d.relayNewReplicas(end)
			d.try(d.target(), "sync")
		}
	}
}

// syncEverywhere also gives each unplugged disk its turn.
func (d *drill) syncEverywhere() {
	unplugged := slices.DeleteFunc(d.placesOf(usbPool, usbVault), (*place).isAvailable)
	d.sync()
	for _, p := range unplugged {
		d.attach(p)
		d.sync()
	}
}

// passTime stands in for a period of ordinary work, at the end of which the places with the shortest interval are ahead.
func (d *drill) passTime() {
	d.work()
	d.syncEverywhere()
	d.work()
	tasks := d.live.status().Tasks
	shortest := slices.MinFunc(tasks, func(a, b task) int { return cmp.Compare(a.EverySeconds, b.EverySeconds) }).EverySeconds
	for _, p := range d.places {
		for _, t := range tasks {
			if p.isAvailable() && p.receives(t) && t.EverySeconds == shortest {
				d.try(d.live, "task", "run", t.Name, "--wait")
			}
		}
	}
	d.awaitReports()
}

// awaitReports waits until all appliances list the same enabled tasks. The manual allows 30 seconds for that.
func (d *drill) awaitReports() {
	var views [][]string
	agree := func() bool {
		views = nil
		for _, a := range d.running() {
			views = append(views, a.enabledTasksOfMesh())
		}
		views = slices.CompactFunc(views, slices.Equal)
		return len(views) == 1
	}
	if !eventually(hangTimeout, agree) {
		d.t.Fatalf("the appliances list different tasks: %v", views)
	}
}
