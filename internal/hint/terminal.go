package hint

import (
	"fmt"
	"strings"

	"btrmesh/internal/machine/container"
	"btrmesh/internal/phrase"
	"btrmesh/internal/shell"
)

// String returns h as a line for a terminal. In a container, the commands for this appliance are those of its host.
func (h Hint) String() string {
	if len(h.Commands) == 0 {
		return h.Lead.String()
	}
	line := h.CommandLine()
	if h.Comment != "" {
		line += "  # " + h.Comment
	}
	prefix := strings.TrimSuffix(h.Lead.String(), ",")
	if h.Appliance != "" {
		prefix = strings.TrimSpace(h.Lead.String() + " on " + h.Appliance)
	}
	if prefix == "" {
		return line
	}
	return prefix + ": " + line
}

// After returns h as the end of a sentence, with some words before it. A page leaves out both.
func (h Hint) After(words string) phrase.Text { return phrase.ForTerminal(words + h.String()) }

// CommandLine is like String, without the words around the commands.
func (h Hint) CommandLine() string {
	isOnHost := container.IsInside() && h.Appliance == "" && !h.IsForOthers
	lines := make([]string, len(h.Commands))
	for i, c := range h.Commands {
		lines[i] = c.line(isOnHost)
	}
	return strings.Join(lines, " && ")
}

// MarshalText gives JSON the text of h.
func (h Hint) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText keeps text as it is; see [Text].
func (h *Hint) UnmarshalText(text []byte) error {
	*h = Text(string(text))
	return nil
}

func (c Command) line(isOnHost bool) string {
	switch c.Kind {
	case Btrmesh:
		return strings.Join(append([]string{c.program(isOnHost)}, c.arguments()...), " ")
	case Program:
		return c.programLine()
	case Service:
		return c.serviceLine(isOnHost)
	case Repeat:
		return strings.Join(c.arguments(), " ")
	case Verbatim:
	}
	return c.Name
}

// program returns the words that start btrmesh.
func (c Command) program(isOnHost bool) string {
	switch {
	case isOnHost && c.Redirect != "": // a terminal would alter the data
		return container.Manage("exec -i") + " btrmesh"
	case isOnHost:
		return container.Manage("exec -it") + " btrmesh"
	case c.NeedsRoot:
		return "sudo btrmesh"
	}
	return "btrmesh"
}

func (c Command) arguments() (words []string) {
	if c.Name != "" {
		words = append(words, c.Name)
	}
	for _, operand := range c.Operands {
		words = append(words, shell.Operand(operand.Text))
	}
	for _, f := range c.Flags {
		switch {
		case f.IsSwitch():
			words = append(words, f.Name)
		case f.IsJoined:
			words = append(words, f.Name+"="+shell.Quote(f.Value.Text))
		default:
			words = append(words, f.Name, shell.Quote(f.Value.Text))
		}
	}
	if c.Redirect != "" {
		words = append(words, c.Redirect)
	}
	return words
}

// programLine puts the operands into the line. Those for which it has no place follow it.
func (c Command) programLine() string {
	var quoted []any
	for _, operand := range c.Operands {
		quoted = append(quoted, shell.Operand(operand.Text))
	}
	line := c.Name
	if !strings.Contains(line, "%[") {
		line += strings.Repeat(" %s", max(len(quoted)-strings.Count(line, "%s"), 0))
	}
	return fmt.Sprintf(line, quoted...)
}

// Line returns the hint that runs btrmesh as root with the arguments that the user has typed.
func Line(arguments []string) Hint {
	quoted := make([]string, len(arguments))
	for i, argument := range arguments {
		quoted[i] = shell.Quote(argument)
	}
	return admin(strings.Join(quoted, " "))
}
