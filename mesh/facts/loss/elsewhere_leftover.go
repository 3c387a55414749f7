package loss

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// ReplicaLivesOn reports whether the newest state of c is proven to continue in a copy of another subvolume.
func (s Survey) ReplicaLivesOn(c inventory.Copy) bool {
	return slices.ContainsFunc(s.successors(s.inv.Position(c)), func(next model.Position) bool {
		return !mayHaveGivenUp(next, c)
	})
}

// livesOn reports whether a subvolume has sent its last state, and that is proven to continue in a copy of another one.
func (s Survey) livesOn(part *sharetree.Share) bool {
	return slices.ContainsFunc(part.Tasks, func(t inventory.Task) bool {
		isAsSent := t.Drift == "" || t.IsGone() // the owner can make it writable for a while
		return t.HasSentLast() && isAsSent && len(s.successors(t.BasePosition)) > 0
	})
}

// ShareLivesOn reports whether the last states of a share that has left, and of its parts, are proven to continue elsewhere.
func (s Survey) ShareLivesOn(whole *sharetree.Share) bool {
	return !slices.ContainsFunc(whole.WithParts(), func(part *sharetree.Share) bool {
		wasGivenUp := part != whole && part.IsArchived()
		return !wasGivenUp && !s.livesOn(part)
	})
}

// Unproven returns those of the subvolumes on the disk of a share that has left whose files may exist nowhere else.
func (s Survey) Unproven(whole *sharetree.Share, subvolumes []btrfs.Share) []btrfs.Share {
	return seq.Filter(subvolumes, func(subvolume btrfs.Share) bool {
		part := whole.Tree().Find(inventory.ShareID{Appliance: whole.Appliance, Subvolume: subvolume.UUID})
		return part == nil || !subvolume.ReadOnly || !s.livesOn(part)
	})
}

// HasSpareLeftovers reports whether an appliance has a share or a replica that only an ended failover needed, and whose work
// lives on.
func (s Survey) HasSpareLeftovers(tree *sharetree.Tree, on certs.ID) bool {
	isSpareShare := func(whole *sharetree.Share) bool { return !whole.IsGone() && s.livesOn(whole) }
	isSpareCopy := func(c inventory.Copy) bool {
		return c.ID.Holder == on && tree.HeirOfCarrier(c) != nil && s.ReplicaLivesOn(c)
	}
	return slices.ContainsFunc(tree.Leftovers(on), isSpareShare) || slices.ContainsFunc(tree.Copies(), isSpareCopy)
}
