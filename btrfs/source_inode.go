package btrfs

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/snapshot/inodes"
)

// Inode reads the items of an inode up to its first extent. For most small files, that one system call yields everything.
func (s *inodeSource) Inode(number uint64) (inodes.Inode, error) {
	const batch = 16 // items; the entries of a directory lie in the range too, and are not needed
	var file inodes.Inode
	for it, err := range searchInBatches(s.now.root, s.now.id, 0, key{number, typeInodeItem, 0}, key{number, typeExtentData, 0}, batch) {
		if err != nil {
			return inodes.Inode{}, err
		}
		if it.kind > typeXattr && file.Mode&unix.S_IFMT == unix.S_IFDIR {
			break
		}
		if err := addItem(&file, it); err != nil {
			return inodes.Inode{}, err
		}
	}
	if file.Number == 0 {
		return inodes.Inode{}, fmt.Errorf("read inode %d of subvolume %d: %w", number, s.now.id, unix.ENOENT)
	}
	slices.SortFunc(file.Xattrs, func(a, b inodes.Xattr) int { return strings.Compare(a.Name, b.Name) })
	return file, nil
}

// addItem adds what an item says to the description of its inode. The items must come in the order of their keys.
func addItem(file *inodes.Inode, it item) error {
	switch it.kind {
	case typeInodeItem:
		*file = describeInode(fullInodeOf(it))
	case typeXattr:
		xattrs, err := namedItems(it.data)
		if err != nil {
			return err
		}
		for _, x := range xattrs {
			file.Xattrs = append(file.Xattrs, inodes.Xattr{Name: x.name, Value: x.value})
		}
	case typeExtentData:
		return addFirstExtent(file, it)
	}
	return nil
}

func describeInode(found fullInode) inodes.Inode {
	const noCOW InodeFlags = 1 << 1 // BTRFS_INODE_NODATACOW
	file := inodes.Inode{
		Number: found.number, Generation: found.created, Mode: found.mode, UID: found.uid, GID: found.gid, Links: uint64(found.links),
		Modified: inodes.Time(found.times[1]),
		Changed:  inodes.Time{Sec: found.ctime.Unix(), Nsec: int64(found.ctime.Nanosecond())},
		NoCOW:    found.flags&noCOW != 0,
	}
	switch found.format() {
	case unix.S_IFREG:
		file.Size = int64(found.size)
	case unix.S_IFCHR, unix.S_IFBLK:
		file.Device = found.device
	}
	return file
}

func addFirstExtent(file *inodes.Inode, it item) error {
	e, ok := fileExtentOf(it)
	if !ok {
		return errShortItem
	}
	if file.Mode&unix.S_IFMT == unix.S_IFLNK {
		file.Target = unix.ByteSliceToString(it.data[inlineHeader:])
		return nil
	}
	file.IsDense = e.length >= uint64(file.Size) && !e.isHole()
	if e.kind == extentInline && !e.compressed && e.stored == uint64(file.Size) {
		file.Inline = bytes.Clone(it.data[inlineHeader:])
	}
	return nil
}
