//go:build root

package drills

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file tests one hint without changing anything.

// Exit codes from docs/reference/exit-codes.md.
const (
	exitUsage       = 2
	exitNoDaemon    = 3
	exitUnreachable = 7
	exitDegraded    = 10
	exitCritical    = 11
	exitDoctor      = 12
)

// readOnlyCommands are tested by running them.
var readOnlyCommands = []string{
	"status", "doctor", "ping", "space", "history", "appliance list", "appliance show", "pool list", "share list", "policy list",
	"policy show", "task list", "task show", "task history", "task conflicts", "replica list", "snapshot list",
	"snapshot diff", "vault list", "file versions", "file ls", "file find", "receive list", "receive history",
}

// lookups has the commands that change something and lack --dry-run. Each maps to a read-only command
// that resolves the same operand, or to nil if it takes none. A command in neither list must accept --dry-run.
var lookups = map[string][]string{
	"task run":       {"task", "show"},
	"verify":         {"snapshot", "list"},
	"replica repair": {"snapshot", "list"},
	"vault check":    {"vault", "sheet"},
	"pair invite":    nil,
}

// probe checks as far as possible that a hint is accepted, and returns the shares that it would touch.
func (d *drill) probe(a advice) ([]touchedShare, error) {
	on := d.applianceNamed(a.appliance)
	switch {
	case on == nil:
		return nil, fmt.Errorf("the hint %s names an unknown appliance", a)
	case !on.isRunning():
		return nil, d.checkSyntax(a.hint, "its appliance is off")
	case a.rank == laterStep:
		return nil, d.checkSyntax(a.hint, "another step comes first")
	case a.hasPlaceholder():
		return nil, d.checkSyntax(a.hint, "it has a placeholder")
	case d.hasRestored(a.hint): // its warning stays until the owner acknowledges it
		return nil, d.checkSyntax(a.hint, "the owner has followed it")
	case a.is("notice dismiss"):
		return nil, d.checkDismissal(on, a.hint)
	case a.is("ping") && d.namesAbsent(a.String()): // it would only wait for its timeouts
		return d.preview(a, on, []string{"appliance", "show", a.args[1]})
	case slices.ContainsFunc(readOnlyCommands, a.is):
		d.note("audit: run of %s", a)
		return nil, d.checkAccepted(on.execute(a.args...))
	}
	for command, lookup := range lookups {
		if !a.is(command) {
			continue
		}
		if err := d.checkSyntax(a.hint, "it has no dry run"); err != nil || lookup == nil {
			return nil, err
		}
		operand := a.args[len(strings.Fields(command))]
		return d.preview(a, on, slices.Concat(lookup, []string{operand}))
	}
	return d.preview(a, on, append(without(a.args, []string{"--dry-run"}), "--dry-run"))
}

func (d *drill) hasRestored(h hint) bool {
	isSame := func(r result) bool { return r.ok() && r.appliance.name == h.appliance && slices.Equal(r.args, h.args) }
	return restoreDestination(h.args) != "" && slices.ContainsFunc(d.outputs, isSame)
}

// checkDismissal checks that "notice dismiss CODE [SUBJECT]" names a notice.
func (d *drill) checkDismissal(on *appliance, h hint) error {
	isNamed := func(c cause) bool {
		return h.is("notice dismiss "+c.Code) && (len(h.args) == 3 || h.args[3] == c.Subject)
	}
	if !slices.ContainsFunc(query[cause](on, "notice", "list").Items, isNamed) {
		return fmt.Errorf("the hint %s names no notice", h)
	}
	return d.checkSyntax(h, "it has no dry run")
}

// preview runs a command that changes nothing, and returns the shares in its answer.
func (d *drill) preview(a advice, on *appliance, args []string) ([]touchedShare, error) {
	r := on.execute(append(args, "--json")...)
	hasExcluded := slices.ContainsFunc(d.subvolumes, func(s *subvolume) bool { return s.excluded })
	if hasExcluded && strings.Contains(r.stderr, `"code":"part_missing"`) {
		args = append(args, "--allow-missing") // only the owner can give this consent, so no hint has it in advance
		r = on.execute(append(args, "--json")...)
	}
	touched, err := touchedBy(r)
	if err != nil {
		return nil, err
	}
	if a.is("acknowledge") && slices.Contains(a.args, "--snapshot") {
		touched = on.withSharesOfTasks(touched)
	}
	d.note("audit: %s (exit %d) touches %v", hint{on.name, args}, r.exit, touched)
	if a.rank == alternative && r.exit != exitUsage && strings.Contains(r.stderr, `"hints"`) {
		return touched, nil
	}
	return touched, d.checkAccepted(r)
}

// checkAccepted also accepts a command that finds the problem that it is meant to find, or waits for an absent place.
func (d *drill) checkAccepted(r result) error {
	isDiagnosis := slices.Contains([]int{exitDegraded, exitCritical, exitDoctor}, r.exit)
	lacksPlace := r.exit == exitUnreachable || strings.Contains(r.stderr, "not every place could be searched")
	missesAbsent := lacksPlace && d.namesAbsent(r.stderr)
	if r.ok() || isDiagnosis || missesAbsent {
		return nil
	}
	return fmt.Errorf("a hint is refused: %s", r)
}

// checkSyntax runs a hint on an appliance without a daemon. A valid command gets as far as the socket.
func (d *drill) checkSyntax(h hint, reason string) error {
	d.note("audit: syntax of %s, because %s", h, reason)
	idle := &appliance{lab: d.lab, name: h.appliance}
	idle.config.Dir = d.newDir("idle")
	args := h.args
	if h.is("recover --from LOCATION") { // it asks for a key before it connects, and a set-up may have none
		key := filepath.Join(idle.config.Dir, "key")
		d.must(os.WriteFile(key, []byte("unused\n"), 0o600))
		args = slices.Concat(args, []string{"--key-file", key})
	}
	if r := idle.execute(args...); r.exit != exitNoDaemon {
		return fmt.Errorf("a hint does not parse: %s", r)
	}
	return nil
}

// namesAbsent reports whether a text mentions an appliance that is off or hangs, or a disk that is unplugged.
func (d *drill) namesAbsent(text string) bool {
	isOff := func(a *appliance) bool { return !a.isRunning() && strings.Contains(text, a.name) }
	isUnplugged := func(p *place) bool {
		isNamedVault := p.kind == usbVault && strings.Contains(text, "vault "+p.disk.label+" ") // sentences do not use its address
		return !p.isAvailable() && (isNamedVault || strings.Contains(text, p.String()))
	}
	return slices.ContainsFunc(d.appliances, isOff) || slices.ContainsFunc(d.places, isUnplugged)
}

// applianceNamed returns the latest appliance with a name, or nil.
func (l *lab) applianceNamed(name string) *appliance {
	for _, a := range slices.Backward(l.appliances) {
		if a.name == name {
			return a
		}
	}
	return nil
}
