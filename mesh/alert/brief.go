package alert

import "strings"

// withoutStaleAdvice returns m for a person. A resolution keeps only its first sentence, which names the problem.
func (m Message) withoutStaleAdvice() Message {
	if m.Over {
		m.Text = m.textUpTo(". ")
	}
	return m
}

// mailSubject returns the first clause of the title. The body has all of it.
func (m Message) mailSubject() string {
	const maxBytes = 120
	m.Text = m.textUpTo(". ", "; ")
	return truncate(m.Title(), maxBytes)
}

// textUpTo ends the text at the first of some separators that is not in the name of a share.
func (m Message) textUpTo(separators ...string) string {
	searched := m.Text
	for _, name := range m.Shares {
		searched = strings.ReplaceAll(searched, name, strings.Repeat("_", len(name)))
	}
	for _, separator := range separators {
		searched, _, _ = strings.Cut(searched, separator)
	}
	if len(searched) == len(m.Text) {
		return m.Text
	}
	return m.Text[:len(searched)] + "."
}
