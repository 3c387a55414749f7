package certs

import "testing"

// checkEveryTypo checks that accepted rejects every single-character change and every
// swap of two different characters in text[from:].
func checkEveryTypo(t *testing.T, text string, from int, accepted func(string) bool) {
	t.Helper()
	try := func(b []byte) {
		t.Helper()
		if accepted(string(b)) {
			t.Errorf("%s was accepted as %s", b, text)
		}
	}
	for i := from; i < len(text); i++ {
		for _, c := range []byte(alphabet) {
			if b := []byte(text); b[i] != c {
				b[i] = c
				try(b)
			}
		}
		for j := from; j < i; j++ {
			if b := []byte(text); b[i] != b[j] {
				b[i], b[j] = b[j], b[i]
				try(b)
			}
		}
	}
}

func TestChecksum_PowersOf32AreDistinct(t *testing.T) {
	for _, c := range []struct{ prime, digits int }{{idPrime, idTextLen}, {codePrime, codeTextLen}} {
		seen := map[int]bool{}
		for i, power := 0, 1; i < c.digits; i, power = i+1, power*32%c.prime {
			seen[power] = true
		}
		if len(seen) != c.digits {
			t.Errorf("modulo %d: %d different powers in %d digits", c.prime, len(seen), c.digits)
		}
	}
}

func TestNormalize_LookalikeLetters(t *testing.T) {
	got, err := normalize("oOiIlL0Zz-9", 10, "-")
	if want := "0011110ZZ9"; got != want || err != nil {
		t.Errorf("normalize = %q, %v; want %q", got, err, want)
	}
}
