package sharetree

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// Outline is the nesting of a listing: the shares of a Tree, the tasks in a transaction, the subvolumes that were just read
// from a pool, or the rows of a plan. It is immutable.
type Outline[T any] struct {
	pools  map[string]*Node[T]
	ofItem []*Node[T]
}

// Node is a name in a pool, with the items of the listing that have it.
type Node[T any] struct {
	Name  string
	Items []T // empty for a directory, and for a subvolume that is not listed

	dir     *Node[T]
	entries map[string]*Node[T]
}

// Arrange returns the outline of items. locate returns the name of an item's subvolume, and a text that differs between pools.
func Arrange[T any](items []T, locate func(T) (pool, name string)) *Outline[T] {
	o := &Outline[T]{pools: map[string]*Node[T]{}, ofItem: make([]*Node[T], len(items))}
	for i, item := range items {
		pool, name := locate(item)
		if o.pools[pool] == nil {
			o.pools[pool] = &Node[T]{}
		}
		n := o.pools[pool].add(name)
		n.Items = append(n.Items, item)
		o.ofItem[i] = n
	}
	return o
}

func (n *Node[T]) add(name string) *Node[T] {
	start := 0
	for entry := range strings.SplitSeq(name, "/") {
		if n.entries == nil {
			n.entries = map[string]*Node[T]{}
		}
		if n.entries[entry] == nil {
			n.entries[entry] = &Node[T]{Name: name[:start+len(entry)], dir: n}
		}
		n = n.entries[entry]
		start += len(entry) + 1
	}
	return n
}

// At returns the node with a name. It is never nil: a name that is not listed has a parent and parts too.
func (o *Outline[T]) At(pool, name string) *Node[T] {
	n := o.pools[pool]
	for entry := range strings.SplitSeq(name, "/") {
		if n == nil || n.entries[entry] == nil {
			return &Node[T]{Name: name, dir: n}
		}
		n = n.entries[entry]
	}
	return n
}

// Of returns the node of the item with an index.
func (o *Outline[T]) Of(index int) *Node[T] { return o.ofItem[index] }

// Roots returns the listed nodes that have no parent, in the order of the listing.
func (o *Outline[T]) Roots() []*Node[T] {
	var roots []*Node[T]
	isAdded := map[*Node[T]]bool{}
	for _, n := range o.ofItem {
		if n.Parent() == nil && !isAdded[n] {
			isAdded[n] = true
			roots = append(roots, n)
		}
	}
	return roots
}

// PoolOutline is an outline whose items are all in one pool.
type PoolOutline[T any] struct{ *Outline[T] }

// InPool is like Arrange for the items of one pool.
func InPool[T any](items []T, name func(T) string) PoolOutline[T] {
	return PoolOutline[T]{Arrange(items, func(item T) (string, string) { return "", name(item) })}
}

// At is like [Outline.At].
func (o PoolOutline[T]) At(name string) *Node[T] { return o.Outline.At("", name) }

// OfTasks arranges those of the tasks that send from a pool, by the names that their shares had at their last runs.
func OfTasks(tasks []state.Task, pool btrfs.UUID) PoolOutline[state.Task] {
	var inPool []state.Task
	for _, t := range tasks {
		if t.Pool == pool {
			inPool = append(inPool, t)
		}
	}
	return InPool(inPool, func(t state.Task) string { return t.Share })
}

// TasksAt is like OfTasks and At, but arranges only the tasks that are at, around or inside the name.
func TasksAt(tasks []state.Task, pool btrfs.UUID, name string) *Node[state.Task] {
	var related []state.Task
	for i := range tasks {
		if other := tasks[i].Share; strings.HasPrefix(other, name) || strings.HasPrefix(name, other) {
			related = append(related, tasks[i])
		}
	}
	return OfTasks(related, pool).At(name)
}

// OfSubvolumes arranges subvolumes of one pool.
func OfSubvolumes(listed []btrfs.Share) PoolOutline[btrfs.Share] {
	return InPool(listed, func(s btrfs.Share) string { return s.Name })
}

