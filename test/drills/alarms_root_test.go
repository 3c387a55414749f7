//go:build root

package drills

import (
	"slices"
	"strings"
)

// awaitAlarms waits for the guards of the available places, which compare the files after a copy has ended.
func (d *drill) awaitAlarms(subvolumes []*subvolume, places ...*place) {
	for _, p := range places {
		hasAllAlarms := func() bool {
			replicas := p.host.replicas()
			return !slices.ContainsFunc(subvolumes, func(s *subvolume) bool {
				return !s.excluded && !s.isDirectory && !hasAlarm(replicas, p, s)
			})
		}
		if p.isAvailable() && !eventually(*patience, hasAllAlarms) {
			d.fail(hintsLeadHome, "%s does not raise an alarm for every mass change", p)
		}
	}
}

// awaitGuards waits until each appliance has examined its new snapshots, which acknowledge does even in a dry run.
func (d *drill) awaitGuards() {
	for _, a := range d.running() {
		a.mustRun("acknowledge", "--dry-run")
	}
}

func hasAlarm(replicas []replica, p *place, s *subvolume) bool {
	return slices.ContainsFunc(replicas, func(r replica) bool {
		share, _, _ := strings.Cut(r.Name, "@")
		return r.MassChange != nil && r.Pool == p.pool() && slices.Contains(s.names, share)
	})
}

// acknowledgeAlarms ends the alarms on each appliance that has a copy, and on the source if no place was there.
func (d *drill) acknowledgeAlarms() {
	isAlone := !slices.ContainsFunc(d.places, (*place).isAvailable)
	for _, a := range d.running() {
		if (isAlone && a == d.live) || slices.ContainsFunc(d.places, func(p *place) bool { return p.host == a }) {
			d.do(a, "acknowledge")
		}
	}
}

// accusation is the word that a status may use only with evidence.
const accusation = "ransomware"

// awaitWarning returns the warning of the live appliance once it has a suitable alarm for each share.
func (d *drill) awaitWarning(shares []string, isSuitable func(alarm) bool) cause {
	var found cause
	isComplete := func(c cause) bool {
		return !slices.ContainsFunc(shares, func(share string) bool { return !slices.ContainsFunc(c.alarmsOf(share), isSuitable) })
	}
	isShown := func() bool {
		warnings := d.live.warnings()
		i := slices.IndexFunc(warnings, isComplete)
		if i >= 0 {
			found = warnings[i]
		}
		return i >= 0
	}
	if !eventually(*patience, isShown) {
		d.t.Fatalf("%s lacks the expected alarm for %q: %+v", d.live.name, shares, d.live.warnings())
	}
	d.note("%s warns: %s %q", d.live.name, found.Text, found.Hints)
	return found
}

// alarmsOf includes the alarms of a relay, whose share is a replica.
func (c cause) alarmsOf(shares ...string) []alarm {
	return slices.DeleteFunc(slices.Clone(c.Alarms), func(a alarm) bool {
		name, _, _ := strings.Cut(a.Share, "@nas-")
		return !slices.Contains(shares, name)
	})
}

// awaitAccusation returns the warning about an attack that has left evidence in each share.
func (d *drill) awaitAccusation(shares ...string) cause {
	warning := d.awaitWarning(shares, func(a alarm) bool { return a.Scrambled > 0 })
	if !strings.HasPrefix(warning.Text, "possible "+accusation) {
		d.fail(hintsLeadHome, "the warning does not name the attack: %s", warning.Text)
	}
	return warning
}

// awaitNeutralAlarm returns the warning about a mass change that has left no evidence.
func (d *drill) awaitNeutralAlarm(share string) cause {
	warning := d.awaitWarning([]string{share}, func(alarm) bool { return true })
	for _, a := range d.running() {
		if r := a.run("status", "--verbose"); strings.Contains(r.output(), accusation) {
			d.fail(hintsAreSafe, "the status accuses without evidence: %s", r)
		}
	}
	return warning
}

// lookAtChanges pastes the hint after "this was me" in an alarm without evidence. It must only list the changes, among them lost.
func (d *drill) lookAtChanges(warning cause, lost string) {
	hints := parseHints(d.live.name, warning.Hints)
	if len(hints) < 2 || !hints[0].is("acknowledge") || !hints[1].is("snapshot diff") {
		d.fail(hintsAreSafe, "the first hints do not ask for an answer and show what has changed: %q", warning.Hints)
		return
	}
	if d.do(d.applianceNamed(hints[1].appliance), hints[1].args...) {
		if r := d.outputs[len(d.outputs)-1]; !strings.Contains(r.stdout, lost) {
			d.fail(hintsLeadHome, "the second hint does not list %q: %s", lost, r)
		}
	}
}

// pasteRollback pastes the first rollback that a warning offers, and reports whether it succeeded in the end.
func (d *drill) pasteRollback(warning cause) bool {
	for _, h := range parseHints(d.live.name, warning.Hints) {
		if h.is("rollback") {
			return d.do(d.applianceNamed(h.appliance), h.args...)
		}
	}
	d.fail(hintsLeadHome, "the warning offers no rollback: %s %q", warning.Text, warning.Hints)
	return false
}

// pasteAcknowledgements pastes the hints that end the alarms of some shares, until no appliance shows one.
func (d *drill) pasteAcknowledgements(shares ...string) {
	isOtherHint := func(line string) bool {
		return !strings.Contains(line, " acknowledge ") || strings.Contains(line, "--routine")
	}
	var left []cause
	isOver := func() bool {
		left = nil
		for _, a := range d.running() {
			for _, w := range a.warnings() {
				alarms := w.alarmsOf(shares...)
				if len(alarms) == 0 {
					continue
				}
				left = append(left, w)
				if slices.ContainsFunc(alarms, func(a alarm) bool { return !a.Earlier }) { // else the hints are about another share
					d.note("%s warns: %s %q", a.name, w.Text, w.Hints)
					d.pasteFirst(a, slices.DeleteFunc(slices.Clone(w.Hints), isOtherHint))
				}
			}
		}
		return len(left) == 0
	}
	if !eventually(*patience, isOver) {
		d.fail(hintsLeadHome, "the alarms of %q outlast their hints: %+v", shares, left)
	}
}
