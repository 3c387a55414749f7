// Package inodes describes a read-only snapshot by inode, together with its differences from a parent snapshot.
// Pools implement [Source], and the writer of a vault consumes it.
package inodes

import (
	"context"
	"io"

	"btrmesh/btrfs/internal/fstree"
)

// Reserved inode numbers.
const (
	Root = 256 // the top directory
	Stub = 2   // every placeholder of a nested subvolume; it has no Inode
)

// Source is an open snapshot and, optionally, its parent. It resolves no paths, so it never follows a symbolic link.
// It changes no access time. An error caused by damage on the disk wraps EIO. One goroutine may call Open and UUIDs
// while another uses the rest.
type Source interface {
	// UUIDs identifies both subvolumes. parent is zero if there is no usable one.
	UUIDs() (snapshot, parent [16]byte)
	// Inode returns the attributes of a file.
	Inode(number uint64) (Inode, error)
	// List returns the entries of a directory, in any order.
	List(dir uint64) ([]Entry, error)
	// Open opens a regular file. Its cached pages could hide damage; package readahead drops them.
	Open(file Inode) (File, error)
	// Holes returns the ranges of a regular file that have no data, in ascending order. Adjacent ones are joined.
	Holes(ctx context.Context, file Inode) ([]Range, error)

	// Changed returns the inodes that may differ from the parent, and the directories above all their names. Every
	// other inode has the same number, names, attributes and content in both. Changed returns nil if it cannot tell.
	Changed(ctx context.Context) (map[uint64]bool, error)
	// Origin finds the earlier version of a file in the parent: the same inode, or else the entry name of the parent's
	// directory oldDir, which may be 0. It returns zero if there is neither.
	Origin(file Inode, oldDir uint64, name string) (Origin, error)
	// Differences returns the ranges of a regular file that may differ from the parent's regular file old, in ascending
	// order. Every other byte within the sizes of both is equal.
	Differences(ctx context.Context, file Inode, old uint64) ([]Range, error)

	io.Closer
}

// File is the data of a regular file.
type File interface {
	io.ReaderAt
	io.Closer
	// Fd returns the descriptor, or NoDescriptor for data in memory.
	Fd() uintptr
}

// NoDescriptor is an invalid file descriptor, as of a closed os.File.
const NoDescriptor = ^uintptr(0)

// Entry is a name in a directory.
type Entry struct {
	Name   string
	Number uint64
	IsDir  bool
}

// Inode holds the attributes of a file of any type.
type Inode struct {
	Number     uint64
	Generation uint64 // tells apart the files that have had one number
	Mode       uint32 // type and permissions, as in stat(2)
	UID, GID   uint32
	Links      uint64
	Size       int64  // of a regular file
	Device     uint64 // as in stat(2)
	Target     string // of a symbolic link
	Modified   Time
	Changed    Time
	Xattrs     []Xattr // sorted by name
	NoCOW      bool    // the file is marked for writes in place, as databases and disk images are

	Flags fstree.Flags // that a restore sets

	// Shortcuts for the Source that returned the inode. Either may be unset although it would apply.
	Inline  []byte // the whole content of a small regular file
	IsDense bool   // the file has no hole
}

// Time is a file timestamp.
type Time struct{ Sec, Nsec int64 }

// Xattr is an extended attribute.
type Xattr struct{ Name, Value string }

// Origin is a file of the parent snapshot.
type Origin struct {
	Number   uint64
	Size     int64 // of a regular file
	Modified Time
	Path     string // relative to the parent; set only if the file is not the entry that [Source.Origin] was given
}

// Range is the bytes of a file from Start up to End, which it excludes.
type Range struct{ Start, End int64 }

// Len returns the number of bytes.
func (r Range) Len() int64 { return r.End - r.Start }

// Append adds r to an ascending list. It omits an empty range and joins adjacent ones.
func Append(list []Range, r Range) []Range {
	if r.Len() <= 0 {
		return list
	}
	if last := len(list) - 1; last >= 0 && list[last].End == r.Start {
		list[last].End = r.End
		return list
	}
	return append(list, r)
}
