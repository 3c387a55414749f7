package inplace

import (
	"errors"
	"fmt"
	"maps"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/property"
)

// errCannotUnlock means that the process may not change LockFlags.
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
type xattrSet map[string]fstree.NamedItem

const xattrSELinux = "security.selinux"

func xattrs(t fstree.Tree, number uint64) (xattrSet, error) {
	list, err := fstree.CollectNamed(t.Items(number, fstree.TypeXattr))
	set := make(xattrSet, len(list))
	for _, attribute := range list {
		if !property.IsAboutFlags(attribute.Name) {
			set[property.Canonical(attribute.Name)] = attribute
		}
	}
	return set, err
}

// xattrsOfBoth returns the extended attributes that a live inode has and those that it should have.
func (t revertTrees) xattrsOfBoth(live, to uint64) (have, want xattrSet, err error) {
	have, err = xattrs(t.live, live)
	if err != nil {
		return nil, nil, err
	}
	want, err = xattrs(t.to, to)
	if err != nil {
		return nil, nil, err
	}
	if _, labelled := want[xattrSELinux]; !labelled { // the kernel assigns a label and refuses to remove it
		delete(have, xattrSELinux)
	}
	return have, want, nil
}

// wantedFlags returns the flags that a live inode should have.
func (t revertTrees) wantedFlags(live, to fstree.FullInode) fstree.Flags {
	canChange := to.IsDir() || to.IsRegular()
	switch {
	case !canChange, t.isToReceived() && t.toFlags == nil: // a copy without any may be from before 2.0.0
		return live.Flags & fstree.RestoredFlags
	case t.isToReceived():
		return t.toFlags[to.Number]
	}
	return to.OwnFlags() | t.toFlags[to.Number]
}

// sameAttributes compares everything but content, names and times.
func (t revertTrees) sameAttributes(live, to fstree.FullInode) (bool, error) {
	sameOwner := live.UID == to.UID && live.GID == to.GID
	if !sameOwner || live.Mode != to.Mode || live.Flags&fstree.RestoredFlags != t.wantedFlags(live, to) {
		return false, nil
	}
	have, want, err := t.xattrsOfBoth(live.Number, to.Number)
	return maps.EqualFunc(have, want, func(a, b fstree.NamedItem) bool { return a.Value == b.Value }), err
}

// restoreAttributes gives an unlocked live inode the owner, extended attributes, mode and times of the
// inode to.
func (t revertTrees) restoreAttributes(live fstree.Handle, to fstree.FullInode) error {
	file, err := t.live.OpenHandle(live, unix.O_PATH)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	// This link leads to the inode itself, even if that is a symbolic link.
	at := fmt.Sprintf("/proc/self/fd/%d", file.Fd())

	// The owner comes first, because changing it clears the setuid bit and the file capabilities.
	if err := unix.Fchownat(int(file.Fd()), "", int(to.UID), int(to.GID), unix.AT_EMPTY_PATH); err != nil {
		return fmt.Errorf("set owner: %w", err)
	}
	have, want, err := t.xattrsOfBoth(live.Number, to.Number)
	if err != nil {
		return err
	}
	if err := replaceXattrs(at, have, want); err != nil {
		return err
	}
	if to.Format() != unix.S_IFLNK {
		if err := unix.Chmod(at, to.Mode&^unix.S_IFMT); err != nil {
			return fmt.Errorf("set mode: %w", err)
		}
	}
	if err := unix.UtimesNanoAt(unix.AT_FDCWD, at, to.Times[:], 0); err != nil {
		return fmt.Errorf("set times: %w", err)
	}
	return nil
}

func replaceXattrs(at string, have, want xattrSet) error {
	for name, old := range have {
		if wanted, ok := want[name]; ok && wanted.Value == old.Value {
			continue
		}
		if name == xattrSELinux { // the kernel refuses to remove a label, so the loop below overwrites it
			continue
		}
		if err := unix.Removexattr(at, old.Name); err != nil {
			return fmt.Errorf("remove attribute %q: %w", old.Name, err)
		}
	}
	for name, wanted := range want {
		if old, ok := have[name]; ok && wanted.Value == old.Value {
			continue
		}
		err := unix.Setxattr(at, wanted.Name, []byte(wanted.Value), 0)
		if wanted.Name == property.Compression && errors.Is(err, unix.EINVAL) { // the inode has no checksums
			err = unix.Setxattr(at, property.SavedCompression, []byte(wanted.Value), 0)
		}
		if err != nil {
			return fmt.Errorf("set attribute %q: %w", wanted.Name, err)
		}
	}
	return nil
}
