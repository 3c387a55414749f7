package tree

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/recyclebin"
	"btrmesh/vault/format"
)

// maxTracked limits the changed files and directories among which Count looks for renames, and so its memory.
const maxTracked = 1 << 19

// Count compares two trees as [btrfs.Pool.CountChanges] compares snapshots. before may be nil. It loads no data
// blob, and only the directories that differ. It does not need equal inode numbers.
//
// Content is compared by its blobs. Once 524,288 changed entries have been found, further files are matched by
// path only, so that a renamed one counts as deleted and added.
func Count(ctx context.Context, before, after *Tree) (btrfs.Changes, error) {
	losses, err := CountLosses(ctx, before, after, nil)
	return losses.Changes, err
}

// CountLosses is like Count, but also counts the lost files. It passes over some directories of before; see [btrfs.CountRequest.Moved].
func CountLosses(ctx context.Context, before, after *Tree, moved *btrfs.Directories) (btrfs.Losses, error) {
	c := counter{
		moved:  moved,
		before: before, after: after, skipsEqual: true,
		bySubtree: map[format.ID]*directoryAt{}, byInode: map[inodeID]*directoryAt{},
		files: fileChanges{index: after.blobs},
	}
	var oldRoot *Node
	if before != nil {
		oldRoot = &before.root
		c.room = maxTracked
		c.files.sharesInodes = oldRoot.Inode != 0 && oldRoot.inodeID() == after.root.inodeID()
	}
	if err := c.compareDirs(ctx, rootPlace, oldRoot, &after.root); err != nil {
		return btrfs.Losses{}, err
	}
	c.phase = expandingArrived
	for _, dir := range c.arrived {
		if err := c.arrive(ctx, dir.at, dir.node); err != nil {
			return btrfs.Losses{}, err
		}
	}
	c.phase = expandingGone
	for _, dir := range c.gone {
		if dir.isMatched {
			continue
		}
		if err := c.compareDirs(ctx, dir.at, dir.node, nil); err != nil {
			return btrfs.Losses{}, err
		}
	}
	return c.files.total(), nil
}

// inodeID identifies an inode among the snapshots of one subvolume.
type inodeID struct{ fileSystem, number, generation uint64 }

func (n *Node) inodeID() inodeID { return inodeID{n.FileSystem, n.Inode, n.Generation} }

// countPhase orders the work so that a renamed directory is recognized before it is read.
type countPhase int

const (
	comparingPaths   countPhase = iota // a directory that only one tree has is set aside
	expandingArrived                   // a new directory is compared with the one that it was, if there is one
	expandingGone                      // the remaining old directories were deleted
)

// directoryAt is a directory at a path where the other tree has none.
type directoryAt struct {
	at        place
	node      *Node
	isMatched bool
}

type counter struct {
	comparison
	phase countPhase
	room  int // how many more entries may be tracked
	files fileChanges
	moved *btrfs.Directories // may be nil

	arrived, gone []*directoryAt
	bySubtree     map[format.ID]*directoryAt // of gone
	byInode       map[inodeID]*directoryAt   // of gone
}

func (c *counter) reserve() bool {
	c.room = max(c.room-1, -1)
	return c.room >= 0
}

func (c *counter) compareDirs(ctx context.Context, at place, old, now *Node) error {
	return c.eachPair(ctx, at, old, now, func(at place, old, now *Node) error {
		if c.moved.Contains(at.path) {
			return nil
		}
		c.compareFiles(at, only(old, (*Node).IsRegular), only(now, (*Node).IsRegular))
		oldDir, newDir := only(old, (*Node).IsDir), only(now, (*Node).IsDir)
		switch {
		case oldDir != nil && newDir != nil:
			return c.compareDirs(ctx, at, oldDir, newDir)
		case oldDir != nil:
			return c.leave(ctx, at, oldDir)
		case newDir != nil:
			return c.arrive(ctx, at, newDir)
		}
		return nil
	})
}

// only returns n if it has a type, and otherwise nil.
func only(n *Node, hasType func(*Node) bool) *Node {
	if n == nil || !hasType(n) {
		return nil
	}
	return n
}

func (c *counter) compareFiles(at place, old, now *Node) {
	isLinked := only(old, (*Node).isLinked) != nil || only(now, (*Node).isLinked) != nil
	switch {
	case old == nil && now == nil:
	case isLinked: // its other names are still to come
		c.files.track(at, old, now)
	case old != nil && now != nil && slices.Equal(old.Content, now.Content):
	case c.reserve():
		c.files.track(at, old, now)
	default:
		c.files.count(c.files.describe(at, old), c.files.describe(at, now))
	}
}

func (c *counter) leave(ctx context.Context, at place, old *Node) error {
	if c.phase == expandingGone || !c.reserve() {
		return c.compareDirs(ctx, at, old, nil)
	}
	dir := setAside(at, old)
	c.gone = append(c.gone, dir)
	c.bySubtree[old.Subtree] = dir
	if c.files.sharesInodes {
		c.byInode[old.inodeID()] = dir
	}
	return nil
}

func (c *counter) arrive(ctx context.Context, at place, now *Node) error {
	if c.phase == comparingPaths && c.reserve() {
		c.arrived = append(c.arrived, setAside(at, now))
		return nil
	}
	for _, old := range []*directoryAt{c.bySubtree[now.Subtree], c.byInode[now.inodeID()]} {
		if old != nil && !old.isMatched && recyclebin.Contains(old.at.path) == recyclebin.Contains(at.path) {
			old.isMatched = true
			return c.compareDirs(ctx, at, old.node, now)
		}
	}
	return c.compareDirs(ctx, at, nil, now)
}

func setAside(at place, n *Node) *directoryAt {
	at.held = 0
	n.Xattrs = nil
	return &directoryAt{at: at, node: n}
}
