package btrfs

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Subvolume is the kernel's description of a subvolume. Unset numbers and times are zero.
type Subvolume struct {
	ID       uint64 // tree ID; never reused within a file system
	ParentID uint64 // of the subvolume that holds its directory entry; 0 for the top level

	UUID         UUID
	ParentUUID   UUID // of the subvolume it was snapshotted from
	ReceivedUUID UUID // of the snapshot it was received from

	Generation uint64 // transaction of the last committed change
	CTransID   uint64 // transaction of the last change to its contents
	OTransID   uint64 // transaction that created it
	STransID   uint64 // ctransid of the received snapshot at its source
	RTransID   uint64 // transaction in which STransID was set

	CTime, OTime, STime, RTime time.Time // of the transactions above; UTC

	ReadOnly bool
}

// Origin returns the UUID that identifies s in send streams: ReceivedUUID if set, otherwise UUID.
func (s Subvolume) Origin() UUID {
	if s.ReceivedUUID.IsZero() {
		return s.UUID
	}
	return s.ReceivedUUID
}

// subvolInfo is struct btrfs_ioctl_get_subvol_info_args.
type subvolInfo struct {
	treeID                                 uint64
	name                                   [256]byte
	parentID, dirID, generation, flags     uint64
	uuid, parentUUID, receivedUUID         UUID
	ctransid, otransid, stransid, rtransid uint64
	ctime, otime, stime, rtime             sys.Timespec
	_                                      [8]uint64
}

// volArgs is struct btrfs_ioctl_vol_args.
type volArgs struct {
	fd   int64
	name [4088]byte
}

// volArgsV2 is struct btrfs_ioctl_vol_args_v2.
type volArgsV2 struct {
	fd      int64
	transid uint64
	flags   uint64
	size    uint64 // of *inherit
	inherit *qgroupInherit
	_       [2]uint64
	name    [4040]byte
}

var (
	_ = [1]struct{}{}[unsafe.Sizeof(subvolInfo{})-504]
	_ = [1]struct{}{}[unsafe.Sizeof(volArgs{})-4096]
	_ = [1]struct{}{}[unsafe.Sizeof(volArgsV2{})-4096]
)

const (
	rootReadOnly = 1 << 0 // BTRFS_ROOT_SUBVOL_RDONLY, of root items and subvolInfo
	volReadOnly  = 1 << 1 // BTRFS_SUBVOL_RDONLY, of ioctl arguments
	volInherit   = 1 << 2 // BTRFS_SUBVOL_QGROUP_INHERIT
	volSpecByID  = 1 << 4 // BTRFS_SUBVOL_SPEC_BY_ID
)

// Info describes the subvolume whose top directory is dir. It fails with
// ErrNotSubvolume for any other directory, and needs no privilege.
func Info(dir *os.File) (Subvolume, error) {
	if err := CheckSubvolume(dir); err != nil {
		return Subvolume{}, sys.Fail("inspect subvolume", dir.Name(), err)
	}
	var info subvolInfo
	if err := sys.Ioctl(dir, sys.IocGetSubvolInfo, unsafe.Pointer(&info)); err != nil {
		return Subvolume{}, sys.FailIoctl("inspect subvolume", dir.Name(), err)
	}
	return info.subvolume(), nil
}

// Locate returns the subvolume that contains a file or directory, and the path within it. It follows symbolic links.
// The error is [ErrNotBtrfs] for a path on another kind of file system.
func Locate(path string) (subvolume UUID, inside string, err error) {
	defer sys.WrapError("locate", path, &err)
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		return UUID{}, "", err
	}
	dir, name := resolved, "."
	if info, err := os.Stat(resolved); err == nil && !info.IsDir() {
		dir, name = filepath.Split(resolved)
	}
	opened, err := os.Open(filepath.Clean(dir))
	if err != nil {
		return UUID{}, "", err
	}
	defer opened.Close() //nolint:errcheck // opened for reading
	if err := checkBtrfs(opened); err != nil {
		return UUID{}, "", err
	}
	var info subvolInfo
	if err := sys.Ioctl(opened, sys.IocGetSubvolInfo, unsafe.Pointer(&info)); err != nil {
		return UUID{}, "", err
	}
	at, err := fstree.LocationOf(opened)
	return info.uuid, filepath.Join(at.Path, name), err
}

func (i *subvolInfo) subvolume() Subvolume {
	return Subvolume{
		ID: i.treeID, ParentID: i.parentID,
		UUID: i.uuid, ParentUUID: i.parentUUID, ReceivedUUID: i.receivedUUID,
		Generation: i.generation,
		CTransID:   i.ctransid, OTransID: i.otransid, STransID: i.stransid, RTransID: i.rtransid,
		CTime: i.ctime.Time(), OTime: i.otime.Time(), STime: i.stime.Time(), RTime: i.rtime.Time(),
		ReadOnly: i.flags&rootReadOnly != 0,
	}
}

// CheckSubvolume verifies that dir is the root of a subvolume. The ioctls accept any directory and
// would describe the enclosing subvolume.
func CheckSubvolume(dir *os.File) error {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &fs); err != nil {
		return err
	}
	if fs.Type != unix.BTRFS_SUPER_MAGIC {
		return ErrNotBtrfs
	}
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil {
		return err
	}
	runtime.KeepAlive(dir)
	if st.Mode&unix.S_IFMT != unix.S_IFDIR || st.Ino != fstree.RootInode {
		return ErrNotSubvolume
	}
	return nil
}

