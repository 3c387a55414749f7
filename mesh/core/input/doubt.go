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
	const mebibyte = 1 << 20
	switch flag {
	case "quota":
		if n, err := Size(flag, text); err == nil && parse.IsBare(text) && n < mebibyte {
			return fmt.Sprintf("a quota of %[1]d means %[1]d bytes. For gigabytes, write %[1]dG.", n)
		}
	case "bwlimit":
		if n, err := Rate(flag, text); err == nil && parse.IsBare(text) && n > 0 && n < mebibyte {
			return fmt.Sprintf("a limit of %[1]d means %[1]d bytes per second. For KiB/s, as in rsync, write %[1]dK.", n)
		}
	case "min-keep", "for":
		spelledOut := strings.ContainsAny(parse.Normalize(text), "si") // as in 30s and 6min
		if d, err := Duration(flag, text); err == nil && d < time.Hour && !spelledOut {
			return fmt.Sprintf("%s means %s. For days or months, write 30d or 6mo.", text, quantity.InWords(d))
		}
	}
	return ""
}
