package hinttest

import (
	"slices"
	"testing"

	"btrmesh/internal/shell"
)

func FuzzSplit_UndoesQuote(f *testing.F) {
	for _, word := range []string{"", "photos", "it's a # b", "a\nb'\xff", "$(x) && y", "Ümlaut"} {
		f.Add(word)
	}
	f.Fuzz(func(t *testing.T, word string) {
		words, comment, ok := Split("run " + shell.Quote(word) + " --now  # at once")
		if !ok || !slices.Equal(words, []string{"run", word, "--now"}) || comment != "at once" {
			t.Errorf("%q became %q, %q, %v", word, words, comment, ok)
		}
	})
}

func TestSplit_RejectsOtherSyntax(t *testing.T) {
	for _, line := range []string{"a && b", "a | b", "a 'b", "a $b", `a $'\9'`} {
		if words, _, ok := Split(line); ok {
			t.Errorf("%s became %q", line, words)
		}
	}
}
