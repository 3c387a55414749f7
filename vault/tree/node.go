package tree

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"path"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

// MaxBlobSize limits a tree blob, in bytes. It allows about 3,000,000 entries in one directory.
const MaxBlobSize = format.MaxBlobSize

// ErrInvalid marks a tree or node that no file system can have.
var ErrInvalid = errors.New("invalid tree")

func invalid(text string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(text, args...))
}

// Node is an entry of a stored directory.
type Node struct {
	Name     string // need not be UTF-8
	Mode     uint32 // type and permissions, as in stat(2)
	UID, GID uint32

	// Modified is also stored as the access time, so that reading a file does not change its node.
	Modified, Changed filetree.Time

	Inode      uint64
	Generation uint64 // of the inode; 0 if unknown
	FileSystem uint64 // st_dev, which only restic stores
	Links      uint64 // st_nlink; not stored for directories

	Device uint64           // st_rdev of a device
	Size   int64            // of a regular file
	Target string           // of a symbolic link
	Xattrs []filetree.Xattr // sorted by name
	Flags  btrfs.InodeFlags // of chattr(1)

	Content []format.ID       // of a regular file, including the blobs of zeros that cover its holes
	Sizes   []uint32          // the length of each blob of Content, or empty
	Holes   []filetree.Extent // ascending; each begins and ends at a blob boundary. See [Zeros.AppendHole].

	Subtree format.ID // of a directory
	IsStub  bool      // the directory is the placeholder of a nested subvolume
}

// NodeOf returns the node for an entry. The caller adds Links, Generation, Content and Subtree.
func NodeOf(e filetree.Entry) Node {
	return Node{
		Name: path.Base(e.Path), Mode: e.Mode, UID: e.UID, GID: e.GID, Modified: e.Modified, Changed: e.Stamp.Changed,
		Inode: e.Stamp.Inode, Device: uint64(e.Device), Size: e.Size, Target: e.Target, Xattrs: e.Xattrs, Flags: e.Flags,
	}
}

func (n *Node) fileType() uint32 { return n.Mode & syscall.S_IFMT }

// IsDir reports whether n is a directory.
func (n *Node) IsDir() bool { return n.fileType() == syscall.S_IFDIR }

// IsRegular reports whether n is a regular file.
func (n *Node) IsRegular() bool { return n.fileType() == syscall.S_IFREG }

func (n *Node) isLinked() bool { return n.Links > 1 && !n.IsDir() }

// Entry describes n at a path. It sets neither HardLink nor Holes.
//
// The inode number in the stamp is a hash that includes the content. The snapshots of a vault can come from
// several file systems, so their real inode numbers could be equal by chance.
func (n *Node) Entry(path string) filetree.Entry {
	return filetree.Entry{
		Metadata: n.metadata(), Path: path, Accessed: n.Modified, Linked: n.isLinked(), Xattrs: n.Xattrs, Flags: n.Flags,
		Stamp: filetree.Stamp{Inode: n.fingerprint(), Changed: n.Changed},
	}
}

func (n *Node) metadata() filetree.Metadata {
	return filetree.Metadata{
		Mode: n.Mode, UID: n.UID, GID: n.GID, Size: n.Size, Modified: n.Modified, Target: n.Target, Device: uint32(n.Device),
		XattrSum: filetree.SumXattrs(n.Xattrs),
	}
}

// fingerprint hashes the identity and the content of the inode.
func (n *Node) fingerprint() uint64 {
	text := make([]byte, 0, 128)
	for _, number := range [...]uint64{n.FileSystem, n.Inode, n.Generation} {
		text = binary.LittleEndian.AppendUint64(text, number)
	}
	text = append(text, n.Subtree[:]...)
	for _, id := range n.Content {
		text = append(text, id[:]...)
	}
	sum := sha256.Sum256(text)
	return binary.LittleEndian.Uint64(sum[:])
}

func checkName(name string) error {
	if name == "." || strings.Contains(name, "/") || !filetree.ValidPath(name) {
		return invalid("%.200q is not a file name", name)
	}
	return nil
}

// check validates everything that does not depend on other blobs.
func (n *Node) check() error {
	if err := checkName(n.Name); err != nil {
		return err
	}
	e := filetree.Entry{
		Mode: n.Mode, UID: n.UID, GID: n.GID, Size: n.Size, Modified: n.Modified, Target: n.Target,
		Path: n.Name, Xattrs: n.Xattrs,
	}
	if err := e.Check(); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	switch {
	case n.Changed.Nsec < 0, n.Changed.Nsec >= 1e9:
		return invalid("%q has an impossible time", n.Name)
	case n.Device > math.MaxUint32:
		return invalid("%q has an impossible device number", n.Name)
	case n.IsDir() == n.Subtree.IsZero(), n.IsStub && !n.IsDir():
		return invalid("%q: each directory, and nothing else, must have a subtree", n.Name)
	case len(n.Sizes) > 0 && len(n.Sizes) != len(n.Content):
		return invalid("%q has %d blobs, but %d sizes", n.Name, len(n.Content), len(n.Sizes))
	case len(n.Content) > 0 && !n.IsRegular(), n.Size > 0 && len(n.Content) == 0:
		return invalid("%q: its content disagrees with its type or size", n.Name)
	}
	for i := 1; i < len(n.Xattrs); i++ {
		if n.Xattrs[i-1].Name >= n.Xattrs[i].Name {
			return invalid("%q has repeated or unsorted extended attributes", n.Name)
		}
	}
	var end int64
	for _, hole := range n.Holes {
		if hole.Offset < end || hole.Length <= 0 || hole.Length > n.Size-hole.Offset {
			return invalid("%q has impossible holes", n.Name)
		}
		end = hole.Offset + hole.Length
	}
	return nil
}
