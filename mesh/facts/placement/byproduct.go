package placement

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// findByProducts notes the shares that no policy adopts. It archives the tasks that policies still have
// inside a share that was moved aside, because the share that replaced it lacks those subvolumes.
func (r *reconciler) findByProducts() {
	outline := Outline(r.Shares)
	abandoned := map[btrfs.UUID]bool{} // moved aside, or inside such a share
	for _, s := range r.Shares {
		if slices.ContainsFunc(r.policies, func(p state.Policy) bool { return !p.Disabled && Names(p, s) }) {
			continue
		}
		if abandoned[s.Parent] {
			r.archive(s, func(t Task) bool { return t.Policy != "" })
		}
		if len(r.tasks[s.UUID]) > 0 {
			continue
		}
		reason := r.byProductReason(s, r.shares[s.Parent], outline)
		r.byProducts[s.UUID] = reason
		abandoned[s.UUID] = reason == MovedAside || abandoned[s.Parent]
	}
}

// byProductReason classifies a share that has no task and that no policy names. parent may be zero.
func (r *reconciler) byProductReason(s, parent Share, outline *sharetree.Outline[Share]) SkipReason {
	isParent := func(outer Share) bool { return outer.UUID == parent.UUID }
	originalIsSibling := slices.ContainsFunc(outline.At(s.PoolName, s.Original).Around(), isParent) && s.Original != s.Name
	restoredWithParent := s.WasRestored && parent.WasRestored && !originalIsSibling
	switch {
	case r.byProducts[parent.UUID] != NotSkipped:
		return InsideByProduct
	case model.IsTransient(s.Name) && !model.IsTransient(parent.Name):
		return Transient
	case s.ByProduct != MovedAside && restoredWithParent: // keeping a share keeps its parts
		return NotSkipped
	}
	return s.ByProduct
}
