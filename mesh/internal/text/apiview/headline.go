package apiview

import (
	"cmp"
	"slices"

	"btrmesh/internal/text/glossary"
	"btrmesh/mesh/internal/facts/health"
)

// Headline returns the text of the verdict on whole shares, or "" if no subvolume is nested in another.
func Headline(subvolumes []health.Protection) string {
	identify := func(p health.Protection) (string, string) {
		return p.Share.Appliance.String() + ":" + p.PoolName, p.Name
	}
	var shares []health.Protection
	for _, parts := range glossary.ByShare(subvolumes, identify) {
		worst := slices.MaxFunc(parts, func(a, b health.Protection) int { return cmp.Compare(a.Severity, b.Severity) })
		worst.Name = parts[0].Name
		shares = append(shares, worst)
	}
	if len(shares) == len(subvolumes) {
		return ""
	}
	return Verdict(shares).Text
}
