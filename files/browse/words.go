package browse

import (
	"path"
	"slices"
	"strings"

	"btrmesh/internal/problem"
)

// maxWords limits the words of a search.
const maxWords = 32

// Words selects the paths in which each word matches the name or a directory above it, and at least one matches the name.
// A word is a pattern; see matcher. The zero value selects all paths.
type Words struct {
	Text string `cbor:"1,keyasint"`          // separated by spaces
	Top  string `cbor:"2,keyasint,omitzero"` // the directories above the root, which count too
}

// parseWords reads a user's text.
func parseWords(text string) (Words, error) {
	w := Words{Text: strings.Join(strings.Fields(parsePattern(text)), " ")}
	if w.Text == "" || !w.isValid() {
		return Words{}, problem.Usage("a search needs between 1 and %d words.", maxWords)
	}
	return w, nil
}

func (w Words) isValid() bool { return len(strings.Fields(w.Text)) <= maxWords }

// below returns w for the paths that are relative to a directory.
func (w Words) below(dir string) Words {
	if w.Text != "" {
		w.Top = path.Join(w.Top, dir)
	}
	return w
}

func (w Words) matcher() func(string) bool {
	var terms, ends []term // ends has the part of each word after its last slash
	for word := range strings.FieldsSeq(w.Text) {
		terms = append(terms, newTerm(word))
		ends = append(ends, newTerm(word[strings.LastIndexByte(word, '/')+1:]))
	}
	if len(terms) == 0 {
		return func(string) bool { return true }
	}
	return func(name string) bool {
		composed, folded := searchForms(path.Base(name))
		if !slices.ContainsFunc(ends, func(t term) bool { return t.matches(composed, folded) }) {
			return false
		}
		whole := path.Join(w.Top, name)
		return !slices.ContainsFunc(terms, func(t term) bool { return !t.occursIn(whole) })
	}
}

// occursIn reports whether t matches an element of a path or, if it has a slash, the path from an element on.
func (t term) occursIn(name string) bool {
	hasSlash := strings.Contains(t.text, "/")
	for name != "" {
		element, rest, _ := strings.Cut(name, "/")
		if hasSlash {
			element = name
		}
		if t.matches(searchForms(element)) {
			return true
		}
		name = rest
	}
	return false
}
