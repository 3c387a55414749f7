package btrfs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/property"
	"btrmesh/btrfs/internal/sys"
)

// RestoreFlags turns the saved flags in a writable snapshot of a copy into real ones. Nothing else may use the snapshot, and
// it must be discarded after an error. The data of NoCOW files is copied, because they cannot share extents that have
// checksums. scratch is a directory on the same mount.
func RestoreFlags(ctx context.Context, snapshot, scratch *os.File) error {
	info, err := Info(snapshot)
	if err != nil {
		return err
	}
	tree := fstree.Tree{Root: snapshot, ID: info.ID}
	saved, err := tree.SavedFlags()
	if err != nil || saved == nil {
		return err
	}
	if err := unix.Fremovexattr(int(snapshot.Fd()), property.HasSavedFlags); err != nil {
		return fmt.Errorf("remove %s: %w", property.HasSavedFlags, err)
	}
	for _, number := range slices.Sorted(maps.Keys(saved)) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := restoreFlagsOf(ctx, tree, number, saved[number], scratch); err != nil {
			name, _ := tree.NameOf(number) // the top has none
			return tree.FailAt("restore the flags of", name.Dir, name.Name, err)
		}
	}
	return nil
}

func restoreFlagsOf(ctx context.Context, tree fstree.Tree, number uint64, flags InodeFlags, scratch *os.File) error {
	inode, err := tree.FindInode(number)
	if err != nil || (!inode.IsRegular() && !inode.IsDir()) {
		return err
	}
	needsCopy := inode.IsRegular() && inode.Size > 0 && flags&^inode.Flags&fstree.FlagNoCOW != 0
	access := unix.O_RDONLY
	if needsCopy {
		access = unix.O_RDWR
	}
	file, err := tree.OpenHandle(inode.Handle(), access)
	if errors.Is(err, unix.ENOENT) { // it was just deleted as damaged
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // the caller flushes the file system
	if needsCopy {
		if err := rewriteNoCOW(ctx, file, inode, scratch); err != nil {
			return err
		}
	}
	if err := unix.Fremovexattr(int(file.Fd()), property.SavedFlags); err != nil {
		return fmt.Errorf("remove %s: %w", property.SavedFlags, err)
	}
	return fstree.AddFlags(file, flags)
}

// rewriteNoCOW empties a file, sets the flag, and writes the data again. The inode stays, and with it the hard links.
func rewriteNoCOW(ctx context.Context, file *os.File, inode fstree.FullInode, scratch *os.File) error {
	fd := int(file.Fd())
	var capability [64]byte // a write removes it
	n, err := unix.Fgetxattr(fd, xattrCapability, capability[:])
	hasCapability := err == nil
	if !hasCapability && !errors.Is(err, unix.ENODATA) {
		return fmt.Errorf("read capabilities: %w", err)
	}
	data, err := cloneToTemporary(file, scratch)
	if err != nil {
		return err
	}
	defer data.Close() //nolint:errcheck // it has no name
	if err := file.Truncate(0); err != nil {
		return err
	}
	if err := fstree.AddFlags(file, fstree.FlagNoCOW); err != nil {
		return err
	}
	if err := copySparse(ctx, file, data, int64(inode.Size)); err != nil {
		return err
	}
	if hasCapability {
		if err := unix.Fsetxattr(fd, xattrCapability, capability[:n], 0); err != nil {
			return fmt.Errorf("set capabilities: %w", err)
		}
	}
	return os.NewSyscallError("utimensat", unix.UtimesNanoAt(unix.AT_FDCWD, fmt.Sprint("/proc/self/fd/", fd), inode.Times[:], 0))
}

// cloneToTemporary returns a file without a name in dir that shares the data of a file without FlagNoCOW.
func cloneToTemporary(file, dir *os.File) (*os.File, error) {
	fd, err := unix.Openat(int(dir.Fd()), ".", unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, sys.Fail("create a temporary file in", dir.Name(), err)
	}
	clone := os.NewFile(uintptr(fd), "temporary file")
	err = unix.IoctlFileClone(fd, int(file.Fd()))
	if errors.Is(err, unix.EINVAL) && fstree.SetDataFlags(clone, 0) == nil { // it had inherited the lack of checksums
		err = unix.IoctlFileClone(fd, int(file.Fd()))
	}
	if err != nil {
		return nil, errors.Join(os.NewSyscallError("clone", err), clone.Close())
	}
	return clone, nil
}

// copySparse copies the data of from into the empty file to, and keeps the holes.
func copySparse(ctx context.Context, to, from *os.File, size int64) error {
	const chunk = 1 << 20
	buffer := make([]byte, min(size, chunk))
	for at := int64(0); at < size; {
		start, err := from.Seek(at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			break
		}
		if err != nil {
			return err
		}
		end, err := from.Seek(start, unix.SEEK_HOLE)
		if err != nil {
			return err
		}
		for at = start; at < end; at = min(at+chunk, end) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if _, err := io.CopyBuffer(io.NewOffsetWriter(to, at), io.NewSectionReader(from, at, min(chunk, end-at)), buffer); err != nil {
				return err
			}
		}
	}
	return to.Truncate(size)
}
