package receive

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/property"
	"btrmesh/btrfs/sendstream"
)

func (a *applier) setXattr(c *sendstream.Command) error {
	path, name := string(c.Path), string(c.Name)
	entry, err := a.dirs.lookup(path)
	if err != nil {
		return err
	}
	a.dirs.invalidateTraits(path)
	if property.Canonical(name) == xattrCompression {
		return entry.setCompression(c.Data)
	}
	if name == property.SavedFlags && !a.hasNotedFlags {
		if err := btrfs.NoteSavedFlags(a.root); err != nil {
			return err
		}
		a.hasNotedFlags = true
	}
	return entry.setXattr(name, c.Data)
}

// setCompression sets the compression property, or saves it if the file cannot be compressed, as on
// a pool mounted with nodatacow or nodatasum. An entry never has both attributes.
func (s dirEntry) setCompression(value []byte) error {
	err := unix.Lsetxattr(s.proc(), property.SavedCompression, value, unix.XATTR_REPLACE)
	if !isNoXattr(err) {
		return err
	}
	err = s.setXattr(xattrCompression, value)
	if errors.Is(err, unix.EINVAL) && s.clearNoCOW() == nil {
		err = s.setXattr(xattrCompression, value)
	}
	if !errors.Is(err, unix.EINVAL) {
		return err
	}
	return errors.Join(s.removeXattrs(xattrCompression), s.setXattr(property.SavedCompression, value))
}

// removeXattr ignores a missing attribute, because the kernel sends the removal of a file
// capability after the chown that already cleared it.
func (a *applier) removeXattr(c *sendstream.Command) error {
	entry, err := a.dirs.lookup(string(c.Path))
	if err != nil {
		return err
	}
	a.dirs.invalidateTraits(string(c.Path))
	if property.Canonical(string(c.Name)) == xattrCompression {
		return entry.removeXattrs(xattrCompression, property.SavedCompression)
	}
	a.hasNotedFlags = a.hasNotedFlags && string(c.Name) != property.HasSavedFlags
	return entry.removeXattrs(string(c.Name))
}

func (a *applier) chmod(c *sendstream.Command) error {
	entry, err := a.dirs.lookup(string(c.Path))
	if err != nil {
		return err
	}
	a.dirs.invalidateTraits(string(c.Path))
	st, err := entry.stat()
	mode := uint32(c.Mode) & modeBits
	switch {
	case err != nil:
		return err
	case st.Mode&unix.S_IFMT == unix.S_IFLNK: // a valid stream never sets the mode of a symlink
		return ruleError(ruleSymlink, nil)
	case st.Mode&modeBits != mode:
		return entry.chmod(mode)
	}
	return nil
}

// modeBits masks the permission, setuid, setgid and sticky bits.
const modeBits = 0o7777

// chown changes the owner and restores the setuid and setgid bits, which the kernel clears.
// The stream includes a chmod only if the final mode at the source changed.
func (a *applier) chown(c *sendstream.Command) error {
	entry, err := a.dirs.lookup(string(c.Path))
	if err != nil {
		return err
	}
	st, err := entry.stat()
	if err != nil || uint64(st.Uid) == c.UID && uint64(st.Gid) == c.GID {
		return err
	}
	if err := entry.chown(int(c.UID), int(c.GID)); err != nil {
		return err
	}
	if st.Mode&(unix.S_ISUID|unix.S_ISGID) == 0 || st.Mode&unix.S_IFMT == unix.S_IFLNK {
		return nil
	}
	return entry.chmod(st.Mode & modeBits)
}

func (a *applier) utimes(c *sendstream.Command) error {
	times := &[2]unix.Timespec{timespec(c.ATime), timespec(c.MTime)}
	if a.dirs.deferTimes(string(c.Path), times) {
		return nil
	}
	entry, err := a.dirs.lookup(string(c.Path))
	if err != nil {
		return err
	}
	return entry.setTimes(times)
}

func timespec(t sendstream.Time) unix.Timespec { return unix.Timespec{Sec: t.Sec, Nsec: int64(t.Nsec)} }

// Extended attributes that a new entry inherits from its directory. The stream does not remove
// them, because it creates every inode in the subvolume root, regardless of where it was
// created at the source.
const (
	xattrACL         = "system.posix_acl_access"
	xattrDefaultACL  = "system.posix_acl_default"
	xattrCompression = property.Compression
)

// traits records the properties that new entries inherit from a directory.
type traits struct {
	acl, compression bool
	setgid           bool // entries inherit the directory's group
}

// inherited returns the extended attributes inherited by an entry that a command of type made
// creates.
func (t traits) inherited(made sendstream.Type) []string {
	var names []string
	if made == sendstream.CmdSymlink {
		return nil
	}
	if t.acl {
		names = append(names, xattrACL)
	}
	if t.acl && made == sendstream.CmdMkdir {
		names = append(names, xattrDefaultACL)
	}
	if t.compression && (made == sendstream.CmdMkdir || made == sendstream.CmdMkfile) {
		names = append(names, xattrCompression)
	}
	return names
}

// traits returns the directory's traits. They are cached until its attributes change.
func (d *openDirectory) traits() (traits, error) {
	if d.known != nil {
		return *d.known, nil
	}
	var st unix.Stat_t
	err := unix.Fstat(int(d.file.Fd()), &st)
	acl, aclErr := d.hasXattr(xattrDefaultACL)
	compression, compressionErr := d.hasXattr(xattrCompression)
	if err := errors.Join(err, aclErr, compressionErr); err != nil {
		return traits{}, fmt.Errorf("read attributes of directory %q: %w", d.file.Name(), err)
	}
	d.known = &traits{acl: acl, compression: compression, setgid: st.Mode&unix.S_ISGID != 0}
	return *d.known, nil
}

func (d *openDirectory) hasXattr(name string) (bool, error) {
	size, err := unix.Fgetxattr(int(d.file.Fd()), name, nil)
	if isNoXattr(err) {
		return false, nil
	}
	return size > 0, err
}

// isNoXattr reports whether err means that an extended attribute is missing or unsupported.
func isNoXattr(err error) bool {
	return errors.Is(err, unix.ENODATA) || errors.Is(err, unix.EOPNOTSUPP)
}
