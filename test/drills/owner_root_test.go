//go:build root

package drills

import (
	"slices"
	"strings"

	"btrmesh/internal/seq"
)

// maxHints is the number of hints that the owner pastes on each appliance, besides those that list the changes behind an alarm.
const maxHints = 3

// try types a command and remembers its output.
func (d *drill) try(a *appliance, args ...string) result {
	d.need(a)
	d.auditChangedEquipment()
	command := func() result {
		r := a.run(args...)
		d.outputs = append(d.outputs, r)
		return r
	}
	var r result
	if d.disturb != nil && slices.Contains(dataCommands, args[0]) {
		r = d.disturb(a, command)
	} else {
		r = command()
	}
	if a.system != nil {
		d.returnToRockstor(r)
	}
	d.auditStep(r)
	return r
}

// observe types a command without any disturbance. The owner does not act on its output.
func (d *drill) observe(a *appliance, args ...string) { d.auditStep(a.run(args...)) }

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
		if !found {
			d.fail(hintsLeadHome, "no hint gets past %s", first)
			return false
		}
		onlyAddsFlags := len(without(args, pasted.args)) == 0
		if onlyAddsFlags && pasted.ok() {
			return true
		}
		r = d.try(a, args...)
	}
	return true
}

// pasteFirst pastes the first hint in the lines from an appliance that the owner has not tried yet.
// The owner gives nothing up. It returns false if there is none, or if its appliance has had enough hints.
func (d *drill) pasteFirst(from *appliance, lines []string) (result, bool) {
	for _, h := range parseHints(from.name, lines) {
		a := d.applianceFor(h)
		if a == nil || h.givesUp() || slices.Contains(d.pasted[a], h.String()) {
			continue
		}
		isRemedy := func(pasted string) bool { return !strings.Contains(pasted, " snapshot diff ") }
		if len(seq.Filter(d.pasted[a], isRemedy)) == maxHints {
			break
		}
		d.pasted[a] = append(d.pasted[a], h.String())
		d.note("hint %d for %s", len(d.pasted[a]), a.name)
		return d.try(a, h.args...), true
	}
	return result{}, false
}

func (h hint) givesUp() bool {
	return h.is("pool forget") || h.is("vault remove") || slices.Contains(h.args, "--lost")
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
