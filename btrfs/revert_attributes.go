package btrfs

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/property"
)

// Inode flags as btrfs stores them.
const (
	flagNoChecksums InodeFlags = 1 << 0
	flagNoCOW       InodeFlags = 1 << 1
	flagNoCompress  InodeFlags = 1 << 3
	flagPrealloc    InodeFlags = 1 << 4
	flagSync        InodeFlags = 1 << 5
	flagImmutable   InodeFlags = 1 << 6
	flagAppend      InodeFlags = 1 << 7
	flagNoDump      InodeFlags = 1 << 8
	flagNoAtime     InodeFlags = 1 << 9
	flagDirSync     InodeFlags = 1 << 10
	flagCompress    InodeFlags = 1 << 11
	flagVerity      InodeFlags = 1 << 32

	lockFlags     = flagImmutable | flagAppend
	dataFlags     = flagNoCOW | flagDirSync                         // see setDataFlags
	accessFlags   = lockFlags | flagSync | flagNoDump | flagNoAtime // see setAccessFlags
	restoredFlags = dataFlags | accessFlags
)

// setDataFlags sets the dataFlags of a directory or an empty file, and switches checksums off or on with
// flagNoCOW. The kernel drops the compression property.
func setDataFlags(file *os.File, flags InodeFlags) error {
	const compress, noCompress, dirSync, noCOW = 0x4, 0x400, 0x10000, 0x800000 // FS_*_FL
	var bits uint32
	if err := ioctl(file, unix.FS_IOC_GETFLAGS, unsafe.Pointer(&bits)); err != nil {
		return fmt.Errorf("read flags: %w", err)
	}
	bits &^= compress | noCompress | dirSync | noCOW
	if flags&flagDirSync != 0 {
		bits |= dirSync
	}
	steps := []uint32{bits}
	if flags&flagNoCOW != 0 { // refused until the compression flags are gone
		steps = append(steps, bits|noCOW)
	}
	for _, step := range steps {
		if err := ioctl(file, unix.FS_IOC_SETFLAGS, unsafe.Pointer(&step)); err != nil {
			return fmt.Errorf("set flags: %w", err)
		}
	}
	return nil
}

// setAccessFlags sets the accessFlags of a file or directory. It uses FS_IOC_FSSETXATTR, because
// FS_IOC_SETFLAGS overwrites the compression property.
func (t fileTree) setAccessFlags(h handle, flags InodeFlags) error {
	const iocFSSetXattr = iocWrite | 28<<16 | 'X'<<8 | 32
	var fsxattr struct {
		xflags uint32
		_      [24]byte
	}
	xflags := map[InodeFlags]uint32{flagImmutable: 0x8, flagAppend: 0x10, flagSync: 0x20, flagNoAtime: 0x40, flagNoDump: 0x80}
	for flag, xflag := range xflags {
		if flags&flag != 0 {
			fsxattr.xflags |= xflag
		}
	}
	file, err := t.openHandle(h, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	return ioctl(file, iocFSSetXattr, unsafe.Pointer(&fsxattr))
}

// errCannotUnlock means that the process may not change lockFlags.
var errCannotUnlock = fmt.Errorf("an immutable or append-only file requires CAP_LINUX_IMMUTABLE: %w", unix.EPERM)

// checkCanUnlock returns errCannotUnlock if the process lacks the capability.
func checkCanUnlock() error {
	var sets [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]); err != nil {
		return fmt.Errorf("read capabilities: %w", err)
	}
	if sets[0].Effective&(1<<unix.CAP_LINUX_IMMUTABLE) == 0 {
		return errCannotUnlock
	}
	return nil
}

// xattrSet holds the extended attributes of an inode by their canonical names.
type xattrSet map[string]namedItem

const xattrSELinux = "security.selinux"

func (t fileTree) xattrs(number uint64) (xattrSet, error) {
	list, err := collectNamed(t.items(number, typeXattr))
	set := make(xattrSet, len(list))
	for _, attribute := range list {
		set[property.Canonical(attribute.name)] = attribute
	}
	return set, err
}

// xattrsOfBoth returns the extended attributes that a live inode has and those that it should have.
func (t revertTrees) xattrsOfBoth(live, to uint64) (have, want xattrSet, err error) {
	have, err = t.live.xattrs(live)
	if err != nil {
		return nil, nil, err
	}
	want, err = t.to.xattrs(to)
	if err != nil {
		return nil, nil, err
	}
	if _, labelled := want[xattrSELinux]; !labelled { // the kernel assigns a label and refuses to remove it
		delete(have, xattrSELinux)
	}
	return have, want, nil
}

// wantedFlags returns the flags that a live inode should have.
func (t revertTrees) wantedFlags(live, to fullInode) InodeFlags {
	canChange := to.isDir() || to.isRegular()
	isKnown := !t.isToReceived() // a send stream has no flags
	if !canChange || !isKnown {
		return live.flags & restoredFlags
	}
	return to.flags & restoredFlags
}

// sameAttributes compares everything but content, names and times.
func (t revertTrees) sameAttributes(live, to fullInode) (bool, error) {
	sameOwner := live.uid == to.uid && live.gid == to.gid
	if !sameOwner || live.mode != to.mode || live.flags&restoredFlags != t.wantedFlags(live, to) {
		return false, nil
	}
	have, want, err := t.xattrsOfBoth(live.number, to.number)
	return maps.EqualFunc(have, want, func(a, b namedItem) bool { return a.value == b.value }), err
}

// restoreAttributes gives an unlocked live inode the owner, extended attributes, mode and times of the
// inode to.
func (t revertTrees) restoreAttributes(live handle, to fullInode) error {
	file, err := t.live.openHandle(live, unix.O_PATH)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	// This link leads to the inode itself, even if that is a symbolic link.
	at := fmt.Sprintf("/proc/self/fd/%d", file.Fd())

	// The owner comes first, because changing it clears the setuid bit and the file capabilities.
	if err := unix.Fchownat(int(file.Fd()), "", int(to.uid), int(to.gid), unix.AT_EMPTY_PATH); err != nil {
		return fmt.Errorf("set owner: %w", err)
	}
	have, want, err := t.xattrsOfBoth(live.number, to.number)
	if err != nil {
		return err
	}
	if err := replaceXattrs(at, have, want); err != nil {
		return err
	}
	if to.format() != unix.S_IFLNK {
		if err := unix.Chmod(at, to.mode&^unix.S_IFMT); err != nil {
			return fmt.Errorf("set mode: %w", err)
		}
	}
	if err := unix.UtimesNanoAt(unix.AT_FDCWD, at, to.times[:], 0); err != nil {
		return fmt.Errorf("set times: %w", err)
	}
	return nil
}

func replaceXattrs(at string, have, want xattrSet) error {
	for name, old := range have {
		if wanted, ok := want[name]; ok && wanted.value == old.value {
			continue
		}
		if err := unix.Removexattr(at, old.name); err != nil {
			return fmt.Errorf("remove attribute %q: %w", old.name, err)
		}
	}
	for name, wanted := range want {
		if old, ok := have[name]; ok && wanted.value == old.value {
			continue
		}
		err := unix.Setxattr(at, wanted.name, []byte(wanted.value), 0)
		if wanted.name == property.Compression && errors.Is(err, unix.EINVAL) { // the inode has no checksums
			err = unix.Setxattr(at, property.SavedCompression, []byte(wanted.value), 0)
		}
		if err != nil {
			return fmt.Errorf("set attribute %q: %w", wanted.name, err)
		}
	}
	return nil
}
