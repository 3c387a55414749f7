package ownersim

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// refusal is a command that failed.
type refusal struct {
	on    *node
	words []string
	err   *problem.Error
}

// pasteWarning pastes the first hint of a status. Unless the hint only
// investigates or is the first of several steps, the warning has to end.
func (s *sim) pasteWarning() bool {
	n := s.at
	warnings := filter(s.status(n).Warnings, func(w control.Condition) bool { return w.Level != control.Note && len(w.Hints) > 0 })
	if len(warnings) == 0 {
		return false
	}
	w := warnings[0]
	s.note(n, "warning %s: %s", w.Code, w.Text)
	c, done := s.paste(n, w.Hints[0].String())
	continued := len(w.Hints) > 1 && strings.HasPrefix(w.Hints[1].String(), "then")
	besideOriginal := c.verb == "restore" && c.as != "" && !strings.Contains(w.Text.String(), c.as)
	if !done || c.readOnly() || c.verb == "verify" || continued || besideOriginal || !s.available() {
		return true
	}
	s.Tally.add("checked: hint ends its warning")
	s.await(func(statuses map[*node]control.Status) error {
		st := statuses[n]
		isSame := func(now control.Condition) bool {
			return now.Text == w.Text && slices.Equal(now.Hints.Strings(), w.Hints.Strings())
		}
		isDenial := func(now control.Condition) bool { return now.Code == "task.not_granted" }
		needsGrantFirst := c.verb == "task run" && !isDenial(w) && slices.ContainsFunc(statuses[c.on].Warnings, isDenial)
		needsRepairFirst := c.verb == "task run" && slices.ContainsFunc(s.disks.shares(n), func(v volume) bool { return v.corrupt })
		if slices.ContainsFunc(st.Warnings, isSame) && !needsGrantFirst && !needsRepairFirst {
			return fmt.Errorf("the hint %q did not end the warning %s\n%s", c.verb, w.Code, describe(st))
		}
		return nil
	})
	return true
}

// pasteRefusal pastes the first hint of an error. A hint that is only an option amends the command.
func (s *sim) pasteRefusal(r refusal) {
	if len(r.err.Hints) == 0 || r.on.down {
		return
	}
	s.Tally.add("paste the hint of an error")
	if hint := r.err.Hints[0]; strings.HasPrefix(hint.String(), "--") {
		option, err := split(hint.String())
		s.must(err)
		s.try(r.on, slices.Concat(r.words, option)...)
	} else {
		s.paste(r.on, hint.String())
	}
}

var hintPlace = regexp.MustCompile(`^on ([\w-]+): (.*)`)

// paste runs a hint and reports whether it succeeded. Hints for other programs,
// and those that start with a condition, are only checked for their quoting.
func (s *sim) paste(n *node, hint string) (c command, done bool) {
	s.note(n, "hint: %s", hint)
	if m := hintPlace.FindStringSubmatch(hint); m != nil {
		n, hint = s.node(m[1]), m[2]
	}
	words, err := split(strings.TrimPrefix(hint, "sudo "))
	s.must(err)
	other, ok := pick(s, s.others(n))
	if words[0] != "btrmesh" || n.down || !ok {
		return c, false
	}
	words = words[1:]
	open := slices.Contains(words, "APPLIANCE") // the owner's choice may be refused
	for i, word := range words {
		words[i] = strings.NewReplacer("APPLIANCE", other.Name(), "POOL", Pool).Replace(word)
	}
	if i := slices.Index(words, "LOCATION"); i >= 0 {
		if words[i], ok = s.locationOnSheet(n, hint); !ok {
			return c, false
		}
	}
	c, err = parse(n, words)
	s.must(err)
	if c.verb == "replica delete" || c.verb == "appliance remove" {
		s.fail("the first hint is destructive: %s", hint)
	}
	invitesSuccessor := c.verb == "pair invite" || (c.verb == "appliance replace" && c.operand == "")
	if c.verb == "appliance keep" || invitesSuccessor { // the appliance is lost for good
		return c, false
	}
	s.Tally.add("hint: " + c.verb)
	err = s.run(n, words...)
	if c.skipDamaged && hasCode(err, problem.CodeRestoreIncomplete) {
		return c, true
	}
	if s.Virtual && c.skipDamaged && err != nil && isBeyondSimulatedSalvage(err) {
		return c, false
	}
	if err != nil && s.available() && !open && !leadsOn(err, hint) {
		s.fail("the hint %q is a dead end: %v", c.verb, err)
	}
	return c, err == nil
}

// locationOnSheet returns the location of a lost appliance's vault, if a hint asks for it. The simulation cannot move
// a USB disk to another appliance, or give one appliance two vaults.
func (s *sim) locationOnSheet(n *node, hint string) (string, bool) {
	lost, found := last(filter(s.nodes, func(other *node) bool { return other.lost && other.vault != nil }))
	if !found || n.vault != nil || !strings.Contains(hint, "recovery sheet") {
		return "", false
	}
	return lost.vault.location, true
}

// isBeyondSimulatedSalvage reports whether a salvage failed only because of the limits of a simulated pool. It
// cannot copy files from another pool, and one bad block makes a whole snapshot unreadable.
func isBeyondSimulatedSalvage(err error) bool {
	return strings.Contains(err.Error(), errors.ErrUnsupported.Error()) || strings.HasSuffix(err.Error(), " can be read.")
}

// leadsOn reports whether a hint failed because of a second problem, for which the error has another hint.
func leadsOn(err error, hint string) bool {
	e := problem.AsError(err)
	misaddressed := e.Exit == problem.ExitNotFound || e.Code == problem.CodeAmbiguous
	return !misaddressed && len(e.Hints) > 0 && e.Hints[0].String() != hint
}

// split divides a line into words as a shell does. It rejects anything that a shell would expand.
func split(line string) (words []string, err error) {
	var word strings.Builder
	var quoted, escaped bool
	for _, r := range line + " " {
		switch {
		case escaped, quoted && r != '\'':
			word.WriteRune(r)
			escaped = false
		case r == '\'':
			quoted = !quoted
		case r == '\\':
			escaped = true
		case r == '#' && word.Len() == 0:
			return words, nil
		case strings.ContainsRune("$`\"*?;<>()", r):
			return nil, fmt.Errorf("the hint has an unquoted %c", r)
		case r != ' ':
			word.WriteRune(r)
		case word.Len() > 0:
			words = append(words, word.String())
			word.Reset()
		}
	}
	if quoted {
		return nil, errors.New("the hint has an unclosed quote")
	}
	return words, nil
}
