package btrfs

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// hasWriter reports whether a file in the subvolume is open or mapped for
// writing. The kernel refuses a read lease on such a file,
// whichever process has it open. The cost grows with the number of files.
func hasWriter(ctx context.Context, subvolume *os.File) (bool, error) {
	var root unix.Stat_t
	if err := unix.Fstat(int(subvolume.Fd()), &root); err != nil {
		return false, err
	}
	return hasWriterIn(ctx, subvolume, ".", root.Dev)
}

// hasWriterIn searches the directory name in parent, unless it is on another device.
func hasWriterIn(ctx context.Context, parent *os.File, name string, device uint64) (bool, error) {
	dir, err := openBeneath(parent, name, unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return false, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	var st unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &st); err != nil || st.Dev != device {
		return false, err
	}
	entries, err := dir.ReadDir(-1)
	if err != nil {
		return false, err
	}
	for _, entry := range entries {
		found := false
		switch {
		case ctx.Err() != nil:
			return false, context.Cause(ctx)
		case entry.IsDir():
			found, err = hasWriterIn(ctx, dir, entry.Name(), device)
		case entry.Type().IsRegular():
			if err = tryReadLease(dir, entry.Name()); errors.Is(err, unix.EAGAIN) {
				found, err = true, nil
			}
		}
		if found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// tryReadLease takes and drops a read lease. It needs CAP_LEASE for the files of other users.
func tryReadLease(dir *os.File, name string) error {
	file, err := openBeneath(dir, name, unix.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	if _, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_RDLCK); err != nil {
		return fmt.Errorf("take a lease, which requires CAP_LEASE: %w", err)
	}
	return nil
}
