package apiview

import "btrmesh/mesh/facts/health"

// Headline returns the text of the verdict on whole shares, or "" if no subvolume is nested in another.
func Headline(subvolumes []health.Protection) string {
	shares := health.Wholes(subvolumes)
	if len(shares) == len(health.Subvolumes(subvolumes)) {
		return ""
	}
	return verdictOn(shares, mayBeOwnWork(subvolumes)).Text
}
