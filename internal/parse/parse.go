// Package parse reads values as people type them. Flags, forms and configuration files share these
// parsers. They ignore case and spacing, accept everything that btrmesh prints, and reject text
// that has more than one meaning. Errors do not repeat the text.
package parse

import (
	"errors"
	"math/big"
	"regexp"
	"slices"
	"strings"
)

// maxInput limits the length of a value, in bytes.
const maxInput = 256

var (
	errTooLarge  = errors.New("the value is too large")
	errAmbiguous = errors.New("the comma could separate thousands or decimals; use a point or leave it out")
)

var punctuation = strings.NewReplacer("–", "-", "—", "-", "−", "-", "‑", "-", "\ufeff", "", "\u200b", "")

// Normalize returns text in lower case, with plain dashes and single spaces between words.
func Normalize(text string) string {
	return strings.ToLower(normalizeSpacing(text))
}

func normalizeSpacing(text string) string {
	return strings.Join(strings.Fields(punctuation.Replace(text)), " ")
}

// IsOff reports whether text is a word that removes a limit.
func IsOff(text string) bool {
	return slices.Contains([]string{"off", "no", "none", "never", "false", "disabled", "unlimited", "no limit"}, Normalize(text))
}

// Switch parses on or off, or one of their synonyms.
func Switch(text string) (bool, error) {
	switch Normalize(text) {
	case "on", "yes", "true", "enabled", "1":
		return true, nil
	case "off", "no", "false", "disabled", "0":
		return false, nil
	}
	return false, errors.New("use on or off")
}

// number matches a decimal number with a point or a comma.
const number = `\d+(?:[.,]\d*)?|\.\d+`

var (
	bareNumber      = regexp.MustCompile(`^(?:` + number + `)$`)
	ambiguousNumber = regexp.MustCompile(`^[1-9]\d{0,2},\d{3}$`)
)

// IsBare reports whether text is a number without a unit.
func IsBare(text string) bool { return bareNumber.MatchString(Normalize(text)) }

// multiply returns digits times unit, rounded down.
func multiply(digits string, unit int64) (int64, error) {
	if ambiguousNumber.MatchString(digits) {
		return 0, errAmbiguous
	}
	if len(digits) > maxInput {
		return 0, errTooLarge
	}
	n, ok := new(big.Rat).SetString(strings.Replace(digits, ",", ".", 1))
	if !ok {
		return 0, errors.New("not a number")
	}
	n.Mul(n, big.NewRat(unit, 1))
	whole := new(big.Int).Quo(n.Num(), n.Denom())
	if !whole.IsInt64() {
		return 0, errTooLarge
	}
	return whole.Int64(), nil
}
