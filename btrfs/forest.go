package btrfs

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// tree is a subvolume's entry in the root tree.
type tree struct {
	Subvolume
	linked bool   // has a directory entry; false for deleted subvolumes and the top level
	dir    uint64 // inode of the directory with that entry, in ParentID
	name   string
}

// forest holds the subvolumes of a file system by ID. It is not read atomically.
type forest map[uint64]*tree

// readForest reads the root items and back references of all subvolumes.
func readForest(ctx context.Context, fs *os.File) (forest, error) { return readForestSince(ctx, fs, 0) }

// readForestSince is like readForest, but may omit items that were last written before transaction since.
func readForestSince(ctx context.Context, fs *os.File, since uint64) (forest, error) {
	f := forest{}
	last := fstree.Key{ID: fstree.LastFreeID, Kind: fstree.TypeRootBackref, Offset: ^uint64(0)}
	for it, err := range fstree.SearchSince(fs, fstree.TreeRoots, since, fstree.Key{ID: fstree.TreeTop, Kind: fstree.TypeRootItem}, last) {
		if err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		f.add(it)
	}
	return f, nil
}

// readEnclosing reads one subvolume and those that enclose it, which is enough to name it.
func readEnclosing(fs *os.File, id uint64) (forest, error) {
	f := forest{}
	if err := f.readEnclosing(fs, id); err != nil {
		return nil, err
	}
	return f, nil
}

// readEnclosing adds one subvolume and those that enclose it, unless f has them.
func (f forest) readEnclosing(fs *os.File, id uint64) error {
	for id >= fstree.RootInode && f[id] == nil {
		if err := f.read(fs, id); err != nil {
			return err
		}
		id = f.at(id).ParentID
	}
	return nil
}

// read adds one subvolume, if it exists.
func (f forest) read(fs *os.File, id uint64) error {
	lowest := fstree.Key{ID: id, Kind: fstree.TypeRootItem}
	highest := fstree.Key{ID: id, Kind: fstree.TypeRootBackref, Offset: ^uint64(0)}
	for it, err := range fstree.Search(fs, fstree.TreeRoots, lowest, highest) {
		if err != nil {
			return err
		}
		f.add(it)
	}
	return nil
}

// defaultSubvolume returns the ID of the subvolume that a mount without options shows.
func defaultSubvolume(fs *os.File) (uint64, error) {
	const dir = 6 // BTRFS_ROOT_TREE_DIR_OBJECTID, whose only entry is "default"
	for it, err := range fstree.Items(fs, fstree.TreeRoots, dir, fstree.TypeDirItem) {
		if err != nil {
			return 0, err
		}
		if len(it.Data) >= 8 {
			return binary.LittleEndian.Uint64(it.Data), nil
		}
	}
	return fstree.TreeTop, nil
}

// add records a subvolume's root item or back reference. It ignores other items.
func (f forest) add(it fstree.Item) {
	if it.ID != fstree.TreeTop && (it.ID < fstree.RootInode || it.ID > fstree.LastFreeID) {
		return
	}
	switch it.Kind {
	case fstree.TypeRootItem:
		f.at(it.ID).readRootItem(it.Data)
	case fstree.TypeRootBackref:
		f.at(it.ID).readRootRef(it.Offset, it.Data)
	}
}

func (f forest) at(id uint64) *tree {
	t := f[id]
	if t == nil {
		t = &tree{ID: id}
		f[id] = t
	}
	return t
}

// readRootItem decodes struct btrfs_root_item, which is packed and little-endian. Items written
// before Linux 3.6 either end at the level field or have stale fields after it. In the latter case,
// the item's two generation fields differ.
func (t *tree) readRootItem(b []byte) {
	const oldSize, size = 239, 439
	if len(b) < oldSize {
		return
	}
	le := binary.LittleEndian
	t.Generation = le.Uint64(b[160:])
	t.ReadOnly = le.Uint64(b[208:])&rootReadOnly != 0
	if len(b) < size || le.Uint64(b[239:]) != t.Generation {
		return
	}
	t.UUID, t.ParentUUID, t.ReceivedUUID = UUID(b[247:263]), UUID(b[263:279]), UUID(b[279:295])
	t.CTransID, t.OTransID = le.Uint64(b[295:]), le.Uint64(b[303:])
	t.STransID, t.RTransID = le.Uint64(b[311:]), le.Uint64(b[319:])
	for i, field := range []*time.Time{&t.CTime, &t.OTime, &t.STime, &t.RTime} {
		at := b[327+12*i:]
		*field = sys.Timespec{Sec: le.Uint64(at), Nsec: le.Uint32(at[8:])}.Time()
	}
}

// readRootRef reads the directory entry of t in the subvolume parent.
func (t *tree) readRootRef(parent uint64, b []byte) {
	entry, ok := fstree.RootRefOf(b)
	if !ok {
		return
	}
	t.ParentID, t.linked = parent, true
	t.dir, t.name = entry.Dir, entry.Name
}

// below returns the paths of the subvolumes under base, relative to base and keyed by ID. It omits
// base itself and concurrently deleted subvolumes. If some directories are unreadable, it returns
// the remaining paths together with one of the errors.
func (f forest) below(base fstree.Location, find fstree.DirPath) (map[uint64]string, error) {
	return f.selectBelow(base, find, func(*tree) bool { return true })
}

// selectBelow is like below for the subvolumes that want accepts. Each directory
// costs a system call, so callers skip the subvolumes they do not need.
func (f forest) selectBelow(base fstree.Location, find fstree.DirPath, want func(*tree) bool) (map[uint64]string, error) {
	find = memoizeDirPath(find)
	paths := make(map[uint64]string)
	var failed error
	for id, t := range f {
		if !want(t) {
			continue
		}
		name, elsewhere, err := f.nameOf(base, id, find)
		switch {
		case err == nil && !elsewhere:
			paths[id] = name
		case err != nil && !errors.Is(err, unix.ENOENT):
			failed = err
		}
	}
	return paths, failed
}

// nameOf returns the path of a subvolume relative to base or, if it is elsewhere, to the top level.
// It returns ENOENT for an unreachable subvolume. The walk is bounded because a corrupt file system
// could contain a cycle.
func (f forest) nameOf(base fstree.Location, id uint64, find fstree.DirPath) (name string, elsewhere bool, err error) {
	for range len(f) {
		t := f[id]
		if t == nil || !t.linked {
			break
		}
		dir, err := find(fstree.InodeID{Tree: t.ParentID, Number: t.dir})
		if err != nil {
			return "", false, err
		}
		name = path.Join(dir, t.name, name)
		if rel, ok := sys.CutDir(name, base.Path); ok && t.ParentID == base.Tree {
			return rel, false, nil
		}
		if t.ParentID == fstree.TreeTop {
			return name, true, nil
		}
		id = t.ParentID
	}
	return "", false, unix.ENOENT
}

func memoizeDirPath(find fstree.DirPath) fstree.DirPath {
	type answer struct {
		path string
		err  error
	}
	known := make(map[fstree.InodeID]answer)
	return func(i fstree.InodeID) (string, error) {
		a, ok := known[i]
		if !ok {
			a.path, a.err = find(i)
			known[i] = a
		}
		return a.path, a.err
	}
}

var _ = [1]struct{}{}[unsafe.Sizeof(fstree.LookupArgs{})-4096]
