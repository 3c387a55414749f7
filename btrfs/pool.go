package btrfs

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Pool is an open directory on a mounted btrfs file system that contains shares and the .btrmesh
// directory. It is safe for concurrent use. The zero value is not valid.
type Pool struct {
	path  string
	dir   *os.File
	uuid  UUID
	fsid  UUID // under which it is mounted; see uuidOnDisk
	label string
	index *Index
	// opened is the latest transaction, running or committed, at the time the pool was opened.
	opened uint64
	holds  sync.Mutex // serializes changes to snapshot holds, including their system calls

	rockstorNames bool

	lock    sync.Mutex
	locked  *os.File // nil unless locked; see [Pool.Lock]
	reserve reserve
}

// OpenMounted opens the file system mounted at path. It returns an [UnmountedError] if path is not
// a mount point. Data written to such a path would go to another file system, often the system
// disk, and be hidden once the intended disk is mounted.
func OpenMounted(path string) (*Pool, error) {
	if err := checkMountPoint(path); err != nil {
		return nil, sys.Fail("open pool", path, err)
	}
	return OpenPool(path)
}

// OpenPool opens the directory path, which need not be a mount point. If it is not on btrfs, the
// error wraps ErrNotBtrfs and names the actual file system type.
func OpenPool(path string) (*Pool, error) {
	const op = "open pool"
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, sys.Fail(op, path, sys.ErrnoOf(err))
	}
	uuid, label, err := identify(dir)
	var info fsInfo
	if err == nil {
		info, err = readFSInfo(dir)
	}
	if err != nil {
		_ = dir.Close()
		return nil, sys.Fail(op, path, err)
	}
	return &Pool{path: path, dir: dir, uuid: uuid, fsid: info.fsid, label: label, index: &Index{}, opened: info.generation}, nil
}

// Close releases the pool and its lock. Calls in progress may fail.
func (p *Pool) Close() error {
	err := p.removeQueuedQgroups()
	p.lock.Lock()
	defer p.lock.Unlock()
	if p.locked != nil {
		_ = unix.Flock(int(p.locked.Fd()), unix.LOCK_UN) // a forked child shares the lock until it calls exec
		_ = p.locked.Close()                             // opened for reading
		p.locked = nil
	}
	return errors.Join(err, p.dir.Close())
}

// UUID returns the on-disk UUID of the file system.
func (p *Pool) UUID() UUID { return p.uuid }

// ReadOnly reports whether the pool was mounted read-only or forced read-only after an error.
func (p *Pool) ReadOnly() bool {
	var fs unix.Statfs_t
	err := unix.Fstatfs(int(p.dir.Fd()), &fs)
	runtime.KeepAlive(p)
	return err == nil && fs.Flags&unix.ST_RDONLY != 0
}

// sysfsDir returns the directory in which the kernel describes the mounted file system.
func (p *Pool) sysfsDir() string { return sysfsDirOf(p.fsid) }

func sysfsDirOf(fsid UUID) string { return "/sys/fs/btrfs/" + fsid.String() }

// Path returns the path the pool was opened by.
func (p *Pool) Path() string { return p.path }

// Root returns the pool's open directory. The caller must not close it.
func (p *Pool) Root() *os.File { return p.dir }

// BlockSize returns the unit of data extents, in bytes.
func (p *Pool) BlockSize() (uint64, error) {
	info, err := readFSInfo(p.dir)
	return uint64(info.sectorSize), err
}

// Sync commits the running transaction; see [Sync].
func (p *Pool) Sync() error { return Sync(p.dir) }

// AwaitFreed waits until the kernel has reclaimed the space of deleted subvolumes. Cleanup runs
// some time after a commit, and the space counts as free after the next commit.
func (p *Pool) AwaitFreed(ctx context.Context) error {
	const pollDelay = 50 * time.Millisecond
	first := fstree.Key{ID: fstree.OrphanID, Kind: fstree.TypeOrphanItem}
	last := fstree.Key{ID: fstree.OrphanID, Kind: fstree.TypeOrphanItem, Offset: math.MaxUint64}
	for {
		left, err := 0, error(nil)
		for _, failed := range fstree.Search(p.dir, fstree.TreeRoots, first, last) {
			left, err = left+1, errors.Join(err, failed)
		}
		if err = errors.Join(err, p.Sync()); left == 0 || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pollDelay):
		}
	}
}

