package say

import (
	"btrmesh/internal/quantity"
	"btrmesh/mesh/facts/sharetree"
)

// CountShares formats the number of shares that some subvolumes make up, such as "2 shares".
func (s Style) CountShares(subvolumes []string) string {
	if s.Owner != "" {
		subvolumes = sharetree.OfNames(subvolumes).RootNames()
	}
	return quantity.Count(int64(len(subvolumes)), "share")
}
