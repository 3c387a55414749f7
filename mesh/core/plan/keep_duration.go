package plan

import (
	"slices"
	"time"

	"btrmesh/internal/parse"
)

// edgePeriods is the number of a rule's periods that may add nothing to its reach: the current one has just begun, and
// the oldest keeps only its last snapshot.
const edgePeriods = 2

// expand reads the counts of some rules, given by index, as lengths of time. It adds the finer rules that fill those
// times. No count shrinks, and the other counts that k has stay as they are.
func (k Keep) expand(durations []int) Keep {
	expanded := k
	standard := DefaultKeep()
	typed := k.rules()
	raise := func(i, count int) (isRaised bool) {
		if *typed[i].count > 0 && !slices.Contains(durations, i) {
			return false
		}
		own := expanded.rules()[i].count
		*own = min(max(*own, count), MaxKeepCount)
		return true
	}
	for _, i := range durations {
		count := *typed[i].count
		hours := count * typed[i].hours()
		for finer, usual := range standard.rules()[:i] {
			if *usual.count*usual.hours() <= hours {
				raise(finer, *usual.count)
			}
		}
		parts := typed[i].parts()
		spansOnePeriod := parts > 0 && raise(i-1, parts+edgePeriods)
		if count > 1 || !spansOnePeriod {
			raise(i, count+edgePeriods)
		}
	}
	return expanded
}

// hours returns the usual length of a period of r, or 0 if it has none.
func (r rule) hours() int { return int(parse.TimeUnit(r.name) / time.Hour) }

// parts returns how many periods of the next finer rule cover one of r, or 0 if that rule has no periods.
func (r rule) parts() int {
	return map[string]int{"daily": 24, "weekly": 7, "monthly": 5, "yearly": 12}[r.name]
}
