package btrfs

import (
	"cmp"
	"context"
	"errors"
	"io"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/ignore"
)

// MaxListedFiles limits each list of FileRef.
const MaxListedFiles = 1 << 20

// FileLook has the attributes that a file keeps when it moves to another subvolume, even through a file server.
type FileLook struct {
	Size     int64
	Modified int64 // in Unix seconds
}

// FileRef is a regular file in some subvolume.
type FileRef struct {
	FileLook
	Inode uint64
}

func refOf(file fstree.FileInode) FileRef {
	return FileRef{FileLook{int64(file.Size), file.Mtime.Unix()}, file.Number}
}

// NewFilesRequest selects the files that a subvolume has gained. The subvolume may be writable.
type NewFilesRequest struct {
	In    UUID
	Since UUID // an earlier snapshot of it, or the one that it was received on; zero selects all files
	Looks map[FileLook]bool
	// Ignored is as in LossRequest. Only watched files are listed.
	Ignored []ignore.Filter
}

// NewFiles lists the new files that have one of some looks. It reads only the tree leaves written since.
func (p *Pool) NewFiles(ctx context.Context, r NewFilesRequest) (found []FileRef, err error) {
	defer sys.WrapError("list new files in", r.In.String(), &err)
	var since uint64
	if !r.Since.IsZero() {
		earlier, err := p.Subvolume(r.Since)
		if err != nil {
			return nil, err
		}
		since = max(earlier.OTransID, earlier.RTransID)
	}
	root, err := p.OpenUUID(r.In)
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	info, err := Info(root)
	if err == nil && !info.ReadOnly { // the tree lacks recent changes of inodes
		err = unix.Syncfs(int(root.Fd()))
	}
	if err != nil {
		return nil, err
	}
	watcher := lossCounter{request: LossRequest{Ignored: r.Ignored}}
	tree := newSampledTree(fstree.Tree{Root: root, ID: info.ID}, fstree.RootInode)
	for it, err := range fstree.SearchSince(root, fstree.OwnTree, since, fstree.Key{}, fstree.LastKey()) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		file := fstree.FileInodeOf(it)
		if !file.IsRegular() || file.Created < since || !r.Looks[refOf(file).FileLook] {
			continue
		}
		_, isWatched, err := watcher.watchedName(tree, file.Number)
		if err != nil {
			return nil, err
		}
		if isWatched && len(found) < MaxListedFiles {
			found = append(found, refOf(file))
		}
	}
	return found, nil
}

// ReadBlock returns up to size bytes of a file of a subvolume.
func (p *Pool) ReadBlock(subvolume UUID, file FileRef, offset int64, size int) (_ []byte, err error) {
	defer sys.WrapError("read a file in", subvolume.String(), &err)
	root, err := p.OpenUUID(subvolume)
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	info, err := Info(root)
	if err != nil {
		return nil, err
	}
	opened, err := fstree.Tree{Root: root, ID: info.ID}.OpenHandle(fstree.Handle{Number: file.Inode}, unix.O_RDONLY|unix.O_NOATIME|unix.O_NONBLOCK)
	if err != nil {
		return nil, err
	}
	defer opened.Close() //nolint:errcheck // opened for reading
	block := make([]byte, size)
	n, err := opened.ReadAt(block, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return block[:n], nil
}
