package sharetree

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Share is a share, or a part of one, on one appliance. During a failover, two of them have the same ID.
type Share struct {
	inventory.ShareID

	ID       btrfs.UUID // zero if no report has it
	Name     string
	Pool     btrfs.UUID // zero if only a policy or a copy names the share
	PoolName string     // empty if only a copy names the share
	Role     state.Role // empty if it has no task
	Home     certs.ID   // for which it stands in, or zero

	Parent *Share   // the nearest share around it, or nil
	Parts  []*Share // those whose Parent it is

	Tasks        []inventory.Task // that take its snapshots, in any phase
	Goal         inventory.Goal   // zero without a policy
	PromotedFrom *inventory.Copy  // the replica that it was made from, or nil

	tree        *Tree
	node        *Node[*Share] // also has the other shares with its name in its pool
	hasNamesake bool          // in another pool of its appliance
}

// Tree returns the tree that s belongs to.
func (s *Share) Tree() *Tree { return s.tree }

// Copies returns the copies whose newest snapshot was taken of s.
func (s *Share) Copies() []inventory.Copy { return s.tree.CopiesOf(s.Subvolume) }

// Root returns the outermost share around s, which may be s itself.
func (s *Share) Root() *Share {
	for s.Parent != nil {
		s = s.Parent
	}
	return s
}

// Contains reports whether inner is s, or a part of it at any depth. inner may be nil.
func (s *Share) Contains(inner *Share) bool {
	for ; inner != nil; inner = inner.Parent {
		if inner == s {
			return true
		}
	}
	return false
}

// WithParts returns s and its parts at any depth, each before those inside it.
func (s *Share) WithParts() []*Share {
	all := []*Share{s}
	for _, part := range s.Parts {
		all = append(all, part.WithParts()...)
	}
	return all
}

// TasksTo returns the tasks of s with a target.
func (s *Share) TasksTo(target certs.ID) []inventory.Task {
	return seq.Filter(s.Tasks, func(t inventory.Task) bool { return t.Target == target })
}

// IsGone reports whether the subvolume of s is known to exist no longer.
func (s *Share) IsGone() bool {
	finds := func(t inventory.Task) bool {
		if t.Phase == task.Archived {
			return t.ShareExists
		}
		return !t.IsGone()
	}
	return slices.ContainsFunc(s.Tasks, inventory.Task.IsGone) || (len(s.Tasks) > 0 && !slices.ContainsFunc(s.Tasks, finds))
}

// IsArchived reports whether s has tasks, and all of them are archived.
func (s *Share) IsArchived() bool {
	return len(s.Tasks) > 0 && !slices.ContainsFunc(s.Tasks, func(t inventory.Task) bool { return t.Phase != task.Archived })
}

// Outermost returns those of the shares that are not inside another of them, once each and in their order.
func Outermost(list []*Share) []*Share {
	isListed := make(map[*Share]bool, len(list))
	for _, s := range list {
		isListed[s] = true
	}
	var outermost []*Share
	isAdded := map[*Share]bool{}
	for _, s := range list {
		outer := s.Parent
		for outer != nil && !isListed[outer] {
			outer = outer.Parent
		}
		if outer == nil && !isAdded[s] {
			isAdded[s] = true
			outermost = append(outermost, s)
		}
	}
	return outermost
}
