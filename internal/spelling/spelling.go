// Package spelling compares names that look the same. A Mac stores é as e and an accent (NFD), and most keyboards type it
// as one character (NFC).
package spelling

import "golang.org/x/text/unicode/norm"

// Compose returns a name in NFC. Bytes that are not UTF-8 stay as they are.
func Compose(name string) string { return norm.NFC.String(name) }

// Decompose returns a name in NFD.
func Decompose(name string) string { return norm.NFD.String(name) }

// Equal reports whether two names differ at most in their Unicode form.
func Equal(a, b string) bool { return a == b || Compose(a) == Compose(b) }

// Index returns the position of a name in a list, or -1. It prefers the same bytes to another form.
func Index(list []string, name string) int {
	found := -1
	for i, listed := range list {
		if listed == name {
			return i
		}
		if found < 0 && Equal(listed, name) {
			found = i
		}
	}
	return found
}

// Contains reports whether a list has a name in any form.
func Contains(list []string, name string) bool { return Index(list, name) >= 0 }
