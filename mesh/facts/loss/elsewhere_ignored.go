package loss

import (
	"slices"

	"btrmesh/internal/ignore"
	"btrmesh/mesh/facts/inventory"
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

// LacksCopyOfIgnored reports whether c leaves out files, and no other copy is known to keep up with them. A copy whose task runs
// does so even while it is away, because health reports its delay.
func (s Survey) LacksCopyOfIgnored(c inventory.Copy) bool {
	if c.Ignored.IsZero() {
		return false
	}
	sender, _ := s.inv.Writer(c.Route())
	return !slices.ContainsFunc(s.inv.CopiesOf(c.Share), func(other inventory.Copy) bool {
		isBesideShare := other.ID.Holder == sender.Share.Appliance && other.ID.Pool == sender.Pool
		isWhole := other.State == inventory.Intact && other.Ignored.IsZero()
		isCurrent := s.isUpdated(other) || (s.wasRead(other) && s.inv.Covers(other, s.inv.Position(c)))
		return isWhole && isCurrent && !isBesideShare && !s.inv.IsOnDiskOf(other, sender)
	})
}
