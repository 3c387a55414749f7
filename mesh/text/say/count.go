package say

import (
	"btrmesh/internal/quantity"
	"btrmesh/mesh/facts/sharetree"
)

// CountShares formats the number of shares that some subvolumes make up, such as "2 shares".
func CountShares(subvolumes []string) string {
	return quantity.Count(int64(len(sharetree.OfNames(subvolumes).RootNames())), "share")
}
