package input

import "btrmesh/mesh/core/plan"

// HistoryInsteadOf reports whether a retention policy keeps only the newest snapshot, as yearly=1 does. It returns the
// duration that its author may have meant.
func HistoryInsteadOf(policy string) (duration string, keepsOne bool) {
	keep, err := plan.ParseKeep(policy)
	if err != nil {
		return "", false
	}
	durations := map[string]string{"last": "1w", "hourly": "1h", "daily": "1d", "weekly": "1w", "monthly": "1mo", "yearly": "1y"}
	for _, rule := range keep.Rules() {
		if rule.Count > 1 {
			return "", false
		}
		if rule.Count == 1 {
			duration = durations[rule.Name]
		}
	}
	return duration, true
}
