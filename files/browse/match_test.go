package browse

import "testing"

func TestSearch_FindsNamesAsOwnersTypeThem(t *testing.T) {
	for _, c := range []struct {
		typed, stored string
		want          bool
	}{
		{"resume", "Résumé.odt", true},
		{"résumé", "Resume.odt", true},
		{"muller", "Mu\u0308ller.pdf", true},
		{"lodz", "Łódź.jpg", true},
		{"r?sum?.*", "Résumé.odt", true},
		{"10:30", "Call at 10\uf02230.txt", true},
		{`Letters\Tax.pdf`, "docs/Letters/Tax.pdf", true},
		{`Letters\Tax.pdf`, `Letters\Tax.pdf`, true},
		{`what\?`, "what?", true},
		{`Letters\Tax.pdf`, "Letters/2025/Bill.pdf", false},
		{"कल", "कुल.txt", false},
	} {
		words, err := parseWords(c.typed)
		if err != nil {
			t.Fatal(err)
		}
		if asWords, asPattern := words.matcher()(c.stored), matcher(parsePattern(c.typed))(c.stored); asWords != c.want || asPattern != c.want {
			t.Errorf("%q finds %q: %t as words, and %t as a pattern", c.typed, c.stored, asWords, asPattern)
		}
	}
}
