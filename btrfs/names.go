package btrfs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// ErrIncomparable means that the names in two trees cannot be compared by their changes, or not within the
// allowed effort. Only a walk tells them apart.
var ErrIncomparable = errors.New("the trees cannot be compared by their changes")

// NameTree is a subvolume whose names can be compared with those of a related one.
type NameTree struct {
	tree fstree.Tree
	info Subvolume
	top  fstree.FileInode
}

// NewNameTree returns the tree below root, which the caller closes after the last use. It fails with
// ErrIncomparable unless root is a read-only subvolume and the caller has CAP_SYS_ADMIN.
func NewNameTree(root *os.File) (*NameTree, error) {
	t, err := readNameTree(root)
	if err == nil && !t.info.ReadOnly {
		return nil, ErrIncomparable
	}
	return t, err
}

// NewLiveNameTree is like NewNameTree for a subvolume that may be in use. It flushes the file system, so that
// comparisons find every change that was made before the call. They may miss later ones.
func NewLiveNameTree(root *os.File) (*NameTree, error) {
	t, err := readNameTree(root)
	if err != nil {
		return nil, err
	}
	return t, SyncFS(root)
}

func readNameTree(root *os.File) (*NameTree, error) {
	info, err := Info(root)
	if errors.Is(err, ErrNotBtrfs) || errors.Is(err, ErrNotSubvolume) {
		return nil, ErrIncomparable
	}
	if err != nil {
		return nil, err
	}
	tree := fstree.Tree{Root: root, ID: fstree.OwnTree}
	top, err := tree.FileInode(fstree.RootInode)
	if errors.Is(err, unix.EPERM) {
		return nil, ErrIncomparable
	}
	if err != nil {
		return nil, err
	}
	return &NameTree{tree, info, top}, nil
}

// NameQuery selects the work of [NameTree.PathsNotIn] and [NameTree.ModifiedSince].
type NameQuery struct {
	// Wanted reports whether the entries of a directory matter. The top directory is ".".
	Wanted func(dir string) bool
	// Dirs holds, in ascending order, the inode numbers of at least the wanted directories of the other tree.
	// It may be nil. Otherwise the comparison skips the changes to all other inodes without reading them.
	Dirs []uint64
	// MaxItems limits the tree items that are read. A file has about five.
	MaxItems int
	// MaxPaths ends a comparison that finds more differences, unless it is 0.
	MaxPaths int
}

func (q NameQuery) checkCount(paths int) error {
	if q.MaxPaths > 0 && paths > q.MaxPaths {
		return ErrIncomparable
	}
	return nil
}

// NamedPath is a path relative to the top of a subvolume.
type NamedPath struct {
	Path  string
	IsDir bool
}

// PathsNotIn returns paths of t, in no order, such that every path that t has and other lacks is one of
// them or lies below one. It may also return paths that both have. It reads only the tree leaves that were
// written since the two trees forked.
func (t *NameTree) PathsNotIn(ctx context.Context, other *NameTree, q NameQuery) ([]NamedPath, error) {
	c, fork, err := t.compareWith(ctx, other, q)
	if err != nil {
		return nil, err
	}
	changes := map[uint64]*directoryChange{}
	if err := c.scanOther(fork, changes); err != nil {
		return nil, err
	}
	if err := c.scanOwn(fork, changes); err != nil {
		return nil, err
	}
	var paths []NamedPath
	for _, number := range slices.Sorted(maps.Keys(changes)) {
		more, err := c.pathsIn(number, changes[number], q.Wanted)
		if err != nil {
			return nil, err
		}
		paths = append(paths, more...)
		if err := q.checkCount(len(paths)); err != nil {
			return nil, err
		}
	}
	return paths, nil
}

// compareWith starts a comparison, and returns the transaction in which the trees forked.
func (t *NameTree) compareWith(ctx context.Context, other *NameTree, q NameQuery) (c *nameComparison, fork uint64, err error) {
	if !t.top.IsSame(other.top) {
		return nil, 0, ErrIncomparable
	}
	c = &nameComparison{own: t, other: other, dirs: q.Dirs, remaining: q.MaxItems, interrupted: ctx.Err}
	fork, err = c.fork()
	return c, fork, err
}

// nameComparison holds the state of one comparison.
type nameComparison struct {
	own, other  *NameTree
	dirs        []uint64 // see NameQuery
	remaining   int      // items that may still be read
	interrupted func() error
}

// read calls visit with the items of a tree from first to last that lie in leaves written after a
// transaction, until visit returns false.
func (c *nameComparison) read(t *NameTree, after uint64, first, last fstree.Key, visit func(fstree.Item) bool) error {
	for it, err := range fstree.SearchSince(t.tree.Root, fstree.OwnTree, after+1, first, last) {
		if err != nil {
			return err
		}
		c.remaining--
		if c.remaining < 0 {
			return ErrIncomparable
		}
		if !visit(it) {
			break
		}
	}
	return c.interrupted()
}

