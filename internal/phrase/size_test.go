package phrase

import "testing"

func TestWithSizes_RestoresTheExactValues(t *testing.T) {
	for _, c := range []struct {
		text           Text
		terminal, page string
	}{
		{Size(10e6) + " free", "9.5 MiB free", "10 MB free"},
		{Used(4e12, 5e12), "3.64 of 4.5 TiB", "4 TB of 5 TB"},
		{Size(0) + ", " + Size(10) + ", " + Size(20_447_232) + ", " + Size(10e6), "0 B, 10 B, 19.5 MiB, 9.5 MiB", "0 B, 10 B, 20 MB, 10 MB"},
		{"a file called 9.5 MiB", "a file called 9.5 MiB", "a file called 9.5 MiB"},
	} {
		stored := WithSizes(c.text.String(), Sizes(c.text))
		if page := stored.Render(Term.InDecimalUnits); stored.String() != c.terminal || page != c.page {
			t.Errorf("got %q and %q, want %q and %q", stored, page, c.terminal, c.page)
		}
	}
}
