package alert

import (
	"btrmesh/internal/machine/container"
	"btrmesh/internal/shell"
)

// plain returns m without control characters, with which the name of a share could forge a line or drive a terminal.
// In a container, its hints are those for the host.
func (m Message) plain() Message {
	m.Subject = shell.Plain(m.Subject)
	m.Text = shell.Plain(m.Text)
	m.Hints = plainLines(m.Hints)
	for i, hint := range m.Hints {
		m.Hints[i] = container.Hints(hint)
	}
	m.Details = plainLines(m.Details)
	m.Shares = plainLines(m.Shares)
	return m
}

func plainLines(lines []string) (plain []string) {
	for _, line := range lines {
		plain = append(plain, shell.Plain(line))
	}
	return plain
}
