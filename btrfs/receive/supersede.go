package receive

import (
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// A repaired copy takes over the directory name of its damaged original, because other programs find a
// snapshot by the name that its time gives it. A listing from before the repair then has the wrong
// name for the original. The time of its commit tells the two copies apart.

// takeOverName exchanges the directory name of a repaired copy with that of the original.
func takeOverName(replica *os.File, repaired string, original Received) error {
	fd := int(replica.Fd())
	if err := unix.Renameat2(fd, repaired, fd, original.Dir, unix.RENAME_EXCHANGE); err != nil {
		return fmt.Errorf("exchange %s and %s: %w", repaired, original.Dir, err)
	}
	return nil
}

// isSameCopy reports whether r and other describe the same commit of the same snapshot.
func (r *Received) isSameCopy(other *Received) bool {
	return r.Snapshot == other.Snapshot && r.Received.Equal(other.Received)
}

// openCopy opens the directory of snap, which a repair may have renamed since snap was listed.
func openCopy(replica *os.File, snap Received) (*os.File, error) {
	dir, err := openDir(replica, snap.Dir)
	if err != nil || !holdsOtherData(dir, snap.UUID) {
		return dir, err
	}
	release(dir)
	all, err := readAll(replica)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(r Received) bool { return r.isSameCopy(&snap) })
	if i < 0 {
		return nil, unix.ENOENT
	}
	return openDir(replica, all[i].Dir)
}

// holdsOtherData reports whether the data in a snapshot directory can be read and is not the subvolume want.
func holdsOtherData(dir *os.File, want btrfs.UUID) bool {
	data, err := openData(dir)
	if err != nil {
		return false
	}
	defer release(data)
	have, err := btrfs.Info(data)
	return err == nil && have.UUID != want
}
