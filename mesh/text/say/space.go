package say

import (
	"cmp"
	"fmt"
	"strings"

	"btrmesh/mesh/core/control"
)

// spaceWords translates the kinds and reasons in a control.SpaceUse.
var spaceWords = map[string]string{
	"read_only_share": "read-only share", "deleted_share": "deleted share", "unfinished_copy": "unfinished copy",
	"live": "live data", "other_subvolume": "other subvolumes", "newest": "newest snapshot", "pinned": "pins",
	"before_rollback": "state before a rollback", "guard": "guard pins", "protected": "protected snapshots",
	"unsent": "unsent snapshots", "retention": "retention rules", "deleted_files": "deleted files",
}

// SpaceKind names the kind of a use.
func (Style) SpaceKind(use control.SpaceUse) string { return cmp.Or(spaceWords[use.Kind], use.Kind) }

// Estimate formats an estimated size.
func (s Style) Estimate(bytes int64) string { return "~" + s.Units.Size(bytes) }

// HeldBy lists what keeps the data of a use.
func (s Style) HeldBy(use control.SpaceUse) string {
	var parts []string
	for _, hold := range use.HeldBy {
		parts = append(parts, cmp.Or(spaceWords[hold.Reason], hold.Reason)+" "+s.Estimate(hold.Bytes))
	}
	if use.SharedBytes > 0 {
		parts = append(parts, "shares "+s.Estimate(use.SharedBytes)+" with others")
	}
	if !use.ExpiresAt.IsZero() {
		parts = append(parts, "expires "+s.Day(use.ExpiresAt))
	}
	return strings.Join(parts, ", ")
}

// PoolSpace summarises the free space and the forecast of a pool.
func (s Style) PoolSpace(p control.PoolSpace) string {
	outlook := "not enough history for a forecast"
	switch p.Trend {
	case "full":
		outlook = "full"
	case "steady":
		outlook = "not filling up"
	case "growing":
		outlook = fmt.Sprintf("grows by %s a day, full around %s", s.Estimate(p.GrowthBytesPerDay), s.Day(p.FullAt))
	}
	return fmt.Sprintf("%s free of %s; %s", s.Units.Size(p.FreeBytes), s.Units.Size(p.SizeBytes), outlook)
}

// SpaceMargin explains the estimates of a pool.
func (s Style) SpaceMargin(p control.PoolSpace) string {
	return fmt.Sprintf("Metadata and other data use %s. Sizes with ~ are estimates, within %s.",
		s.Estimate(p.OtherBytes), s.Units.Size(p.MarginBytes))
}

// Shortage introduces the relief of a pool that lacks space.
func (s Style) Shortage(p control.PoolSpace) string {
	missing := "Runs need " + s.Units.Size(p.MissingBytes) + " more."
	if len(p.Relief) == 0 {
		return missing + " Deleting old snapshots is not enough."
	}
	return missing + " This frees enough:"
}

// IsShort reports whether a place is full or nearly so, or fills up within a month. Only then are deletions worth suggesting.
func IsShort(p control.PoolSpace) bool {
	const lowFraction, soonDays = 10, 30
	if p.SizeBytes == 0 { // a bucket has no size
		return false
	}
	return p.MissingBytes > 0 || p.FreeBytes < p.SizeBytes/lowFraction || p.FreeBytes < soonDays*p.GrowthBytesPerDay
}

// SuggestsDeletions reports whether the deletions of each use are worth showing. A place that has refused a run shows only
// its relief, which is measured to be enough.
func SuggestsDeletions(p control.PoolSpace) bool { return IsShort(p) && p.MissingBytes == 0 }

// LargestUses names the few largest shares and replicas of a place, or returns "" if it has none.
func (s Style) LargestUses(p control.PoolSpace) string {
	const shown = 3
	var uses []string
	for _, use := range p.Uses[:min(len(p.Uses), shown)] {
		uses = append(uses, use.Name+" "+s.Estimate(use.UsedBytes))
	}
	return SomePaths(uses, int64(len(p.Uses)))
}
