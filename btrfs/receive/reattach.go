package receive

import (
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// reattach repairs a snapshot directory whose data is a placeholder. That happens
// when the pool's subvolume is replaced by a snapshot of itself, because nested
// subvolumes stay in the original. It removes the placeholder and, if an intact copy
// still exists in the file system, puts a snapshot of that copy in its place.
func reattach(dir *os.File) (repaired bool, err error) {
	name, isStub, err := findData(dir)
	if isAbsent(err) {
		return false, nil
	}
	if err != nil || !isStub {
		return false, err
	}
	sidecar, err := readSidecar(dir)
	if err != nil && !isAbsent(err) {
		return false, err
	}
	original, err := openIntactCopy(dir, sidecar.identity())
	if err != nil {
		return false, err
	}
	if original == nil {
		return false, discardEntry(dir, name, unix.AT_REMOVEDIR)
	}
	defer release(original)
	if err := discardEntry(dir, name, unix.AT_REMOVEDIR); err != nil {
		return false, err
	}
	err = btrfs.CreateSnapshot(dir, name, original, true)
	return err == nil, err
}

// openIntactCopy opens an unmodified received copy of a snapshot anywhere in the
// file system of fs. It returns nil if there is none.
func openIntactCopy(fs *os.File, want Identity) (*os.File, error) {
	ids, err := btrfs.FindReceived(fs, want.Snapshot)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		root, err := btrfs.OpenByID(fs, id)
		if isAbsent(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		var problem string
		have, err := btrfs.Info(root)
		if err == nil {
			// Count changes from the time of receipt: this may be a snapshot of a modified copy.
			have.OTransID = 0
			problem, err = problemIn(root, have, want)
		}
		if err == nil && problem == "" {
			return root, nil
		}
		release(root)
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}
