package browse

import (
	"path"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

var (
	literalBrackets = strings.NewReplacer(`[`, `\[`, `]`, `\]`, `\`, `\\`)
	lookAlikes      = strings.NewReplacer("ı", "i", "’", "'", "‘", "'", "“", `"`, "”", `"`, "–", "-", "—", "-")
)

// matcher returns a function that tests a path against a pattern. A pattern with a slash applies
// to the whole path, and any other to the last element. It matches as a part of the name, as a glob, or as a glob whose
// brackets are plain text.
func matcher(pattern string) func(string) bool {
	wholePath := strings.Contains(pattern, "/")
	t := newTerm(pattern)
	return func(name string) bool {
		if !wholePath {
			name = path.Base(name)
		}
		return t.matches(searchForms(name))
	}
}

// term is a pattern in the forms of searchForms.
type term struct{ glob, text, textGlob string }

func newTerm(pattern string) term {
	glob, text := searchForms(pattern)
	return term{glob, text, literalBrackets.Replace(text)}
}

func (t term) matches(composed, folded string) bool {
	return strings.Contains(folded, t.text) || matchesGlob(t.glob, composed) || matchesGlob(t.textGlob, folded)
}

func matchesGlob(glob, name string) bool {
	matched, _ := path.Match(glob, name) // a malformed glob, such as "[draft", is plain text
	return matched
}

// searchForms returns two lower-case forms of text. composed has one character for each letter, as ? and [ ] need. folded
// is equal for the spellings that a reader takes for the same, such as the accents and narrow spaces that macOS writes.
func searchForms(text string) (composed, folded string) {
	if !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII }) {
		lower := strings.ToLower(text)
		return lower, lower
	}
	composed = strings.ToLower(norm.NFC.String(text))
	return composed, lookAlikes.Replace(cases.Fold().String(norm.NFKD.String(composed)))
}
