package input

import "strconv"

type unit struct {
	name   string
	factor int64
}

// SizeText formats a size without rounding, for a field that is read again. 0 is off.
func SizeText(bytes int64) string {
	return shortest(bytes, []unit{
		{"B", 1}, {"K", 1 << 10}, {"M", 1 << 20}, {"G", 1 << 30}, {"T", 1 << 40}, {"KB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"TB", 1e12},
	})
}

// RateText is like SizeText for bytes per second. It prefers whole Mbit/s to thousands of KB.
func RateText(bytesPerSecond int64) string {
	const megabyte, megabit = 1_000_000, 125_000
	isFractionOfMegabytes := bytesPerSecond > megabyte && bytesPerSecond%megabyte != 0
	if isFractionOfMegabytes && bytesPerSecond%megabit == 0 {
		return strconv.FormatInt(bytesPerSecond/megabit, 10) + " Mbit/s"
	}
	return SizeText(bytesPerSecond)
}

// SecondsText formats a duration without rounding, for a field that is read again. 0 is off.
func SecondsText(seconds int64) string {
	return shortest(seconds, []unit{{"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86400}})
}

// shortest formats n in the largest unit that divides it. The first unit must have the factor 1.
func shortest(n int64, units []unit) string {
	if n == 0 {
		return "off"
	}
	best := units[0]
	for _, u := range units {
		if n%u.factor == 0 && u.factor > best.factor {
			best = u
		}
	}
	return strconv.FormatInt(n/best.factor, 10) + best.name
}
