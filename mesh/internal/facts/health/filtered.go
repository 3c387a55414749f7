package health

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/ignore"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/sharetree"
)

// isEmpty reports whether the patterns of c leave no file of a share and its parts. A part that goes to the vault with the
// share around it is not judged alone, because the owner may ignore it like any folder.
func isEmpty(inv *inventory.Inventory, share *sharetree.Share, c inventory.Copy) bool {
	if c.Remainder == ignore.SomeFiles {
		return false
	}
	goesThere := func(t inventory.Task) bool { return t.TargetPool == c.PoolName && t.Phase.Runs() }
	if outer := share.Parent; outer != nil && slices.ContainsFunc(outer.TasksTo(c.ID.Holder), goesThere) {
		return false
	}
	var remainders []ignore.Remainder
	isSeen := map[btrfs.UUID]bool{c.Share: true}
	for queue := []inventory.Copy{c}; len(queue) > 0; queue = queue[1:] {
		remainders = append(remainders, queue[0].Remainder)
		writer, _ := inv.Writer(queue[0].Route())
		for _, part := range partsOf(Copy{Copy: queue[0]}, []inventory.Task{writer}) {
			if held, found := inv.IntactCopyIn(c.ID.Holder, c.ID.Pool, part.Share); found && !isSeen[part.Share] {
				isSeen[part.Share] = true
				queue = append(queue, held)
			}
		}
	}
	return ignore.LeavesNothing(remainders)
}

// IgnoringTask returns a task whose copy is empty, if the share is short of copies.
func (p Protection) IgnoringTask() (inventory.Task, bool) {
	if p.Status != NoCopy && p.Status != TooFewCopies {
		return inventory.Task{}, false
	}
	for _, t := range p.Tasks {
		if slices.ContainsFunc(p.Copies, func(c Copy) bool { return c.Route() == t.Route() && c.State == inventory.Empty }) {
			return t, true
		}
	}
	return inventory.Task{}, false
}

// LeftOutElsewhere returns the filter of another intact copy of the share of c, if each of them may lack files that c has.
func LeftOutElsewhere(inv *inventory.Inventory, c inventory.Copy) (filter ignore.Filter) {
	for _, other := range inv.CopiesOf(c.Share) {
		if other.ID == c.ID || other.State != inventory.Intact {
			continue
		}
		if !other.Ignored.ID().MayOmitFilesOf(c.Ignored.ID()) {
			return ignore.Filter{}
		}
		filter = other.Ignored
	}
	return filter
}
