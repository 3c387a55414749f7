package receive

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
)

func (a *applier) rename(c *sendstream.Command) error {
	from, to := string(c.Path), string(c.To)
	if err := a.invalidate(from, to); err != nil {
		return err
	}
	source, err := a.dirs.lookupForChange(from)
	if err != nil {
		return err
	}
	target, err := a.dirs.lookupForChange(to)
	if err != nil {
		return err
	}
	return unix.Renameat(source.fd(), source.name, target.fd(), target.name)
}

func (a *applier) link(c *sendstream.Command) error {
	existing, err := a.dirs.lookup(string(c.Target))
	if err != nil {
		return err
	}
	s, err := a.dirs.lookupForChange(string(c.Path))
	if err != nil {
		return err
	}
	return unix.Linkat(existing.fd(), existing.name, s.fd(), s.name, 0)
}

// remove applies an unlink command, or an rmdir command if flags is AT_REMOVEDIR.
func (a *applier) remove(c *sendstream.Command, flags int) error {
	path := string(c.Path)
	if err := a.invalidate(path); err != nil {
		return err
	}
	s, err := a.dirs.lookupForChange(path)
	if err != nil {
		return err
	}
	return unix.Unlinkat(s.fd(), s.name, flags)
}

// invalidate releases cached files and directories before paths are renamed or removed.
func (a *applier) invalidate(paths ...string) error {
	a.releaseFile()
	a.sources.releaseFile()
	for _, path := range paths {
		if err := a.dirs.evict(path); err != nil {
			return err
		}
	}
	return nil
}

// removeStubs removes the placeholders for nested subvolumes from a copy of the parent. first
// is the parent's Applied.Stubs.
func (a *applier) removeStubs(first uint64) error {
	for path, err := range btrfs.DirsFrom(a.root, first) {
		if err == nil {
			err = a.dirs.trim()
		}
		if err == nil {
			err = a.remove(&sendstream.Command{Path: []byte(path)}, unix.AT_REMOVEDIR)
		}
		if err != nil {
			return fmt.Errorf("remove placeholders for nested subvolumes: %w", err)
		}
	}
	return nil
}

// Permissions of new entries until the stream's chmod arrives.
const (
	newFileMode = 0o600
	newDirMode  = 0o700
)

// makesEntry reports whether commands of type t make a new inode.
func makesEntry(t sendstream.Type) bool {
	return sendstream.CmdMkfile <= t && t <= sendstream.CmdSymlink
}

// make applies a command that creates an entry, or holds it until the next command if the name
// is temporary.
//
// The kernel sends each new inode under a temporary name in the root, unused in both the
// snapshot and its parent, and renames it next. Any other name is created immediately, so that
// conflicts such as an existing file are detected.
func (a *applier) make(c *sendstream.Command) error {
	if sendstream.IsTemporary(c.Path) {
		a.hold(c)
		return nil
	}
	return a.makeNow(c)
}

func (a *applier) makeNow(c *sendstream.Command) error {
	path := string(c.Path)
	s, err := a.dirs.lookupForChange(path)
	if err != nil {
		return err
	}
	return a.create(c, s, path)
}

// hold saves a copy of a create command until the next command arrives.
func (a *applier) hold(c *sendstream.Command) {
	path, target := append(a.held.Path[:0], c.Path...), append(a.held.Target[:0], c.Target...)
	a.held = *c
	a.held.Path, a.held.Target = path, target
}

// unhold clears the held command and keeps its buffers for reuse.
func (a *applier) unhold() { a.held.Type = 0 }

// renamesHeld reports whether c renames the held entry.
func (a *applier) renamesHeld(c *sendstream.Command) bool {
	return a.held.Type != 0 && c.Type == sendstream.CmdRename && bytes.Equal(c.Path, a.held.Path)
}

// makeHeld creates the held entry, if any, under its temporary name.
func (a *applier) makeHeld() error {
	if a.held.Type == 0 {
		return nil
	}
	defer a.unhold()
	return commandError(&a.held, a.makeNow(&a.held))
}

