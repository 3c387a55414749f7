// Package hint describes what btrmesh recommends to the owner. A hint is a value, and nothing parses its text.
//
// [Hint.String] renders it as a line that is safe to paste into a terminal, also on the host of a container. Package remedy
// renders it as a button.
package hint

import (
	"slices"

	"btrmesh/internal/phrase"
)

// Hint is a recommendation: usually a command, with words around it. Its methods return changed copies. The zero value means none.
//
// JSON has the text of a hint. The database has its fields, so their numbers must not change.
type Hint struct {
	Commands  []Command   `cbor:"1,keyasint,omitzero"` // run one after the other; none for advice in words
	Appliance string      `cbor:"2,keyasint,omitzero"` // to run them on; empty for the one that shows the hint
	Lead      phrase.Text `cbor:"3,keyasint,omitzero"` // the words before the commands, such as "to undo it" or "then,"
	Comment   string      `cbor:"4,keyasint,omitzero"` // the words after them, on one line

	IsForOthers  bool `cbor:"5,keyasint,omitzero"` // the commands are for a machine outside the mesh
	IsLastResort bool `cbor:"6,keyasint,omitzero"` // it ends the wait for something absent
}

// Say returns advice without a command.
func Say(format string, args ...any) Hint { return Hint{Lead: phrase.Sprintf(format, args...)} }

// Sentence returns h for a place that has no buttons. A page shows its words without its command.
func (h Hint) Sentence() phrase.Text {
	if len(h.Commands) == 0 {
		return h.Lead
	}
	return h.Clause(h.Lead.String())
}

// Clause is like Sentence, with other words for a page.
func (h Hint) Clause(description string) phrase.Text { return phrase.Option(h.String(), description) }

// IsZero reports whether h is no hint.
func (h Hint) IsZero() bool { return len(h.Commands) == 0 && h.Lead == "" }

// On sets the appliance.
func (h Hint) On(appliance string) Hint {
	h.Appliance = appliance
	return h
}

// ForOthers marks commands that the owner passes on, or keeps for another machine.
func (h Hint) ForOthers() Hint {
	h.IsForOthers = true
	return h
}

// Intro sets the words before the commands.
func (h Hint) Intro(text phrase.Text) Hint {
	h.Lead = text
	return h
}

// Introf is like Intro, with the arguments of fmt.Sprintf.
func (h Hint) Introf(format string, args ...any) Hint {
	return h.Intro(phrase.Sprintf(format, args...))
}

// Remark sets the words after the commands.
func (h Hint) Remark(text string) Hint {
	h.Comment = text
	return h
}

// AsLastResort marks h as the way to end the wait for something absent. [List.Append] keeps it last.
func (h Hint) AsLastResort() Hint {
	h.IsLastResort = true
	return h.Intro("if it will not return,")
}

// Then appends the commands of others, which run if those before them succeed.
func (h Hint) Then(others ...Hint) Hint {
	for _, other := range others {
		h.Commands = slices.Concat(h.Commands, other.Commands)
	}
	return h
}

// All returns the hint that runs the commands of several.
func All(hints ...Hint) Hint { return Hint{}.Then(hints...) }

// Is reports whether h is the single command of pattern, and has the operands, flags and remark that pattern has.
// It compares only the names of flags.
func (h Hint) Is(pattern Hint) bool {
	if len(h.Commands) != 1 || len(pattern.Commands) != 1 {
		return false
	}
	return h.Commands[0].matches(pattern.Commands[0]) && (pattern.Comment == "" || pattern.Comment == h.Comment)
}

// Equal reports whether h and other recommend the same in the same words.
func (h Hint) Equal(other Hint) bool { return h.String() == other.String() }

// Expand returns h with expand applied to each name and sentence in it.
func (h Hint) Expand(expand func(string) string) Hint {
	h.Appliance = expand(h.Appliance)
	h.Lead = phrase.Text(expand(string(h.Lead)))
	h.Comment = expand(h.Comment)
	h.Commands = slices.Clone(h.Commands)
	for i, c := range h.Commands {
		h.Commands[i] = c.expand(expand)
	}
	return h
}

// edit returns h with a change to its last command.
func (h Hint) edit(change func(*Command)) Hint {
	h.Commands = slices.Clone(h.Commands)
	change(&h.Commands[len(h.Commands)-1])
	return h
}
