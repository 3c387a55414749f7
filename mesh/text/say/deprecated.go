package say

import (
	"slices"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
)

// CountShares formats the number of shares that some subvolumes make up, such as "2 shares".
//
// Deprecated: Names do not tell which subvolumes are one share. Use the PartOf fields of the API's answers.
func (s Style) CountShares(subvolumes []string) string {
	isListed := func(name string) bool { return slices.Contains(subvolumes, name) }
	shares := seq.Filter(subvolumes, func(name string) bool { return s.Owner == "" || !slices.ContainsFunc(nesting.Parents(name), isListed) })
	return quantity.Count(int64(len(shares)), "share")
}
