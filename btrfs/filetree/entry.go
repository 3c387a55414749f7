// Package filetree reads files from snapshots and writes them to a directory or an archive.
//
// A [Tree] sends entries and their data to a [Sink]. A [Validator] checks that sequence and records
// its position, so that another copy of the snapshot can continue it. [Writer], [Archive] and
// [Content] are the final sinks. Nothing in this package follows a symbolic link.
//
// Paths are relative to the root of the tree, which is ".". They need not be UTF-8.
package filetree

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Limits of Linux, in bytes.
const (
	maxPath       = 4095
	maxName       = 255
	maxXattrValue = 64 << 10
)

const permissionBits = 0o7777

// ErrInvalid marks data that no snapshot can contain.
var ErrInvalid = errors.New("invalid file data")

// Time is a file timestamp.
type Time struct {
	Sec  int64 `cbor:"1,keyasint,omitzero"`
	Nsec int64 `cbor:"2,keyasint,omitzero"`
}

// UTC converts t.
func (t Time) UTC() time.Time { return time.Unix(t.Sec, t.Nsec).UTC() }

func (t Time) valid() bool { return t.Nsec >= 0 && t.Nsec < int64(time.Second) }

// Metadata holds the attributes that are equal in every copy of a snapshot.
type Metadata struct {
	Mode     uint32 `cbor:"1,keyasint,omitzero"` // type and permissions, as in stat(2)
	UID      uint32 `cbor:"2,keyasint,omitzero"`
	GID      uint32 `cbor:"3,keyasint,omitzero"`
	Size     int64  `cbor:"4,keyasint,omitzero"` // zero except for regular files
	Modified Time   `cbor:"5,keyasint,omitzero"`
	Target   string `cbor:"6,keyasint,omitzero"` // of a symbolic link
	Device   uint32 `cbor:"7,keyasint,omitzero"`
	XattrSum uint64 `cbor:"8,keyasint,omitzero"`
}

// IsDir reports whether m describes a directory.
func (m Metadata) IsDir() bool { return m.format() == unix.S_IFDIR }

// IsRegular reports whether m describes a regular file.
func (m Metadata) IsRegular() bool { return m.format() == unix.S_IFREG }

// IsSymlink reports whether m describes a symbolic link.
func (m Metadata) IsSymlink() bool { return m.format() == unix.S_IFLNK }

// Permissions returns the mode without the file type.
func (m Metadata) Permissions() uint32 { return m.Mode & permissionBits }

func (m Metadata) format() uint32 { return m.Mode &^ permissionBits }

// Stamp identifies the state of an inode. Within one pool, equal stamps imply equal content.
type Stamp struct {
	Inode   uint64 `cbor:"1,keyasint,omitzero"`
	Changed Time   `cbor:"2,keyasint,omitzero"`
}

// Xattr is an extended attribute. ACLs are stored as extended attributes.
type Xattr struct {
	Name  string `cbor:"1,keyasint"`
	Value []byte `cbor:"2,keyasint"`
}

// Entry describes a file of any type.
type Entry struct {
	Metadata `cbor:"1,keyasint"`
	Path     string `cbor:"2,keyasint"`
	Accessed Time   `cbor:"3,keyasint,omitzero"`
	Stamp    Stamp  `cbor:"4,keyasint,omitzero"`
	Linked   bool   `cbor:"5,keyasint,omitzero"` // the inode has several names

	Xattrs   []Xattr `cbor:"6,keyasint,omitempty"`
	HardLink string  `cbor:"7,keyasint,omitzero"` // in [Tree.Send], an earlier entry with the same inode

	// Holes lists large holes, for a sink that must know them in advance. Only [Tree.Send] sets it.
	Holes []Extent `cbor:"8,keyasint,omitempty"`

	// Flags are those of chattr(1). Only a Send is sure to set them.
	Flags btrfs.InodeFlags `cbor:"11,keyasint,omitzero"`
}

func (e Entry) hasData() bool { return e.IsRegular() && e.HardLink == "" }

// Check validates an entry from an untrusted source. The error wraps ErrInvalid.
func (e Entry) Check() error {
	switch e.format() {
	case unix.S_IFREG, unix.S_IFDIR, unix.S_IFLNK, unix.S_IFIFO, unix.S_IFSOCK, unix.S_IFCHR, unix.S_IFBLK:
	default:
		return invalid(e.Path, "unknown file type")
	}
	switch {
	case !ValidPath(e.Path):
		return invalid(e.Path, "malformed path")
	case e.Size < 0, e.Size > 0 && !e.IsRegular():
		return invalid(e.Path, "impossible size")
	case e.UID == math.MaxUint32, e.GID == math.MaxUint32: // chown reads this value as "unchanged"
		return invalid(e.Path, "impossible owner")
	case !e.Modified.valid(), !e.Accessed.valid():
		return invalid(e.Path, "impossible time")
	case e.IsSymlink() && !validText(e.Target, maxPath), !e.IsSymlink() && e.Target != "":
		return invalid(e.Path, "malformed link target")
	case e.IsDir() && (e.Linked || e.HardLink != ""):
		return invalid(e.Path, "hard link to a directory")
	case !validHoles(e.Holes, e.Size):
		return invalid(e.Path, "impossible holes")
	}
	for _, x := range e.Xattrs {
		if !validText(x.Name, maxName) || !strings.Contains(x.Name, ".") || len(x.Value) > maxXattrValue {
			return invalid(e.Path, "malformed extended attribute")
		}
	}
	return nil
}

func invalid(path, reason string) error {
	return fmt.Errorf("%w: %.200q: %s", ErrInvalid, path, reason)
}

func validText(s string, limit int) bool {
	return s != "" && len(s) <= limit && strings.IndexByte(s, 0) < 0
}

// ValidPath reports whether path is clean, relative and inside the tree.
func ValidPath(path string) bool {
	if path == "." {
		return true
	}
	for name := range strings.SplitSeq(path, "/") {
		if name == "." || name == ".." || !validText(name, maxName) {
			return false
		}
	}
	return len(path) <= maxPath
}

// Compare orders paths as a walk visits them: by name, with each directory directly before its
// contents. The empty string precedes every path.
func Compare(a, b string) int {
	switch {
	case a == b:
		return 0
	case a == "", a == "." && b != "":
		return -1
	case b == "", b == ".":
		return 1
	}
	for i := range min(len(a), len(b)) {
		switch {
		case a[i] == b[i]:
		case a[i] == '/':
			return -1
		case b[i] == '/':
			return 1
		default:
			return cmp.Compare(a[i], b[i])
		}
	}
	return cmp.Compare(len(a), len(b))
}

// Rel returns path relative to dir, and whether it is dir or lies below it. Both must be clean.
func Rel(dir, path string) (string, bool) {
	switch dir {
	case path:
		return ".", true
	case ".":
		return path, true
	}
	return strings.CutPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}
