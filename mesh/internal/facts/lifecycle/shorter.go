package lifecycle

import "btrmesh/mesh/plan"

// ShorterRetention returns a retention to propose for a full place: preferred if that only lowers counts of the present
// one, and otherwise half of each count. It reports false if no count can be lowered, or if present is unreadable.
func ShorterRetention(present string, preferred plan.Keep) (plan.Keep, bool) {
	keep, err := plan.ParseKeep(present)
	if err != nil {
		return plan.Keep{}, false
	}
	if preferred != keep && keep.Union(preferred) == keep {
		return preferred, true
	}
	half := func(count int) int { return (count + 1) / 2 }
	halved := plan.Keep{
		Last: half(keep.Last), Hourly: half(keep.Hourly), Daily: half(keep.Daily),
		Weekly: half(keep.Weekly), Monthly: half(keep.Monthly), Yearly: half(keep.Yearly),
	}
	return halved, halved != keep
}
