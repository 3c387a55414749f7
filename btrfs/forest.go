package btrfs

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path"
	"runtime"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// location identifies a directory by subvolume ID and path within that subvolume. The subvolume's
// root has the empty path.
type location struct {
	tree uint64
	path string
}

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
	last := key{lastFreeID, typeRootBackref, ^uint64(0)}
	for it, err := range searchSince(fs, treeRoots, since, key{id: treeTop, kind: typeRootItem}, last) {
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
	for id >= rootInode && f[id] == nil {
		if err := f.read(fs, id); err != nil {
			return err
		}
		id = f.at(id).ParentID
	}
	return nil
}

// read adds one subvolume, if it exists.
func (f forest) read(fs *os.File, id uint64) error {
	for it, err := range search(fs, treeRoots, key{id, typeRootItem, 0}, key{id, typeRootBackref, ^uint64(0)}) {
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
	for it, err := range search(fs, treeRoots, key{dir, typeDirItem, 0}, key{dir, typeDirItem, ^uint64(0)}) {
		if err != nil {
			return 0, err
		}
		if len(it.data) >= 8 {
			return binary.LittleEndian.Uint64(it.data), nil
		}
	}
	return treeTop, nil
}

// add records a subvolume's root item or back reference. It ignores other items.
func (f forest) add(it item) {
	if it.id != treeTop && (it.id < rootInode || it.id > lastFreeID) {
		return
	}
	switch it.kind {
	case typeRootItem:
		f.at(it.id).readRootItem(it.data)
	case typeRootBackref:
		f.at(it.id).readRootRef(it.offset, it.data)
	}
}

func (f forest) at(id uint64) *tree {
	t := f[id]
	if t == nil {
		t = &tree{Subvolume: Subvolume{ID: id}}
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
		*field = timespec{sec: le.Uint64(at), nsec: le.Uint32(at[8:])}.time()
	}
}

// readRootRef reads struct btrfs_root_ref: directory, sequence, length, name.
func (t *tree) readRootRef(parent uint64, b []byte) {
	const headerSize = 18
	if len(b) < headerSize {
		return
	}
	n := int(binary.LittleEndian.Uint16(b[16:]))
	if len(b) < headerSize+n || checkName(string(b[headerSize:headerSize+n])) != nil {
		return
	}
	t.ParentID, t.linked = parent, true
	t.dir, t.name = binary.LittleEndian.Uint64(b), string(b[headerSize:headerSize+n])
}

// dirPath returns the path of a directory within its subvolume, or "" for the root.
type dirPath func(inode) (string, error)

// inode is an inode number in a subvolume.
type inode struct{ tree, number uint64 }

// below returns the paths of the subvolumes under base, relative to base and keyed by ID. It omits
// base itself and concurrently deleted subvolumes. If some directories are unreadable, it returns
// the remaining paths together with one of the errors.
func (f forest) below(base location, find dirPath) (map[uint64]string, error) {
	return f.selectBelow(base, find, func(*tree) bool { return true })
}

// selectBelow is like below for the subvolumes that want accepts. Each directory
// costs a system call, so callers skip the subvolumes they do not need.
func (f forest) selectBelow(base location, find dirPath, want func(*tree) bool) (map[uint64]string, error) {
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
func (f forest) nameOf(base location, id uint64, find dirPath) (name string, elsewhere bool, err error) {
	for range len(f) {
		t := f[id]
		if t == nil || !t.linked {
			break
		}
		dir, err := find(inode{t.ParentID, t.dir})
		if err != nil {
			return "", false, err
		}
		name = path.Join(dir, t.name, name)
		if rel, ok := cutDir(name, base.path); ok && t.ParentID == base.tree {
			return rel, false, nil
		}
		if t.ParentID == treeTop {
			return name, true, nil
		}
		id = t.ParentID
	}
	return "", false, unix.ENOENT
}

// cutDir removes dir from the front of p, if p is below it.
func cutDir(p, dir string) (string, bool) {
	if dir == "" {
		return p, true
	}
	return strings.CutPrefix(p, dir+"/")
}

func memoizeDirPath(find dirPath) dirPath {
	type answer struct {
		path string
		err  error
	}
	known := make(map[inode]answer)
	return func(i inode) (string, error) {
		a, ok := known[i]
		if !ok {
			a.path, a.err = find(i)
			known[i] = a
		}
		return a.path, a.err
	}
}

// lookupArgs is struct btrfs_ioctl_ino_lookup_args.
type lookupArgs struct {
	tree, inode uint64
	name        [4080]byte
}

var _ = [1]struct{}{}[unsafe.Sizeof(lookupArgs{})-4096]

// lookupDir asks the kernel for the path of a directory. Tree 0 means the subvolume that contains
// fs; the result has its actual ID.
func lookupDir(fs *os.File, i inode) (location, error) {
	args := lookupArgs{tree: i.tree, inode: i.number}
	if err := ioctl(fs, iocInoLookup, unsafe.Pointer(&args)); err != nil {
		return location{}, failIoctl("look up directory", fs.Name(), err)
	}
	return location{args.tree, strings.TrimSuffix(unix.ByteSliceToString(args.name[:]), "/")}, nil
}

// findDir returns a dirPath that queries the kernel.
func findDir(fs *os.File) dirPath {
	return func(i inode) (string, error) {
		if i.number == rootInode {
			return "", nil
		}
		at, err := lookupDir(fs, i)
		return at.path, err
	}
}

// locationOf returns the current location of dir.
func locationOf(dir *os.File) (location, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		return location{}, fail("inspect", dir.Name(), err)
	}
	runtime.KeepAlive(dir)
	return lookupDir(dir, inode{0, st.Ino})
}
