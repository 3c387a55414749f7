//go:build root

package drills

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// readingTime passes before the owner acts on a warning, so that news can travel between the appliances.
	readingTime = 1500 * time.Millisecond
	// knownFailurePatience shortens the wait for warnings that are known to stay.
	knownFailurePatience = 5 * time.Second
)

// followHints pastes the hints of status until no appliance has a warning.
func (d *drill) followHints() {
	if d.found[hintsLeadHome] != "" {
		return // the owner is stuck already
	}
	var left []string
	isCalm := func() bool {
		left = d.allWarnings()
		return len(left) == 0
	}
	for !eventually(readingTime, isCalm) && d.pasteStatusHint() {
		d.sync()
	}
	timeout := *patience
	if _, listed := d.known[hintsLeadHome]; listed {
		timeout = knownFailurePatience
	}
	if len(left) > 0 && !eventually(timeout, isCalm) {
		d.fail(hintsLeadHome, "warnings outlast the hints:\n%s\nafter %s", strings.Join(left, "\n"), d.lastSync)
	}
}

func (d *drill) allWarnings() []string {
	var lines []string
	for _, a := range d.running() {
		for _, w := range a.warnings() {
			lines = append(lines, fmt.Sprintf("%s: %s: %s", a.name, w.Code, w.Text))
		}
	}
	return lines
}

// pasteStatusHint pastes one hint, and reports whether there was one. The owner looks at the live appliance first.
func (d *drill) pasteStatusHint() bool {
	d.auditStatus()
	for _, a := range append([]*appliance{d.live}, d.running()...) {
		for _, w := range a.warnings() {
			d.note("%s warns: %s %q", a.name, w.Text, w.Hints)
			for _, p := range d.placesOf(usbPool, usbVault) {
				if slices.Contains(w.Hints, "first plug in "+p.name()) {
					d.attach(p)
				}
			}
			if _, found := d.pasteFirst(a, w.Hints); found {
				return true
			}
		}
	}
	return false
}
