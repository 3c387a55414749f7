package btrfs

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/property"
	"btrmesh/btrfs/snapshot/inodes"
)

// Inode reads the items of an inode up to its first extent. For most small files, that one system call yields everything.
func (s *inodeSource) Inode(number uint64) (inodes.Inode, error) {
	const batch = 16 // items; the entries of a directory lie in the range too, and are not needed
	var file inodes.Inode
	lowest := fstree.Key{ID: number, Kind: fstree.TypeInodeItem}
	highest := fstree.Key{ID: number, Kind: fstree.TypeExtentData}
	for it, err := range fstree.SearchInBatches(s.now.Root, s.now.ID, 0, lowest, highest, batch) {
		if err != nil {
			return inodes.Inode{}, err
		}
		if it.Kind > fstree.TypeXattr && file.Mode&unix.S_IFMT == unix.S_IFDIR {
			break
		}
		if err := s.addItem(&file, it); err != nil {
			return inodes.Inode{}, err
		}
	}
	if file.Number == 0 {
		return inodes.Inode{}, fmt.Errorf("read inode %d of subvolume %d: %w", number, s.now.ID, unix.ENOENT)
	}
	slices.SortFunc(file.Xattrs, func(a, b inodes.Xattr) int { return strings.Compare(a.Name, b.Name) })
	return file, nil
}

// addItem adds what an item says to the description of its inode. The items must come in the order of their keys.
func (s *inodeSource) addItem(file *inodes.Inode, it fstree.Item) error {
	switch it.Kind {
	case fstree.TypeInodeItem:
		found := fstree.FullInodeOf(it)
		*file = describeInode(found)
		file.Flags = s.nowInfo.ownFlags(found.FileInode)
	case fstree.TypeXattr:
		xattrs, err := fstree.NamedItems(it.Data)
		if err != nil {
			return err
		}
		for _, x := range xattrs {
			if x.Name == property.SavedFlags {
				file.Flags |= fstree.ParseFlags(x.Value)
			}
			if !property.IsAboutFlags(x.Name) {
				file.Xattrs = append(file.Xattrs, inodes.Xattr{Name: x.Name, Value: x.Value})
			}
		}
	case fstree.TypeExtentData:
		return addFirstExtent(file, it)
	}
	return nil
}

func describeInode(found fstree.FullInode) inodes.Inode {
	const noCOW InodeFlags = 1 << 1 // BTRFS_INODE_NODATACOW
	file := inodes.Inode{
		Number: found.Number, Generation: found.Created, Mode: found.Mode, UID: found.UID, GID: found.GID, Links: uint64(found.Links),
		Modified: inodes.Time(found.Times[1]),
		Changed:  inodes.Time{Sec: found.Ctime.Unix(), Nsec: int64(found.Ctime.Nanosecond())},
		NoCOW:    found.Flags&noCOW != 0,
	}
	switch found.Format() {
	case unix.S_IFREG:
		file.Size = int64(found.Size)
	case unix.S_IFCHR, unix.S_IFBLK:
		file.Device = found.Device
	}
	return file
}

func addFirstExtent(file *inodes.Inode, it fstree.Item) error {
	e, ok := fstree.FileExtentOf(it)
	if !ok {
		return fstree.ErrShortItem
	}
	if file.Mode&unix.S_IFMT == unix.S_IFLNK {
		file.Target = unix.ByteSliceToString(it.Data[fstree.InlineHeader:])
		return nil
	}
	file.IsDense = e.Length >= uint64(file.Size) && !e.IsHole()
	if e.Kind == fstree.ExtentInline && !e.Compressed && e.Stored == uint64(file.Size) {
		file.Inline = bytes.Clone(it.Data[fstree.InlineHeader:])
	}
	return nil
}
