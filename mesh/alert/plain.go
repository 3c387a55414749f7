package alert

import (
	"strings"

	"btrmesh/internal/shell"
)

// plain returns m without control characters, with which the name of a share could forge a line or drive a terminal.
func (m Message) plain() Message {
	m.Subject = shell.Plain(m.Subject)
	m.Text = shell.Plain(m.Text)
	m.Hints = plainLines(m.Hints)
	m.Details = plainLines(m.Details)
	m.Shares = plainLines(m.Shares)
	return m
}

// plainLine returns text as valid UTF-8 on one line, without control characters.
func plainLine(text string) string {
	return strings.Join(strings.Fields(shell.Plain(strings.ToValidUTF8(text, " "))), " ")
}

func plainLines(lines []string) (plain []string) {
	for _, line := range lines {
		plain = append(plain, shell.Plain(line))
	}
	return plain
}
