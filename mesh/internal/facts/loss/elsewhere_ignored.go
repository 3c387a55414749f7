package loss

import (
	"slices"

	"btrmesh/internal/snapshot/ignore"
	"btrmesh/mesh/internal/facts/inventory"
)

// LeftOut returns the filter of another intact copy of the share of c, unless a remaining one is known to have all files of c.
func (s Survey) LeftOut(c inventory.Copy) (filter ignore.Filter) {
	for _, other := range s.inv.CopiesOf(c.Share) {
		switch {
		case other.ID == c.ID, slices.Contains(s.doomed, other.ID), other.State != inventory.Intact:
		case other.Ignored.ID().MayOmitFilesOf(c.Ignored.ID()):
			filter = other.Ignored
		case s.wasRead(other) && (s.isUpdated(other) || s.inv.Covers(other, s.inv.Position(c))):
			return ignore.Filter{}
		}
	}
	return filter
}

// isUpdated reports whether a task sends the changes of its share to c.
func (s Survey) isUpdated(c inventory.Copy) bool {
	writer, _ := s.inv.Writer(c.Route())
	return writer.Phase.Runs()
}
