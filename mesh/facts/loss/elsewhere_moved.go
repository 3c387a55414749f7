package loss

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// HasHeir reports whether a share that has left its appliance in the given state is known to be in use as another subvolume,
// or to continue in a copy of one. id is that of the share.
func (s Survey) HasHeir(id btrfs.UUID, state model.Position) bool {
	isHeir := func(t inventory.Task) bool {
		isOtherVersion := t.Kind.OfShare() && t.ID == id && !id.IsZero() && t.Share.Subvolume != state.Subvolume
		return isOtherVersion && t.IsLive() && s.sees(t)
	}
	return slices.ContainsFunc(s.inv.Tasks(), isHeir) || len(s.successors(state)) > 0
}

// IsContinued reports whether a copy of another subvolume is proven to have the work of a state, as after a failback. A subvolume
// that has replaced it by hand proves nothing.
func (s Survey) IsContinued(state model.Position) bool {
	return slices.ContainsFunc(s.successors(state), func(next model.Position) bool { return !leavesWholly(next, state.Subvolume) })
}

// WorkLeft returns a link of each former stand-in that may have files which its home lacks, and is not known to be deleted. It
// leads to that home if a task does.
func WorkLeft(tree *sharetree.Tree) (links []sharetree.Link) {
	for _, s := range tree.Shares() {
		if len(s.Tasks) == 0 || s.Tasks[0].WorkLeftAt.IsZero() || s.IsGone() {
			continue
		}
		all := s.Links()
		links = append(links, all[max(0, slices.IndexFunc(all, sharetree.Link.LeadsHome))])
	}
	return links
}
