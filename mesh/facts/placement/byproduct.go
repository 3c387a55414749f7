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
	isInUse := r.sharesWithOwnFiles()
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
		if isInUse[s.UUID] && (reason == Restored || reason == MovedAside) {
			reason = NotSkipped
		}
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

// sharesWithOwnFiles returns the shares that have HasOwnFiles and are not excluded, and those around them.
func (r *reconciler) sharesWithOwnFiles() map[btrfs.UUID]bool {
	found := map[btrfs.UUID]bool{}
	for _, s := range r.Shares {
		excludes := func(p state.Policy) bool { return !p.Disabled && matches(p.Exclude, s) }
		if !s.HasOwnFiles || slices.ContainsFunc(r.policies, excludes) {
			continue
		}
		for around := s; !around.UUID.IsZero(); around = r.shares[around.Parent] {
			found[around.UUID] = true
		}
	}
	return found
}