// makeNamed creates the held entry under its final name. If that name exists, it creates the
// entry under its temporary name and renames it.
func (a *applier) makeNamed(rename *sendstream.Command) error {
	made, err := a.makeAt(string(rename.To))
	if made {
		return err
	}
	if err != nil {
		return commandError(rename, err)
	}
	if err := a.makeHeld(); err != nil {
		return err
	}
	return commandError(rename, a.rename(rename))
}

// makeAt creates the held entry at path unless path exists. It reports whether it consumed the
// held command, in which case any error refers to that command.
func (a *applier) makeAt(path string) (bool, error) {
	s, err := a.dirs.lookupForChange(path)
	if err != nil {
		return false, err
	}
	err = a.create(&a.held, s, path)
	if errors.Is(err, unix.EEXIST) {
		return false, nil
	}
	made := a.held
	a.unhold()
	made.Path = []byte(path)
	return true, commandError(&made, err)
}

// create creates the entry for c at s, the resolved form of path. It resets any owner,
// permissions and attributes inherited from the directory.
func (a *applier) create(c *sendstream.Command, s dirEntry, path string) error {
	if err := a.makeEntry(c, s, path); err != nil {
		return err
	}
	t, err := s.dir.traits()
	if err == nil {
		err = s.removeXattrs(t.inherited(c.Type)...)
	}
	if err != nil || !t.acl && !t.setgid {
		return err
	}
	err = s.chown(os.Geteuid(), os.Getegid())
	switch {
	case err != nil, c.Type == sendstream.CmdSymlink:
		return err
	case c.Type == sendstream.CmdMkdir:
		return s.chmod(newDirMode)
	}
	return s.chmod(newFileMode)
}

func (a *applier) makeEntry(c *sendstream.Command, s dirEntry, path string) error {
	switch c.Type { //nolint:exhaustive // other commands create no entry
	case sendstream.CmdMkfile:
		return a.makeFile(s, path)
	case sendstream.CmdMkdir:
		if c.Ino == btrfs.StubInode {
			// A parent from another replica still has the placeholder. Mkdirat reports any other entry.
			_ = unix.Unlinkat(s.fd(), s.name, unix.AT_REMOVEDIR)
		}
		err := unix.Mkdirat(s.fd(), s.name, newDirMode)
		if err != nil || c.Ino != btrfs.StubInode || a.stubs != 0 {
			return err
		}
		st, err := s.stat()
		a.stubs = st.Ino
		return err
	case sendstream.CmdSymlink:
		return unix.Symlinkat(string(c.Target), s.fd(), s.name)
	case sendstream.CmdMkfifo:
		return unix.Mknodat(s.fd(), s.name, unix.S_IFIFO|newFileMode, 0)
	case sendstream.CmdMksock:
		return unix.Mknodat(s.fd(), s.name, unix.S_IFSOCK|newFileMode, 0)
	}
	return unix.Mknodat(s.fd(), s.name, uint32(c.Mode)&unix.S_IFMT|newFileMode, int(device(c.Rdev)))
}

// makeFile makes an empty file and leaves it open.
func (a *applier) makeFile(s dirEntry, path string) error {
	a.releaseFile()
	const flags = unix.O_CREAT | unix.O_EXCL | unix.O_RDWR | unix.O_NOFOLLOW | unix.O_CLOEXEC
	fd, err := unix.Openat(s.fd(), s.name, flags, newFileMode)
	if err == nil {
		a.target = openFile{File: os.NewFile(uintptr(fd), path), path: path}
	}
	return err
}

// device converts a device number from the new_encode_dev format of linux/kdev_t.h to that of
// mknod(2). The packed fields are the low 8 minor bits, 12 major bits and the high 12 minor
// bits.
func device(packed uint64) uint64 {
	major := packed & 0xfff00 >> 8
	minor := packed&0xff | packed>>12&0xfff00
	return unix.Mkdev(uint32(major), uint32(minor))
}
