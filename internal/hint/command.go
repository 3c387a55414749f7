package hint

import "slices"

// Kind says which program a command runs.
type Kind uint8

// The kinds of command. The database has their numbers.
const (
	Btrmesh  Kind = iota // Name is the subcommand
	Program              // another program; Name is its command line, with %s for each operand
	Service              // the service manager; Name is the job, see service.go
	Repeat               // the command that failed, with one more flag
	Verbatim             // Name is a finished hint that came as text, from the API or from another appliance
)

// Command is one command of a hint.
type Command struct {
	Kind      Kind   `cbor:"1,keyasint,omitzero"`
	Name      string `cbor:"2,keyasint,omitzero"`
	Operands  []Word `cbor:"3,keyasint,omitzero"`
	Flags     []Flag `cbor:"4,keyasint,omitzero"`
	NeedsRoot bool   `cbor:"5,keyasint,omitzero"`
	Redirect  string `cbor:"6,keyasint,omitzero"` // shell syntax that follows it, such as "> FILE"
}

// Word is an operand or the value of a flag.
type Word struct {
	Text    string `cbor:"1,keyasint,omitzero"`
	IsBlank bool   `cbor:"2,keyasint,omitzero"` // Text, such as LOCATION, stands for the owner's choice
}

// Value returns the text of w, or "" for a blank.
func (w Word) Value() string {
	if w.IsBlank {
		return ""
	}
	return w.Text
}

// Flag is a flag of a btrmesh command.
type Flag struct {
	Name  string `cbor:"1,keyasint,omitzero"` // with its dashes
	Value Word   `cbor:"2,keyasint,omitzero"` // zero for a switch

	IsJoined bool `cbor:"3,keyasint,omitzero"` // it is a switch that is set to Value, as in --ignore-caches=false
}

// NewFlag returns a flag whose name is no constant. value is empty for a switch.
func NewFlag(name, value string) Flag { return Flag{Name: name, Value: Word{Text: value}} }

// constant is unexported so that callers can pass only constants. A name therefore cannot reach a command line without being quoted.
type constant string

func single(c Command) Hint { return Hint{Commands: []Command{c}} }

// Shell returns a command of another program. Each %s or %[n]s in line stands for an operand.
func Shell(line constant, operands ...string) Hint {
	return single(Command{Kind: Program, Name: string(line)}).For(operands...)
}

// Again recommends repeating the failed command with a flag. value is empty for a switch.
func Again(flag constant, value string) Hint { return AgainWith(NewFlag(string(flag), value)) }

// AgainWith is like Again.
func AgainWith(flag Flag) Hint { return single(Command{Kind: Repeat, Flags: []Flag{flag}}) }

// Repetition returns the flag of a hint from [Again].
func (h Hint) Repetition() (flag Flag, ok bool) {
	if len(h.Commands) != 1 || h.Commands[0].Kind != Repeat {
		return Flag{}, false
	}
	return h.Commands[0].Flags[0], true
}

// Text returns a hint that is known only as its finished text. A page makes no button of it.
func Text(text string) Hint {
	if text == "" {
		return Hint{}
	}
	return single(Command{Kind: Verbatim, Name: text})
}

// IsText reports whether h comes from [Text].
func (h Hint) IsText() bool { return len(h.Commands) == 1 && h.Commands[0].Kind == Verbatim }

// For appends operands.
func (h Hint) For(operands ...string) Hint {
	return h.edit(func(c *Command) {
		for _, operand := range operands {
			c.Operands = append(slices.Clip(c.Operands), Word{Text: operand})
		}
	})
}

// ForBlank appends an operand that the owner chooses.
func (h Hint) ForBlank(name constant) Hint {
	return h.edit(func(c *Command) {
		c.Operands = append(slices.Clip(c.Operands), Word{Text: string(name), IsBlank: true})
	})
}

// WithFlags appends flags.
func (h Hint) WithFlags(flags ...Flag) Hint {
	return h.edit(func(c *Command) { c.Flags = slices.Concat(c.Flags, flags) })
}

// With appends a flag, unless its value is empty.
func (h Hint) With(flag constant, value string) Hint {
	if value == "" {
		return h
	}
	return h.WithFlags(NewFlag(string(flag), value))
}

// WithBlank appends a flag whose value the owner chooses.
func (h Hint) WithBlank(flag, name constant) Hint {
	return h.WithFlags(Flag{Name: string(flag), Value: Word{Text: string(name), IsBlank: true}})
}

// Switch appends a flag without a value.
func (h Hint) Switch(flag constant) Hint { return h.WithFlags(Flag{Name: string(flag)}) }

// SwitchIf is like Switch, if isSet.
func (h Hint) SwitchIf(flag constant, isSet bool) Hint {
	if !isSet {
		return h
	}
	return h.Switch(flag)
}

// AsRoot makes root run a command that others may run too, because it shows or does more for root.
func (h Hint) AsRoot() Hint { return h.edit(func(c *Command) { c.NeedsRoot = true }) }

// AsUser is the opposite of AsRoot.
func (h Hint) AsUser() Hint { return h.edit(func(c *Command) { c.NeedsRoot = false }) }

// Help returns the hint that shows the help of a command.
func (h Hint) Help() Hint { return h.AsUser().Switch("--help") }

// Redirected appends shell syntax for the input or output of a command.
func (h Hint) Redirected(syntax constant) Hint {
	return h.edit(func(c *Command) { c.Redirect = string(syntax) })
}

// Operands returns the operands of the first command. A blank is empty.
func (h Hint) Operands() (operands []string) {
	if len(h.Commands) == 0 {
		return nil
	}
	for _, operand := range h.Commands[0].Operands {
		operands = append(operands, operand.Value())
	}
	return operands
}

// Flag returns the last flag of the first command that has a name.
func (h Hint) Flag(name string) (found Flag, ok bool) {
	if len(h.Commands) == 0 {
		return Flag{}, false
	}
	return h.Commands[0].flag(name)
}

func (c Command) flag(name string) (Flag, bool) {
	for _, f := range slices.Backward(c.Flags) {
		if f.Name == name {
			return f, true
		}
	}
	return Flag{}, false
}

// IsSwitch reports whether f has no value.
func (f Flag) IsSwitch() bool { return f.Value == Word{} }

func (c Command) matches(pattern Command) bool {
	if c.Kind != pattern.Kind || c.Name != pattern.Name || len(c.Operands) < len(pattern.Operands) {
		return false
	}
	for _, wanted := range pattern.Flags {
		if _, ok := c.flag(wanted.Name); !ok {
			return false
		}
	}
	return slices.Equal(c.Operands[:len(pattern.Operands)], pattern.Operands)
}

func (c Command) expand(expand func(string) string) Command {
	c.Operands = slices.Clone(c.Operands)
	for i, operand := range c.Operands {
		c.Operands[i].Text = expand(operand.Text)
	}
	c.Flags = slices.Clone(c.Flags)
	for i, f := range c.Flags {
		c.Flags[i].Value.Text = expand(f.Value.Text)
	}
	return c
}
