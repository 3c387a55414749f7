package certs

import (
	"encoding/base32"
	"errors"
	"fmt"
	"strings"
)

// alphabet is Crockford's base32. It omits I, L, O and U to avoid mistakes when a code
// is dictated or copied from paper. See https://www.crockford.com/base32.html.
const alphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

var crockford = base32.NewEncoding(alphabet).WithPadding(base32.NoPadding)

var errMistyped = errors.New("mistyped: the check digits do not match")

// normalize converts text to upper case, maps O to 0 and I and L to 1, and drops the
// characters in skip. It fails unless exactly size characters remain, all from the
// alphabet. Because text may be secret, an error quotes at most one invalid character.
func normalize(text string, size int, skip string) (string, error) {
	b := make([]byte, 0, size)
	n := 0
	for i, r := range text {
		if skip != "" && strings.ContainsRune(skip, r) {
			continue
		}
		c, ok := digit(r)
		if !ok {
			return "", fmt.Errorf("character %d is %q, which is not allowed", i+1, r)
		}
		n++
		if n <= size {
			b = append(b, c)
		}
	}
	switch {
	case n < size:
		return "", fmt.Errorf("too short: %d of %d characters", n, size)
	case n > size:
		return "", fmt.Errorf("too long: %d characters instead of %d", n, size)
	}
	return string(b), nil
}

func digit(r rune) (byte, bool) {
	switch {
	case r >= 'a' && r <= 'z':
		r -= 'a' - 'A'
	case r > 'Z':
		return 0, false
	}
	switch r {
	case 'O':
		r = '0'
	case 'I', 'L':
		r = '1'
	}
	isDigit := r >= '0' && r <= '9'
	isLetter := r >= 'A' && r != 'U'
	return byte(r), isDigit || isLetter
}

// checksum returns the c in [0, prime) for which (b<<shift + c) mod prime is 1, reading
// b as a big-endian integer, in the manner of ISO/IEC 7064. This detects any single
// changed character and any swap of two different characters in the base32 text of the
// sum, provided that the powers of 32 are distinct modulo prime over the length of the
// text.
func checksum(b []byte, shift uint, prime uint32) uint32 {
	var r uint64
	for _, x := range b {
		if r >= 1<<56 { // divide only before an overflow, because IDs are formatted for every packet of gossip
			r %= uint64(prime)
		}
		r = r<<8 | uint64(x)
	}
	r = (r % uint64(prime) << shift) % uint64(prime)
	return uint32((uint64(prime) + 1 - r) % uint64(prime))
}
