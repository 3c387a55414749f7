package input

import (
	"fmt"
	"strings"
	"time"

	"btrmesh/internal/parse"
	"btrmesh/internal/quantity"
)

// Doubt returns a warning if text is valid for the flag but probably not what the user meant, or "".
func Doubt(flag, text string) string {
	if flag != "min-keep" && flag != "for" {
		return ""
	}
	spelledOut := strings.ContainsAny(parse.Normalize(text), "si") // as in 30s and 6min
	if d, err := Duration(flag, text); err == nil && d < time.Hour && !spelledOut {
		return fmt.Sprintf("%s means %s. For days or months, write 30d or 6mo.", text, quantity.InWords(d))
	}
	return ""
}
