package btrfs

import (
	"errors"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Version identifies a state of a pool's .btrmesh directory. A listing that was
// read after a call to [Pool.Version] is current while later calls return an
// equal value.
//
// Every change belongs to a transaction, so a committed generation identifies
// the state of the whole file system. While a transaction is open, the kernel
// records the time of each inode update in the enclosing subvolume, and a change
// to the flags of a subvolume commits the transaction. A buffered write to an
// existing file counts only when the kernel writes it back.
type Version struct {
	mount      uint64
	generation uint64       // the open transaction, or else the last one
	committed  bool         // no transaction is open
	touched    sys.Timespec // last inode update around .btrmesh; zero if committed
}

// Committed reports whether no transaction was open. The version then covers the
// whole file system, not only .btrmesh.
func (v Version) Committed() bool { return v.committed }

// Version returns the current version of the pool. It never starts or commits a
// transaction, and repeated calls on an idle file system read no tree.
func (p *Pool) Version() (v Version, err error) {
	defer sys.WrapError("read version of pool", p.path, &err)
	// Before Linux 6.8, the kernel answers with an ID that a later mount can reuse.
	var st unix.Statx_t
	err = unix.Statx(int(p.dir.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_MNT_ID|unix.STATX_MNT_ID_UNIQUE, &st)
	runtime.KeepAlive(p)
	if err != nil {
		return Version{}, err
	}
	info, err := readFSInfo(p.dir)
	if err != nil {
		return Version{}, err
	}
	idle := Version{mount: st.Mnt_id, generation: info.generation, committed: true}
	if last := p.index.idle.Load(); last != nil && *last == idle {
		return idle, nil
	}
	committed, err := p.lastCommit()
	if err != nil {
		return Version{}, err
	}
	if committed == info.generation {
		p.index.idle.Store(&idle)
		return idle, nil
	}
	home, err := p.homeInfo()
	return Version{mount: st.Mnt_id, generation: info.generation, touched: home.ctime}, err
}

// lastCommit returns the newest transaction that accepts no more changes. Every
// commit allocates blocks and then updates the root item of the extent tree.
func (p *Pool) lastCommit() (uint64, error) {
	k := fstree.Key{ID: fstree.TreeExtents, Kind: fstree.TypeRootItem}
	for it, err := range fstree.Search(p.dir, fstree.TreeRoots, k, k) {
		var extents tree
		extents.readRootItem(it.Data)
		return extents.Generation, err
	}
	return 0, errors.New("the file system has no extent tree")
}

// homeInfo describes the subvolume that contains the entries of .btrmesh. It returns zero if there is no such directory.
func (p *Pool) homeInfo() (subvolInfo, error) {
	dir, err := sys.Subdir(p.dir, DirName)
	if isNoDirectory(err) {
		return subvolInfo{}, nil
	}
	if err != nil {
		return subvolInfo{}, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	var info subvolInfo
	err = sys.Ioctl(dir, sys.IocGetSubvolInfo, unsafe.Pointer(&info))
	return info, err
}