// OfReplicas arranges replicas of one source by their keys, for a snapshot that does not list its parts.
func OfReplicas(listed []inventory.Replica) PoolOutline[inventory.Replica] {
	return InPool(listed, func(r inventory.Replica) string { return r.Share })
}

// OfNames arranges the names of subvolumes in one pool, or addresses of the form POOL:NAME.
func OfNames(names []string) PoolOutline[string] {
	return InPool(names, func(name string) string { return name })
}

// NamesAround returns the names that the subvolumes around another one may have, outermost first.
func NamesAround(name string) []string { return nesting.Parents(name) }

// RootNames returns the names of the Roots.
func (o *Outline[T]) RootNames() []string {
	var names []string
	for _, root := range o.Roots() {
		names = append(names, root.Name)
	}
	return names
}

// Parent returns the nearest listed node around n, or nil.
func (n *Node[T]) Parent() *Node[T] {
	outer := n.dir
	for outer != nil && len(outer.Items) == 0 {
		outer = outer.dir
	}
	return outer
}

// Root returns the outermost listed node around n, or else n.
func (n *Node[T]) Root() *Node[T] {
	for outer := n.Parent(); outer != nil; outer = n.Parent() {
		n = outer
	}
	return n
}

// PartOf returns the name of the root of n, or "" if n has no parent.
func (n *Node[T]) PartOf() string {
	if n.Parent() == nil {
		return ""
	}
	return n.Root().Name
}

// Dir returns the name of the directory or subvolume that has a listed n as an entry. It is empty at the top of a pool.
func (n *Node[T]) Dir() string { return n.dir.Name }

// Parts returns the listed nodes inside n at any depth, sorted by name. Each therefore precedes those inside it.
func (n *Node[T]) Parts() []*Node[T] {
	var parts []*Node[T]
	for pending := []*Node[T]{n}; len(pending) > 0; pending = pending[1:] {
		for _, entry := range pending[0].entries {
			pending = append(pending, entry)
			if len(entry.Items) > 0 {
				parts = append(parts, entry)
			}
		}
	}
	slices.SortFunc(parts, func(a, b *Node[T]) int { return cmp.Compare(a.Name, b.Name) })
	return parts
}

// PathTo returns the name of one of the Parts of n, relative to n.
func (n *Node[T]) PathTo(part *Node[T]) string { return part.Name[len(n.Name)+1:] }

// Inside returns the items of the Parts of n.
func (n *Node[T]) Inside() []T {
	var items []T
	for _, part := range n.Parts() {
		items = append(items, part.Items...)
	}
	return items
}

// ByPath is like Inside, with the names of the items relative to n.
func (n *Node[T]) ByPath() iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for _, part := range n.Parts() {
			for _, item := range part.Items {
				if !yield(n.PathTo(part), item) {
					return
				}
			}
		}
	}
}

// All returns the items of n, followed by those Inside it.
func (n *Node[T]) All() []T { return slices.Concat(n.Items, n.Inside()) }

// Around returns the items of the nodes around n, outermost first.
func (n *Node[T]) Around() []T {
	var items []T
	for outer := n.Parent(); outer != nil; outer = outer.Parent() {
		items = slices.Concat(outer.Items, items)
	}
	return items
}

// IsCovered reports whether n or a node around it is listed.
func (n *Node[T]) IsCovered() bool { return len(n.Items) > 0 || n.Parent() != nil }

// MarkParts stores [Node.PartOf] in each row of an answer, so that clients need not derive it.
func MarkParts[T any](rows []T, locate func(*T) (pool, name string, partOf *string)) {
	o := Arrange(rows, func(row T) (string, string) {
		pool, name, _ := locate(&row)
		return pool, name
	})
	for i := range rows {
		_, _, partOf := locate(&rows[i])
		*partOf = o.Of(i).PartOf()
	}
}

// Nested returns the items that have a parent.
func (o *Outline[T]) Nested() []T {
	var items []T
	for _, root := range o.Roots() {
		items = append(items, root.Inside()...)
	}
	return items
}
