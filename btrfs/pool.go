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
)

// Pool is a directory on a mounted btrfs file system, held open: the top of the
// shares under it and of its .btrmesh directory. It is safe for concurrent use.
// The zero value is not valid.
type Pool struct {
	path  string
	dir   *os.File
	uuid  UUID
	label string
	index *Index
	// opened is the transaction that ran when the pool was opened, or ran last.
	opened uint64
	holds  sync.Mutex // taken for each change of who holds which snapshot, and the system calls of it

	lock    sync.Mutex
	locked  *os.File // see [Pool.Lock]; nil: it is not
	reserve reserve
}

// OpenMounted opens the file system that is mounted at path. Where none is, it
// fails with an [UnmountedError]: the directory is that of another file system,
// often the system's own, and what is written there is lost to sight as soon as
// the right disk is mounted over it.
func OpenMounted(path string) (*Pool, error) {
	if err := checkMountPoint(path); err != nil {
		return nil, fail("open pool", path, err)
	}
	return OpenPool(path)
}

// OpenPool opens the directory path, which may be the root of a mount or lie
// within one. Elsewhere than on btrfs it fails with ErrNotBtrfs and names the
// file system that is there.
func OpenPool(path string) (*Pool, error) {
	const op = "open pool"
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, fail(op, path, errnoOf(err))
	}
	uuid, label, err := identify(dir)
	var info fsInfo
	if err == nil {
		info, err = readFSInfo(dir)
	}
	if err != nil {
		_ = dir.Close()
		return nil, fail(op, path, err)
	}
	return &Pool{path: path, dir: dir, uuid: uuid, label: label, index: &Index{}, opened: info.generation}, nil
}

// Close releases the pool and its lock. Calls in progress may fail.
func (p *Pool) Close() error {
	p.lock.Lock()
	defer p.lock.Unlock()
	if p.locked != nil {
		_ = p.locked.Close() // nothing in it is needed
		p.locked = nil
	}
	return p.dir.Close()
}

// UUID returns the UUID that the file system has on its disks.
func (p *Pool) UUID() UUID { return p.uuid }

// ReadOnly reports whether nothing can be written: the pool was mounted so, or the
// kernel turned it so after an error.
func (p *Pool) ReadOnly() bool {
	var fs unix.Statfs_t
	err := unix.Fstatfs(int(p.dir.Fd()), &fs)
	runtime.KeepAlive(p)
	return err == nil && fs.Flags&unix.ST_RDONLY != 0
}

// Path returns the path the pool was opened by.
func (p *Pool) Path() string { return p.path }

// Sync commits the running transaction; see [Sync].
func (p *Pool) Sync() error { return Sync(p.dir) }

// AwaitFreed waits until the kernel has given back the space of the subvolumes that were
// deleted. It does so some time after a commit, and counts it as free with the next one.
func (p *Pool) AwaitFreed(ctx context.Context) error {
	for {
		left, err := 0, error(nil)
		for _, failed := range search(p.dir, treeRoots, key{orphanID, typeOrphanItem, 0}, key{orphanID, typeOrphanItem, math.MaxUint64}) {
			left, err = left+1, errors.Join(err, failed)
		}
		if err = errors.Join(err, p.Sync()); left == 0 || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(50 * time.Millisecond):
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
	flags, generation                    uint64 // generation: of the transaction that runs or ran last; 0: not told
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
	if err := ioctl(dir, iocGetLabel, unsafe.Pointer(&label)); err != nil {
		return UUID{}, "", fmt.Errorf("read label: %w", err)
	}
	uuid, err := uuidOnDisk(dir, info)
	return uuid, unix.ByteSliceToString(label[:]), err
}

// features is struct btrfs_ioctl_feature_flags.
type features struct{ compat, compatRO, incompat uint64 }

// incompatMetadataUUID says that somebody gave the file system a new fsid, and
// that its blocks keep the old one as the metadata UUID.
const incompatMetadataUUID = 1 << 10

// uuidOnDisk returns the fsid as it is on the disks. A disk that was pulled and
// comes back while its file system is still mounted somewhere is mounted under an
// fsid that the kernel makes up; the metadata UUID is then the one on the disk.
func uuidOnDisk(dir *os.File, info fsInfo) (UUID, error) {
	var has features
	if err := ioctl(dir, iocGetFeatures, unsafe.Pointer(&has)); err != nil {
		return UUID{}, fmt.Errorf("read features: %w", err)
	}
	if has.incompat&incompatMetadataUUID != 0 || info.metadataUUID.IsZero() {
		return info.fsid, nil
	}
	return info.metadataUUID, nil
}

// Flags that ask for more, BTRFS_FS_INFO_FLAG_*; an old kernel leaves it out.
const (
	fsInfoGeneration   = 1 << 1
	fsInfoMetadataUUID = 1 << 2
)

func readFSInfo(dir *os.File) (fsInfo, error) {
	info := fsInfo{flags: fsInfoGeneration | fsInfoMetadataUUID}
	if err := ioctl(dir, iocFSInfo, unsafe.Pointer(&info)); err != nil {
		return fsInfo{}, fmt.Errorf("read file system information: %w", err)
	}
	return info, nil
}

// checkBtrfs tells what dir is on when it is not btrfs.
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

// ForeignError says which file system is where a pool was expected. It is an
// ErrNotBtrfs.
type ForeignError struct{ Type string } // "ext4"

// Error implements error.
func (e *ForeignError) Error() string { return ErrNotBtrfs.Error() + " but on " + e.Type }

// Unwrap returns ErrNotBtrfs.
func (e *ForeignError) Unwrap() error { return ErrNotBtrfs }
