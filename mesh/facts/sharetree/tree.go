// Package sharetree derives the shares of a mesh from its inventory: their identities, parts, roles and copies.
//
// Reports describe tasks and replicas, because 1.3.0 reads them. This package is the only reader that concludes from
// those which share lies in which, and which stands in for which. Its functions are pure, and nothing here is stored.
package sharetree

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
)

// Tree has the shares of an inventory. It is immutable.
type Tree struct {
	*inventory.Inventory

	shares []*Share
	left   []Link // along which a share has left
	byKey  map[key]*Share
}

// location is the name of a share in the mesh. Deleted shares keep theirs, so it is not unique.
type location struct {
	appliance  certs.ID
	pool, name string
}

// key identifies a share. It has names only if a stored report lacks the subvolume.
type key struct {
	location
	subvolume btrfs.UUID
}

func keyOf(id inventory.ShareID, pool, name string) key {
	if id.Subvolume.IsZero() {
		return key{location: location{id.Appliance, pool, name}}
	}
	return key{location{appliance: id.Appliance}, id.Subvolume}
}

// Of derives the tree. It has the shares with a task or a policy, those made by a promotion, and those that are known
// only from a copy.
func Of(inv *inventory.Inventory) *Tree {
	tree := &Tree{Inventory: inv, byKey: map[key]*Share{}}
	for _, t := range inv.Tasks() {
		if t.Kind.OfShare() {
			s := tree.add(t.Share, t.PoolName, t.ShareName)
			s.Tasks = append(s.Tasks, t)
			if t.HasLeft() {
				tree.left = append(tree.left, Link{t, s})
			}
		}
	}
	for _, s := range tree.shares {
		s.describe()
	}
	for _, g := range inv.Goals() {
		tree.add(g.Share, g.PoolName, g.Name).Goal = g
	}
	tree.addPromoted()
	tree.addUnreported()
	tree.nest()
	tree.markNamesakes()
	for _, s := range tree.shares {
		s.Home = s.findHome()
	}
	return tree
}

func (tree *Tree) add(id inventory.ShareID, pool, name string) *Share {
	k := keyOf(id, pool, name)
	if tree.byKey[k] == nil {
		tree.byKey[k] = &Share{ShareID: id, PoolName: pool, Name: name, tree: tree}
		tree.shares = append(tree.shares, tree.byKey[k])
	}
	return tree.byKey[k]
}

// describe fills in the facts that the tasks of s report. A task that has stopped may have missed a rename.
func (s *Share) describe() {
	t := slices.MinFunc(s.Tasks, func(a, b inventory.Task) int {
		return cmp.Or(seq.TrueFirst(a.Phase.Runs(), b.Phase.Runs()), seq.TrueFirst(!a.IsGivenUp(), !b.IsGivenUp()))
	})
	s.ID = t.ID
	s.Name = t.ShareName
	s.Pool = t.Pool
	s.PoolName = t.PoolName
	s.Role = t.Role
}

func (tree *Tree) addPromoted() {
	for _, c := range tree.Copies() {
		if c.State != inventory.Promoted || tree.isReplaced(c) {
			continue
		}
		s := tree.PromotedFrom(c)
		if s == nil {
			s = tree.add(inventory.ShareID{Appliance: c.ID.Holder, Subvolume: c.Promotion.Subvolume}, c.PoolName, c.Promotion.Name)
		}
		s.PromotedFrom = new(c)
		s.Pool = cmp.Or(s.Pool, c.ID.Pool)
		if len(s.Tasks) == 0 {
			s.ID = c.ShareID
		}
	}
}

// isReplaced reports whether the tasks of the subvolume that c was promoted to have all moved on to a successor.
func (tree *Tree) isReplaced(c inventory.Copy) bool {
	return tree.PromotedFrom(c) == nil && slices.ContainsFunc(tree.TasksOf(c.ID.Holder), func(t inventory.Task) bool {
		return slices.Contains(t.Former, c.Promotion.Subvolume)
	})
}

// addUnreported adds the shares of copies that no task accounts for, such as those of a lost appliance.
func (tree *Tree) addUnreported() {
	isReported := make(map[btrfs.UUID]bool, len(tree.shares))
	for _, t := range tree.Tasks() {
		isReported[t.Share.Subvolume] = isReported[t.Share.Subvolume] || t.Kind == lifecycle.Replicate
	}
	for _, c := range tree.Copies() {
		if _, hasWriter := tree.Writer(c.Route()); hasWriter || isReported[c.Share] || c.ID.Source.IsZero() {
			continue
		}
		s := tree.add(inventory.ShareID{Appliance: c.ID.Source, Subvolume: c.Share}, "", string(c.ID.Key))
		s.ID = cmp.Or(s.ID, c.ShareID)
	}
}

// nest gives each share its parent and parts.
func (tree *Tree) nest() {
	outline := Arrange(tree.shares, func(s *Share) (string, string) { return string(s.Appliance[:]) + s.PoolName, s.Name })
	for i, s := range tree.shares {
		s.node = outline.Of(i)
		if outer := s.node.Parent(); outer != nil {
			s.Parent = slices.MinFunc(outer.Items, s.compareParents)
			s.Parent.Parts = append(s.Parent.Parts, s)
		}
	}
}

// compareParents orders namesakes. A part usually shares the fate of the share around it.
func (s *Share) compareParents(a, b *Share) int {
	return cmp.Or(
		seq.TrueFirst(a.IsArchived() == s.IsArchived(), b.IsArchived() == s.IsArchived()),
		seq.TrueFirst(a.Role == s.Role, b.Role == s.Role),
		seq.TrueFirst(a.IsGone() == s.IsGone(), b.IsGone() == s.IsGone()))
}

// Shares returns all shares and parts. The caller must not change the slice.
func (tree *Tree) Shares() []*Share { return tree.shares }

// On returns the shares and parts of one appliance.
func (tree *Tree) On(appliance certs.ID) []*Share {
	return seq.Filter(tree.shares, func(s *Share) bool { return s.Appliance == appliance })
}

// Find returns the share with a subvolume, or nil.
func (tree *Tree) Find(id inventory.ShareID) *Share { return tree.byKey[keyOf(id, "", "")] }

// ShareOf returns the share of one of the tree's tasks, or nil if the task sends a replica.
func (tree *Tree) ShareOf(t inventory.Task) *Share {
	if !t.Kind.OfShare() {
		return nil
	}
	return tree.byKey[keyOf(t.Share, t.PoolName, t.ShareName)]
}

// SourceOf returns the share that c is a copy of, on the appliance that sent it, or nil.
func (tree *Tree) SourceOf(c inventory.Copy) *Share {
	return tree.byKey[keyOf(inventory.ShareID{Appliance: c.ID.Source, Subvolume: c.Share}, "", string(c.ID.Key))]
}

// PromotedFrom returns the share that was made from c, or nil.
func (tree *Tree) PromotedFrom(c inventory.Copy) *Share {
	if c.State != inventory.Promoted {
		return nil
	}
	return tree.Find(inventory.ShareID{Appliance: c.ID.Holder, Subvolume: c.Promotion.Subvolume})
}
