package loss

import (
	"slices"

	"btrmesh/internal/snapshot/ignore"
	"btrmesh/mesh/internal/facts/inventory"
)

// LeftOut returns the filter of another intact copy of the share of c, if each of them may lack files that c has.
func (s Survey) LeftOut(c inventory.Copy) (filter ignore.Filter) {
	for _, other := range s.inv.CopiesOf(c.Share) {
		if other.ID == c.ID || slices.Contains(s.doomed, other.ID) || other.State != inventory.Intact {
			continue
		}
		if !other.Ignored.ID().MayOmitFilesOf(c.Ignored.ID()) {
			return ignore.Filter{}
		}
		filter = other.Ignored
	}
	return filter
}
