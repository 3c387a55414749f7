package btrfs

import (
	"bytes"
	"context"
	"errors"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/btrfs/snapshot/inodes"
)

// OpenSource opens a read-only subvolume for reading by inode. Both arguments are local UUIDs. parent is any other
// read-only subvolume to compare it with, or zero. A parent that was deleted or modified counts as none.
// The caller must close the result.
func (p *Pool) OpenSource(ctx context.Context, snapshot, parent UUID) (_ inodes.Source, err error) {
	defer sys.WrapError("open snapshot", snapshot.String(), &err)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	root, info, err := p.OpenReadOnly(snapshot)
	if err != nil {
		return nil, err
	}
	old, oldInfo, err := p.openUnmodified(parent)
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return &inodeSource{now: fstree.Tree{Root: root, ID: info.ID}, nowInfo: info, old: old, oldInfo: oldInfo}, nil
}

// openUnmodified opens a subvolume that is as it was taken or received. It returns zero values for any other.
func (p *Pool) openUnmodified(uuid UUID) (fstree.Tree, Subvolume, error) {
	root, info, err := p.OpenReadOnly(uuid)
	if errors.Is(err, ErrNotSubvolume) || errors.Is(err, ErrNotReadOnly) {
		return fstree.Tree{}, Subvolume{}, nil
	}
	if err != nil {
		return fstree.Tree{}, Subvolume{}, err
	}
	isUnmodified, err := IsAsMade(root, info)
	if err != nil || !isUnmodified {
		return fstree.Tree{}, Subvolume{}, errors.Join(err, root.Close())
	}
	return fstree.Tree{Root: root, ID: info.ID}, info, nil
}

// inodeSource implements [inodes.Source] with the tree search and file handles.
type inodeSource struct {
	now, old         fstree.Tree // old is zero without a parent
	nowInfo, oldInfo Subvolume
}

func (s *inodeSource) hasParent() bool { return s.old.Root != nil }

func (s *inodeSource) UUIDs() (snapshot, parent [16]byte) { return s.nowInfo.UUID, s.oldInfo.UUID }

func (s *inodeSource) Close() error {
	if !s.hasParent() {
		return s.now.Root.Close()
	}
	return errors.Join(s.now.Root.Close(), s.old.Root.Close())
}

func (s *inodeSource) List(dir uint64) ([]inodes.Entry, error) {
	const fileType, directory = 29, 2 // offset in struct btrfs_dir_item, and BTRFS_FT_DIR
	var list []inodes.Entry
	for it, err := range s.now.Entries(dir) {
		if err != nil {
			return nil, err
		}
		name, number := fstree.DirEntryOf(it)
		if name == "" {
			return nil, fstree.ErrShortItem
		}
		if number == 0 {
			number = inodes.Stub
		}
		list = append(list, inodes.Entry{Name: name, Number: number, IsDir: it.Data[fileType] == directory})
	}
	return list, nil
}

// inlineFile is a file whose data came with its inode.
type inlineFile struct{ *bytes.Reader }

func (inlineFile) Close() error { return nil }
func (inlineFile) Fd() uintptr  { return inodes.NoDescriptor }

func (s *inodeSource) Open(file inodes.Inode) (inodes.File, error) {
	if file.Inline != nil {
		return inlineFile{bytes.NewReader(file.Inline)}, nil
	}
	// A read-only subvolume keeps its access times without O_NOATIME.
	opened, err := s.now.OpenHandle(fstree.Handle{Number: file.Number, Created: file.Generation}, unix.O_RDONLY)
	if err != nil {
		return nil, err
	}
	return opened, nil
}

func (s *inodeSource) Origin(file inodes.Inode, oldDir uint64, name string) (inodes.Origin, error) {
	if !s.hasParent() {
		return inodes.Origin{}, nil
	}
	namesake, err := s.old.Lookup(oldDir, name)
	if err != nil {
		return inodes.Origin{}, err
	}
	same, err := s.old.FindInode(file.Number)
	if err != nil {
		return inodes.Origin{}, err
	}
	if namesake == file.Number {
		return originOf(same), nil
	}
	if same.Exists() && same.Created == file.Generation {
		return s.movedOrigin(same)
	}
	replaced, err := s.old.FindInode(namesake)
	return originOf(replaced), err
}

func (s *inodeSource) movedOrigin(old fstree.FullInode) (inodes.Origin, error) {
	name, err := s.old.NameOf(old.Number)
	if err != nil {
		return inodes.Origin{}, err
	}
	origin := originOf(old)
	origin.Path, err = s.old.PathOf(name)
	return origin, err
}

func originOf(old fstree.FullInode) inodes.Origin {
	origin := inodes.Origin{Number: old.Number, Modified: inodes.Time(old.Times[1])}
	if old.IsRegular() {
		origin.Size = int64(old.Size)
	}
	return origin
}
