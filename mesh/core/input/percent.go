package input

import (
	"strconv"
	"strings"

	"btrmesh/internal/parse"
)

// PercentOrOff parses "30" or "30%". It returns 0 for "off".
func PercentOrOff(field, text string) (int64, error) {
	if parse.IsOff(text) {
		return 0, nil
	}
	percent, err := strconv.ParseInt(strings.Trim(text, "% "), 10, 64)
	if err != nil || percent < 1 || percent > 100 {
		return 0, Invalid(field, text, "give a percentage from 1 to 100, or off")
	}
	return percent, nil
}
