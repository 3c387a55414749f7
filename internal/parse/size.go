package parse

import (
	"errors"
	"regexp"
	"strings"
)

// ErrBitsOrBytes is returned for a rate with an ambiguous unit, such as Mb/s.
var ErrBitsOrBytes = errors.New("the unit could mean bits or bytes; use Mbit/s or MB/s")

var (
	errSize = errors.New("use a size such as 500G or 1.5T (powers of 1024), or 500GB (powers of 1000)")
	errRate = errors.New("use a rate such as 5M, 10 MB/s or 100 Mbit/s")

	sizePattern = regexp.MustCompile(`(?i)^(` + number + `) ?([kmgtpe]i?)?(b|bytes?)?$`)
	ratePattern = regexp.MustCompile(`(?i)^(` + number + `) ?([kmgtpe]i?)?(b|bytes?|bits?)?( ?/ ?s(?:ec)?|ps)?$`)
)

// Size parses a number of bytes. K and KiB are 1024 bytes, and KB is 1000.
func Size(text string) (int64, error) {
	m := sizePattern.FindStringSubmatch(normalizeSpacing(text))
	if m == nil {
		return 0, errSize
	}
	return multiply(m[1], factor(m[2], m[3]))
}

// Rate parses a bandwidth and returns bytes per second. It accepts a size, optionally per second, and
// bits per second such as "100Mbit/s" or "100 Mbps".
func Rate(text string) (int64, error) {
	m := ratePattern.FindStringSubmatch(normalizeSpacing(text))
	if m == nil {
		return 0, errRate
	}
	prefix, unit, per := m[2], m[3], m[4]
	n, err := multiply(m[1], factor(prefix, unit))
	switch {
	case strings.HasPrefix(strings.ToLower(unit), "bit"), unit == "b" && per == "ps":
		return n / 8, err
	case unit == "b" && len(prefix) == 1, per == "PS":
		return 0, ErrBitsOrBytes
	}
	return n, err
}

// factor returns the multiplier of a prefix such as "M" or "Mi" that is followed by unit.
func factor(prefix, unit string) int64 {
	if prefix == "" {
		return 1
	}
	base := int64(1024)
	if len(prefix) == 1 && unit != "" {
		base = 1000
	}
	n := base
	for range strings.IndexByte("kmgtpe", strings.ToLower(prefix)[0]) {
		n *= base
	}
	return n
}
