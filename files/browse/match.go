package browse

import (
	"path"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/runes"
	"golang.org/x/text/unicode/norm"

	"btrmesh/internal/shell"
)

var (
	literalBrackets = strings.NewReplacer(`[`, `\[`, `]`, `\]`, `\`, `\\`)
	lookAlikes      = strings.NewReplacer(
		"ı", "i", "ø", "o", "ł", "l", "đ", "d", "’", "'", "‘", "'", "“", `"`, "”", `"`, "–", "-", "—", "-",
		// A Mac sends these characters to an SMB server in their place.
		"\uf020", `"`, "\uf021", "*", "\uf022", ":", "\uf023", "<", "\uf024", ">", "\uf025", "?", "\uf027", "|", "\uf028", " ", "\uf029", ".",
	)
	// accents are the marks on Latin, Greek and Cyrillic letters. Those of other scripts change a word.
	accents = &unicode.RangeTable{R16: []unicode.Range16{{Lo: 0x0300, Hi: 0x036f, Stride: 1}}}
	// windowsSeparator is a backslash that does not escape a special character of a glob.
	windowsSeparator = regexp.MustCompile(`\\([^*?\[\]\\])`)
)

// parsePattern reads a user's pattern, which may be a path as Windows shows it.
func parsePattern(text string) string {
	return windowsSeparator.ReplaceAllString(shell.UnescapePath(text), "/$1")
}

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
// is equal for the spellings that a reader takes for the same, with or without accents, or with the narrow spaces of macOS.
func searchForms(text string) (composed, folded string) {
	if !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII }) {
		lower := strings.ToLower(text)
		return lower, strings.ReplaceAll(lower, `\`, "/")
	}
	composed = strings.ToLower(norm.NFC.String(text))
	bare := runes.Remove(runes.In(accents)).String(norm.NFKD.String(composed))
	return composed, strings.ReplaceAll(lookAlikes.Replace(cases.Fold().String(bare)), `\`, "/")
}