// readDirectories is like read for a whole tree, but may omit everything except the inodes and entries of the
// wanted directories that changed after the transaction.
func (c *nameComparison) readDirectories(t *NameTree, after uint64, visit func(fstree.Item) bool) error {
	if c.dirs == nil {
		return c.read(t, after, fstree.Key{ID: fstree.RootInode}, fstree.Key{ID: fstree.LastFreeID}, visit)
	}
	for dirs := c.dirs; len(dirs) > 0; {
		// One item shows how many of the directories lie in old leaves.
		lowest := fstree.Key{ID: dirs[0], Kind: fstree.TypeInodeItem}
		highest := fstree.Key{ID: dirs[len(dirs)-1], Kind: fstree.TypeInodeItem}
		it, found, err := t.firstSince(after+1, lowest, highest)
		if err != nil {
			return err
		}
		if !found {
			break
		}
		passed, isWanted := slices.BinarySearch(dirs, it.ID)
		if isWanted {
			passed++
		}
		dirs = dirs[passed:]
		if _, changed := changedDirectory(it, after); !changed || !isWanted {
			continue
		}
		visit(it)
		lowest = fstree.Key{ID: it.ID, Kind: fstree.TypeDirIndex}
		highest = fstree.Key{ID: it.ID, Kind: fstree.TypeDirIndex, Offset: math.MaxUint64}
		if err := c.read(t, after, lowest, highest, visit); err != nil {
			return err
		}
	}
	return c.interrupted()
}

// firstSince returns the first item of a range that lies in a leaf of transaction since or later.
func (t *NameTree) firstSince(since uint64, first, last fstree.Key) (_ fstree.Item, found bool, _ error) {
	for it, err := range fstree.SearchInBatches(t.tree.Root, t.tree.ID, since, first, last, 1) {
		return fstree.Item{Key: it.Key, Data: bytes.Clone(it.Data)}, err == nil, err
	}
	return fstree.Item{}, false, nil
}

// fork returns a transaction up to which both trees have the same history.
func (c *nameComparison) fork() (uint64, error) {
	own, other := c.own.info, c.other.info
	switch {
	case other.ParentUUID == own.UUID:
		return other.OTransID, nil
	case own.ParentUUID == other.UUID:
		return own.OTransID, nil
	case own.ParentUUID == other.ParentUUID && !own.ParentUUID.IsZero():
		return min(own.OTransID, other.OTransID), nil
	}
	// Retention has deleted the snapshots in between. An inode that is identical in both trees was last
	// changed before they forked, so the search is for the latest such change. It is usually in own's last one.
	low, high := uint64(0), max(own.CTransID, own.OTransID)
	for probe := own.OTransID; low < high; probe = low + (high-low)/2 {
		changed, err := c.commonChange(probe)
		switch {
		case err != nil:
			return 0, err
		case changed == 0:
			high = probe
		default:
			low = changed
		}
	}
	return low, nil
}

// commonChange returns the transaction of a change to an inode that both trees have and that is later than
// after. It returns 0 if there is none.
func (c *nameComparison) commonChange(after uint64) (changed uint64, err error) {
	others := fstree.Cursor{Subvolume: c.other.tree.Root}
	var lookupErr error
	err = c.read(c.own, after, fstree.Key{ID: fstree.RootInode}, fstree.Key{ID: fstree.LastFreeID}, func(it fstree.Item) bool {
		inode, isInode := fstree.InodeItemOf(it)
		if !isInode || inode.Changed <= after {
			return true
		}
		var counterpart fstree.Item
		counterpart, lookupErr = others.Find(it.Key)
		if bytes.Equal(counterpart.Data, it.Data) {
			changed = inode.Changed
		}
		return changed == 0 && lookupErr == nil
	})
	return changed, cmp.Or(err, lookupErr)
}

// directoryChange describes a directory that has changed since the fork in at least one tree.
type directoryChange struct {
	inOwn bool // it has changed in own

	// The rest describes it in the other tree, if it has changed there.
	inode     fstree.FileInode
	addedSize uint64       // the part of its size that is due to entries from after the fork
	nearby    []indexRange // around the entries in rewritten leaves, in ascending order
}

// indexRange is an inclusive range of positions in a directory.
type indexRange struct{ first, last uint64 }

// entrySize returns the contribution of a name to the size of its directory.
func entrySize(name string) uint64 { return 2 * uint64(len(name)) }

