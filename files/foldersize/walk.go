package foldersize

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

const (
	batchSize = 256 // names that are read at once
	blockSize = 512 // the unit of Statx_t.Blocks
	rootInode = 256 // of every subvolume
)

// ErrNoFolder means that a path is missing, is no directory, or leads through a symbolic link or a mount point.
var ErrNoFolder = errors.New("no such folder")

// Measure walks a folder below share, given as a clean relative path. It enters nested subvolumes, but no mounts, symbolic
// links or snapshots of other tools. The share may change meanwhile.
func Measure(ctx context.Context, share *os.File, folder string, progress *Progress) (*Survey, error) {
	dir, err := openFolder(share, folder)
	if err != nil {
		return nil, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	w := walker{survey: new(Survey), progress: progress}
	if _, err := w.walk(ctx, dir, folder); err != nil {
		return nil, err
	}
	return w.survey, nil
}

// openFolder preserves the access time, because a new one would be a change for the next run to send.
func openFolder(parent *os.File, name string) (*os.File, error) {
	dir, err := btrfs.OpenBeneath(parent, name, unix.O_DIRECTORY|unix.O_NOATIME)
	switch errno, _ := errors.AsType[unix.Errno](err); errno {
	case unix.ENOENT, unix.ENOTDIR, unix.ELOOP, unix.EXDEV:
		return nil, ErrNoFolder
	default:
		return dir, err
	}
}

type walker struct {
	survey   *Survey
	progress *Progress
}

func (w walker) walk(ctx context.Context, dir *os.File, folder string) (*Listing, error) {
	listing := &Listing{Path: folder}
	err := eachEntry(ctx, dir, folder, func(e entry) error {
		if e.isDir {
			return w.addSubfolder(ctx, listing, dir, e.name, e.inode)
		}
		listing.add(e.Size)
		listing.Direct.add(e.Size)
		w.progress.bytes.Add(e.Bytes)
		w.progress.files.Add(e.Files)
		return nil
	})
	if err != nil {
		return nil, err
	}
	w.survey.offer(listing)
	return listing, nil
}

// entry is a name in a directory. Only a regular file has a size.
type entry struct {
	Size
	name  string
	inode uint64
	isDir bool
}

func eachEntry(ctx context.Context, dir *os.File, folder string, visit func(entry) error) error {
	if len(folder) >= unix.PathMax { // this bounds the open directories
		return fmt.Errorf("read %.200q: %w", folder, unix.ENAMETOOLONG)
	}
	for ctx.Err() == nil {
		names, err := dir.Readdirnames(batchSize)
		if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read %q: %w", folder, err)
		}
		for _, name := range names {
			e, err := examine(dir, name)
			if err != nil {
				return fmt.Errorf("examine %q: %w", path.Join(folder, name), err)
			}
			if err := visit(e); err != nil {
				return err
			}
		}
	}
	return context.Cause(ctx)
}

// examine returns only the name of a mount point, or of an entry that was just deleted.
func examine(dir *os.File, name string) (entry, error) {
	const flags = unix.AT_SYMLINK_NOFOLLOW | unix.AT_NO_AUTOMOUNT | unix.AT_STATX_DONT_SYNC
	var stat unix.Statx_t
	err := unix.Statx(int(dir.Fd()), name, flags, unix.STATX_BASIC_STATS, &stat)
	e := entry{name: name}
	switch {
	case errors.Is(err, unix.ENOENT):
	case err != nil && !isMountPoint(dir, name):
		return entry{}, err
	case err != nil, stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0:
	case stat.Mode&unix.S_IFMT == unix.S_IFDIR:
		e.isDir = true
		e.inode = stat.Ino
	case stat.Mode&unix.S_IFMT == unix.S_IFREG:
		e.Size = Size{Bytes: int64(min(stat.Size, stat.Blocks*blockSize)) / int64(max(stat.Nlink, 1)), Files: 1}
	}
	return e, nil //nolint:nilerr // a deleted entry and an unreadable mount do not count
}

// isMountPoint also recognises a mount that cannot be examined, such as the FUSE mount of a user.
func isMountPoint(dir *os.File, name string) bool {
	entry, err := btrfs.OpenBeneath(dir, name, unix.O_PATH)
	if err == nil {
		_ = entry.Close()
	}
	return errors.Is(err, unix.EXDEV)
}

func (w walker) addSubfolder(ctx context.Context, listing *Listing, parent *os.File, name string, inode uint64) error {
	dir, err := openFolder(parent, name)
	if errors.Is(err, ErrNoFolder) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read %q: %w", listing.Path, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if inode == rootInode && isSnapshot(parent, dir) {
		return nil
	}
	below, err := w.walk(ctx, dir, path.Join(listing.Path, name))
	if err != nil {
		return err
	}
	listing.addFolder(Folder{Size: below.Size, Name: name, HasSubfolders: len(below.Largest) > 0})
	return nil
}

// isSnapshot reports whether a subvolume is known to be a read-only snapshot in a writable one. Each would repeat the files
// of its original. The parts of a read-only share are not such snapshots.
func isSnapshot(parent, subvolume *os.File) bool {
	inner, err := btrfs.Info(subvolume)
	if err != nil || !inner.ReadOnly || inner.ParentUUID.IsZero() {
		return false
	}
	outer, err := btrfs.Info(parent)
	return err == nil && !outer.ReadOnly
}
