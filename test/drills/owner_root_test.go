//go:build root

package drills

import (
	"cmp"
	"slices"
	"strings"
)

// maxHints is the number of hints that the owner pastes on each appliance.
const maxHints = 3

// try types a command and remembers its output.
func (d *drill) try(a *appliance, args ...string) result {
	d.need(a)
	command := func() result {
		r := a.run(args...)
		d.outputs = append(d.outputs, r)
		return r
	}
	if d.disturb != nil && slices.Contains(dataCommands, args[0]) {
		return d.disturb(a, command)
	}
	return command()
}

// do types a command from the manual, and reports whether it succeeded in the end. After a failure, the owner
// brings back the absent place or else pastes a hint, and repeats the command.
func (d *drill) do(a *appliance, args ...string) bool {
	r := d.try(a, args...)
	if !r.ok() && d.bringBack() {
		r = d.try(a, args...)
	}
	first := r
	for !r.ok() {
		pasted, found := d.pasteFirst(a, strings.Split(r.stderr, "\n"))
		switch {
		case !found:
			d.fail(hintsLeadHome, "no hint gets past %s", first)
			return false
		case pasted.ok() && pasted.args[0] == args[0] && len(without(args, pasted.args)) == 0:
			return true // the hint was this command with a further flag
		}
		r = d.try(a, args...)
	}
	return true
}

// pasteFirst pastes the first hint in the lines from an appliance that the owner has not tried yet.
// It returns false if there is none, or if its appliance has had enough hints.
func (d *drill) pasteFirst(from *appliance, lines []string) (result, bool) {
	for _, h := range parseHints(from.name, lines) {
		a := d.applianceFor(h)
		if a == nil || slices.Contains(d.pasted[a], h.String()) {
			continue
		}
		if len(d.pasted[a]) == maxHints {
			break
		}
		d.pasted[a] = append(d.pasted[a], h.String())
		d.note("hint %d for %s", len(d.pasted[a]), a.name)
		return d.try(a, h.args...), true
	}
	return result{}, false
}

// applianceFor returns the appliance on which to paste a hint, or nil if the hint needs a machine that the owner lacks.
func (d *drill) applianceFor(h hint) *appliance {
	if h.args[0] == "pair" {
		return nil
	}
	for _, a := range d.running() {
		if a.name == h.appliance {
			return a
		}
	}
	return nil
}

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

// passTime stands in for an ordinary day, at the end of which the places with the shortest interval are ahead.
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