// changedDirectory returns the directory that an item describes, if that was changed after a transaction.
func changedDirectory(it fstree.Item, after uint64) (fstree.FileInode, bool) {
	const transID = 8 // offset in struct btrfs_inode_item
	if it.Kind != fstree.TypeInodeItem || len(it.Data) < fstree.InodeItemSize || binary.LittleEndian.Uint64(it.Data[transID:]) <= after {
		return fstree.FileInode{}, false
	}
	inode := fstree.FileInodeOf(it)
	return inode, inode.IsDir()
}

func (c *nameComparison) scanOwn(fork uint64, changes map[uint64]*directoryChange) error {
	return c.readDirectories(c.own, fork, func(it fstree.Item) bool {
		if _, changed := changedDirectory(it, fork); changed {
			changes[it.ID] = &directoryChange{inOwn: true}
		}
		return true
	})
}

func (c *nameComparison) scanOther(fork uint64, changes map[uint64]*directoryChange) error {
	var last *directoryChange
	return c.readDirectories(c.other, fork, func(it fstree.Item) bool {
		if inode, changed := changedDirectory(it, fork); changed {
			last = &directoryChange{inode: inode}
			changes[it.ID] = last
		}
		if it.Kind == fstree.TypeDirIndex && last != nil && it.ID == last.inode.Number {
			last.addEntry(it, fork)
		}
		return true
	})
}

// addEntry records an entry in a rewritten leaf.
func (d *directoryChange) addEntry(it fstree.Item, fork uint64) {
	const transID, header = 17, 30 // in struct btrfs_dir_item
	const margin = 16              // covers the entries that were removed from the edge of a leaf
	if len(it.Data) >= header && binary.LittleEndian.Uint64(it.Data[transID:]) > fork {
		d.addedSize += 2 * uint64(len(it.Data)-header)
	}
	around := indexRange{it.Offset - min(it.Offset, margin), it.Offset + margin}
	if n := len(d.nearby); n > 0 && around.first <= d.nearby[n-1].last {
		d.nearby[n-1].last = around.last
	} else {
		d.nearby = append(d.nearby, around)
	}
}

// pathsIn returns the entries of a directory in own that the other tree lacks.
func (c *nameComparison) pathsIn(number uint64, change *directoryChange, wanted func(string) bool) ([]NamedPath, error) {
	own, err := c.own.tree.FileInode(number)
	if err != nil {
		return nil, err
	}
	// A directory that only one tree has is covered by the entry that leads to it.
	if !own.IsDir() || (!change.inOwn && !own.IsSame(change.inode)) {
		return nil, nil
	}
	removedSize := own.Size + change.addedSize - change.inode.Size
	// In a tree that is being written, the size and the entries can be of different moments.
	trustsSize := !change.inOwn && c.other.info.ReadOnly
	if trustsSize && removedSize == 0 {
		return nil, nil
	}
	dir, exists, err := c.own.pathOfDir(number)
	if err != nil || !exists || !wanted(dir) {
		return nil, err
	}

	var names []NamedPath
	var foundSize uint64
	for _, r := range change.nearby {
		if !trustsSize || foundSize == removedSize {
			break
		}
		more, err := c.namesIn(number, r)
		if err != nil {
			return nil, err
		}
		for _, name := range more {
			foundSize += entrySize(name.Path)
		}
		names = append(names, more...)
	}
	// A removal can drop whole leaves, which leaves no trace but the size.
	if !trustsSize || foundSize != removedSize {
		names, err = c.namesIn(number, indexRange{0, math.MaxUint64})
		if err != nil {
			return nil, err
		}
	}
	for i, name := range names {
		names[i].Path = path.Join(dir, name.Path)
	}
	return names, nil
}

// namesIn returns the entries in a range of a directory that own has and the other tree lacks.
func (c *nameComparison) namesIn(dir uint64, r indexRange) ([]NamedPath, error) {
	const fileType, directory = 29, 2 // offset in struct btrfs_dir_item, and BTRFS_FT_DIR
	first := fstree.Key{ID: dir, Kind: fstree.TypeDirIndex, Offset: r.first}
	last := fstree.Key{ID: dir, Kind: fstree.TypeDirIndex, Offset: r.last}
	var others []fstree.Item
	var data []byte // backs others
	err := c.read(c.other, 0, first, last, func(it fstree.Item) bool {
		data = append(data, it.Data...)
		others = append(others, fstree.Item{Key: it.Key, Data: data[len(data)-len(it.Data):]})
		return true
	})
	if err != nil {
		return nil, err
	}
	var names []NamedPath
	err = c.read(c.own, 0, first, last, func(it fstree.Item) bool {
		for len(others) > 0 && others[0].Offset < it.Offset {
			others = others[1:]
		}
		if len(others) == 0 || others[0].Offset != it.Offset || !bytes.Equal(others[0].Data, it.Data) {
			name, _ := fstree.DirEntryOf(it)
			names = append(names, NamedPath{name, len(it.Data) > fileType && it.Data[fileType] == directory})
		}
		return true
	})
	return names, err
}
