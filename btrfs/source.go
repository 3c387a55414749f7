package btrfs

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/internal/inodes"
)

// OpenSource opens a read-only subvolume for reading by inode. Both arguments are local UUIDs. parent is any other
// read-only subvolume to compare it with, or zero. A parent that was deleted or modified counts as none.
// The caller must close the result.
func (p *Pool) OpenSource(ctx context.Context, snapshot, parent UUID) (_ inodes.Source, err error) {
	defer wrapError("open snapshot", snapshot.String(), &err)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	root, info, err := p.openReadOnly(snapshot)
	if err != nil {
		return nil, err
	}
	old, oldInfo, err := p.openUnmodified(parent)
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return &inodeSource{now: fileTree{root, info.ID}, nowInfo: info, old: old, oldInfo: oldInfo}, nil
}

// openUnmodified opens a subvolume that is as it was taken or received. It returns zero values for any other.
func (p *Pool) openUnmodified(uuid UUID) (fileTree, Subvolume, error) {
	root, info, err := p.openReadOnly(uuid)
	if errors.Is(err, ErrNotSubvolume) || errors.Is(err, ErrNotReadOnly) {
		return fileTree{}, Subvolume{}, nil
	}
	if err != nil {
		return fileTree{}, Subvolume{}, err
	}
	isUnmodified, err := IsAsMade(root, info)
	if err != nil || !isUnmodified {
		return fileTree{}, Subvolume{}, errors.Join(err, root.Close())
	}
	return fileTree{root, info.ID}, info, nil
}

// inodeSource implements [inodes.Source] with the tree search and file handles.
type inodeSource struct {
	now, old         fileTree // old is zero without a parent
	nowInfo, oldInfo Subvolume
}

func (s *inodeSource) hasParent() bool { return s.old.root != nil }

func (s *inodeSource) UUIDs() (snapshot, parent [16]byte) { return s.nowInfo.UUID, s.oldInfo.UUID }

func (s *inodeSource) Close() error {
	if !s.hasParent() {
		return s.now.root.Close()
	}
	return errors.Join(s.now.root.Close(), s.old.root.Close())
}

func (s *inodeSource) Inode(number uint64) (inodes.Inode, error) {
	const noCOW InodeFlags = 1 << 1 // BTRFS_INODE_NODATACOW
	found, err := s.now.needInode(number)
	if err != nil {
		return inodes.Inode{}, err
	}
	file := inodes.Inode{
		Number: number, Generation: found.created, Mode: found.mode, UID: found.uid, GID: found.gid, Links: uint64(found.links),
		Modified: inodes.Time(found.times[1]),
		Changed:  inodes.Time{Sec: found.ctime.Unix(), Nsec: int64(found.ctime.Nanosecond())},
		NoCOW:    found.flags&noCOW != 0,
	}
	switch found.format() {
	case unix.S_IFREG:
		file.Size = int64(found.size)
	case unix.S_IFCHR, unix.S_IFBLK:
		file.Device = found.device
	case unix.S_IFLNK:
		file.Target, err = s.now.linkTarget(number)
		if err != nil {
			return inodes.Inode{}, err
		}
	}
	file.Xattrs, err = s.xattrs(number)
	return file, err
}

func (s *inodeSource) xattrs(number uint64) ([]inodes.Xattr, error) {
	items, err := collectNamed(s.now.items(number, typeXattr))
	if err != nil {
		return nil, err
	}
	var list []inodes.Xattr
	for _, x := range items {
		list = append(list, inodes.Xattr{Name: x.name, Value: x.value})
	}
	slices.SortFunc(list, func(a, b inodes.Xattr) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

func (s *inodeSource) List(dir uint64) ([]inodes.Entry, error) {
	const fileType, directory = 29, 2 // offset in struct btrfs_dir_item, and BTRFS_FT_DIR
	var list []inodes.Entry
	for it, err := range s.now.entries(dir) {
		if err != nil {
			return nil, err
		}
		name, number := dirEntryOf(it)
		if name == "" {
			return nil, errShortItem
		}
		if number == 0 {
			number = inodes.Stub
		}
		list = append(list, inodes.Entry{Name: name, Number: number, IsDir: it.data[fileType] == directory})
	}
	return list, nil
}

func (s *inodeSource) Open(file inodes.Inode) (inodes.File, error) {
	// A read-only subvolume keeps its access times without O_NOATIME.
	opened, err := s.now.openHandle(handle{file.Number, file.Generation}, unix.O_RDONLY)
	if err != nil {
		return nil, err
	}
	_ = unix.Fadvise(int(opened.Fd()), 0, 0, unix.FADV_DONTNEED) // only advice
	return opened, nil
}

func (s *inodeSource) Origin(file inodes.Inode, oldDir uint64, name string) (inodes.Origin, error) {
	if !s.hasParent() {
		return inodes.Origin{}, nil
	}
	namesake, err := s.old.lookup(oldDir, name)
	if err != nil {
		return inodes.Origin{}, err
	}
	same, err := s.old.findInode(file.Number)
	if err != nil {
		return inodes.Origin{}, err
	}
	if namesake == file.Number {
		return originOf(same), nil
	}
	if same.exists() && same.created == file.Generation {
		return s.movedOrigin(same)
	}
	replaced, err := s.old.findInode(namesake)
	return originOf(replaced), err
}

func (s *inodeSource) movedOrigin(old fullInode) (inodes.Origin, error) {
	name, err := s.old.nameOf(old.number)
	if err != nil {
		return inodes.Origin{}, err
	}
	origin := originOf(old)
	origin.Path, err = s.old.pathOf(name)
	return origin, err
}

func originOf(old fullInode) inodes.Origin {
	origin := inodes.Origin{Number: old.number, Modified: inodes.Time(old.times[1])}
	if old.isRegular() {
		origin.Size = int64(old.size)
	}
	return origin
}