// CreateSubvolume makes an empty writable subvolume called name in dir. It is
// durable after [Sync].
func CreateSubvolume(dir *os.File, name string) error {
	if err := sys.CheckName(name); err != nil {
		return sys.Fail("create subvolume", name, err)
	}
	var args volArgs
	copy(args.name[:], name)
	return sys.FailIoctl("create subvolume", dir.Name()+"/"+name, sys.Ioctl(dir, sys.IocSubvolCreate, unsafe.Pointer(&args)))
}

// CreateSnapshot makes a snapshot of the subvolume src called name in dir. The
// kernel writes out the data of src first and commits, so the snapshot is
// durable when CreateSnapshot returns. The snapshot joins the quota group of src
// if that can keep quotas consistent; see [Pool.QuotaConflict].
func CreateSnapshot(dir *os.File, name string, src *os.File, readOnly bool) error {
	return createSnapshot(dir, name, src, readOnly, func(qgroupID) bool { return true })
}

// CreateShareFrom is like [CreateSnapshot] for a writable snapshot that becomes a share of its own. It
// stays out of a quota group that stands for one other share.
func CreateShareFrom(dir *os.File, name string, src *os.File) error {
	return createSnapshot(dir, name, src, false, func(group qgroupID) bool { return !group.isForOneShare() })
}

func createSnapshot(dir *os.File, name string, src *os.File, readOnly bool, mayJoin func(qgroupID) bool) error {
	if err := sys.CheckName(name); err != nil {
		return sys.Fail("create snapshot", name, err)
	}
	args := volArgsV2{fd: int64(src.Fd())}
	if readOnly {
		args.flags = volReadOnly
	}
	inherit, err := inheritanceOf(src)
	if err != nil {
		return sys.Fail("create snapshot", dir.Name()+"/"+name, err)
	}
	if inherit != nil && mayJoin(inherit.group) {
		args.flags |= volInherit
		args.inherit, args.size = inherit, uint64(unsafe.Sizeof(*inherit))
	}
	copy(args.name[:], name)
	err = sys.Ioctl(dir, sys.IocSnapCreateV2, unsafe.Pointer(&args))
	runtime.KeepAlive(src)
	return sys.FailIoctl("create snapshot", dir.Name()+"/"+name, err)
}

// DeleteByID deletes subvolume id anywhere on the file system of fs. The space is reclaimed
// asynchronously. It returns ENOENT if the subvolume does not exist, EPERM if it is being sent, and
// ENOTEMPTY if it has nested subvolumes.
func DeleteByID(fs *os.File, id uint64) error {
	args := volArgsV2{flags: volSpecByID}
	binary.NativeEndian.PutUint64(args.name[:], id)
	return sys.FailIoctl("delete subvolume", fs.Name(), sys.Ioctl(fs, sys.IocSnapDestroyV2, unsafe.Pointer(&args)))
}

// SetReadOnly makes the subvolume dir read-only or writable, preserving its received UUID. It
// returns EPERM while the subvolume is being sent.
func SetReadOnly(dir *os.File, ro bool) error {
	const op = "set read-only flag"
	var flags uint64
	if err := sys.Ioctl(dir, sys.IocSubvolGetFlags, unsafe.Pointer(&flags)); err != nil {
		return sys.FailIoctl(op, dir.Name(), err)
	}
	flags &^= volReadOnly
	if ro {
		flags |= volReadOnly
	}
	return sys.FailIoctl(op, dir.Name(), sys.Ioctl(dir, sys.IocSubvolSetFlags, unsafe.Pointer(&flags)))
}

// receivedArgs is struct btrfs_ioctl_received_subvol_args.
type receivedArgs struct {
	uuid               UUID
	stransid, rtransid uint64
	stime, rtime       sys.Timespec
	flags              uint64
	_                  [16]uint64
}

var _ = [1]struct{}{}[unsafe.Sizeof(receivedArgs{})-200]

// SetReceived marks the writable subvolume dir as a copy of the source snapshot with the given
// UUID, ctransid and time. It returns the transaction that recorded the mark, or EROFS if dir is
// read-only. It commits metadata but does not flush dirty data.
func SetReceived(dir *os.File, uuid UUID, stransid uint64, stime time.Time) (rtransid uint64, err error) {
	args := receivedArgs{uuid: uuid, stransid: stransid}
	if !stime.IsZero() {
		args.stime = sys.Timespec{Sec: uint64(stime.Unix()), Nsec: uint32(stime.Nanosecond())}
	}
	if err := sys.Ioctl(dir, sys.IocSetReceived, unsafe.Pointer(&args)); err != nil {
		return 0, sys.FailIoctl("set received uuid", dir.Name(), err)
	}
	return args.rtransid, nil
}

// Sync commits the running transaction on the file system of fs and waits for it. Unlike [SyncFS],
// it does not flush dirty file data.
func Sync(fs *os.File) error {
	const op = "commit transaction"
	var transid uint64
	if err := sys.Ioctl(fs, sys.IocStartSync, unsafe.Pointer(&transid)); err != nil {
		return sys.FailIoctl(op, fs.Name(), err)
	}
	return sys.FailIoctl(op, fs.Name(), sys.Ioctl(fs, sys.IocWaitSync, unsafe.Pointer(&transid)))
}

// SyncFS writes out all dirty data of the file system fs is on, commits, and
// waits. It needs no privilege.
func SyncFS(fs *os.File) error {
	err := unix.Syncfs(int(fs.Fd()))
	runtime.KeepAlive(fs)
	return sys.Fail("sync file system", fs.Name(), err)
}