// SyncFS writes out all dirty data and commits; see [SyncFS].
func (p *Pool) SyncFS() error { return SyncFS(p.dir) }

// FindUUID returns the ids of the subvolumes with that UUID; see [FindUUID].
func (p *Pool) FindUUID(u UUID) ([]uint64, error) { return FindUUID(p.dir, u) }

// fsInfo is struct btrfs_ioctl_fs_info_args.
type fsInfo struct {
	maxID, devices                       uint64
	fsid                                 UUID
	nodeSize, sectorSize, cloneAlignment uint32
	checksumType, checksumSize           uint16
	flags, generation                    uint64 // generation is the latest transaction, or 0 if unsupported
	metadataUUID                         UUID
	_                                    [944]byte
}

var _ = [1]struct{}{}[unsafe.Sizeof(fsInfo{})-1024]

// identify returns the UUID and the label of the file system dir is on.
func identify(dir *os.File) (UUID, string, error) {
	if err := checkBtrfs(dir); err != nil {
		return UUID{}, "", err
	}
	info, err := readFSInfo(dir)
	if err != nil {
		return UUID{}, "", err
	}
	var label [256]byte
	if err := sys.Ioctl(dir, sys.IocGetLabel, unsafe.Pointer(&label)); err != nil {
		return UUID{}, "", fmt.Errorf("read label: %w", err)
	}
	uuid, err := uuidOnDisk(dir, info)
	return uuid, unix.ByteSliceToString(label[:]), err
}

// features is struct btrfs_ioctl_feature_flags.
type features struct{ compat, compatRO, incompat uint64 }

// incompatMetadataUUID is set if the fsid was changed. Metadata blocks then keep the old fsid as
// the metadata UUID.
const incompatMetadataUUID = 1 << 10

// uuidOnDisk returns the fsid stored on disk. If a disk is reconnected while its old mount still
// exists, the kernel mounts it under a temporary fsid and reports the stored one as the metadata
// UUID.
func uuidOnDisk(dir *os.File, info fsInfo) (UUID, error) {
	var has features
	if err := sys.Ioctl(dir, sys.IocGetFeatures, unsafe.Pointer(&has)); err != nil {
		return UUID{}, fmt.Errorf("read features: %w", err)
	}
	if has.incompat&incompatMetadataUUID != 0 || info.metadataUUID.IsZero() {
		return info.fsid, nil
	}
	return info.metadataUUID, nil
}

// BTRFS_FS_INFO_FLAG_* values, which request optional fields. Old kernels ignore them.
const (
	fsInfoGeneration   = 1 << 1
	fsInfoMetadataUUID = 1 << 2
)

func readFSInfo(dir *os.File) (fsInfo, error) {
	info := fsInfo{flags: fsInfoGeneration | fsInfoMetadataUUID}
	if err := sys.Ioctl(dir, sys.IocFSInfo, unsafe.Pointer(&info)); err != nil {
		return fsInfo{}, fmt.Errorf("read file system information: %w", err)
	}
	return info, nil
}

// checkBtrfs returns a ForeignError if dir is not on btrfs.
func checkBtrfs(dir *os.File) error {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &fs); err != nil {
		return err
	}
	if fs.Type == unix.BTRFS_SUPER_MAGIC {
		return nil
	}
	on, err := mountUnder(dir)
	if err != nil {
		return err
	}
	return &ForeignError{Type: on.FSType}
}

// ForeignError reports the file system type found in place of btrfs. It wraps ErrNotBtrfs.
type ForeignError struct{ Type string } // Type is a name such as "ext4"

// Error implements error.
func (e *ForeignError) Error() string { return ErrNotBtrfs.Error() + " but on " + e.Type }

// Unwrap returns ErrNotBtrfs.
func (e *ForeignError) Unwrap() error { return ErrNotBtrfs }
