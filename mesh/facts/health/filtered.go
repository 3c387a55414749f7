package health

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/ignore"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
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
	return model.ContentOf(copiedSubvolume(inv, c), func(part btrfs.UUID) (model.CopiedSubvolume, bool) {
		held, found := inv.IntactCopyIn(c.ID.Holder, c.ID.Pool, part)
		return copiedSubvolume(inv, held), found
	}) == model.Emptied
}

// copiedSubvolume identifies the parts by their subvolumes.
func copiedSubvolume(inv *inventory.Inventory, c inventory.Copy) model.CopiedSubvolume {
	copied := model.CopiedSubvolume{Remainder: c.Remainder}
	writer, _ := inv.Writer(c.Route())
	for _, part := range partsOf(Copy{Copy: c}, []inventory.Task{writer}) {
		copied.Parts = append(copied.Parts, part.Share)
	}
	return copied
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
