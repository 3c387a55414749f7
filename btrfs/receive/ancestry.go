package receive

import (
	"crypto/rand"
	"errors"
	"os"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/rockstor"
)

// Rockstor imports every subvolume that is not a snapshot as a share, and mounts it outside the
// protection of .btrmesh. It lists a share's descendants by their base name, and deletes the first
// snapshot in the pool whose path ends in that name: for "data", possibly a user's "appdata".
//
// Every replica therefore descends from a subvolume that has been deleted, which hides it from both lists.

// temporaryName returns a name for a subvolume that exists only during one operation.
func temporaryName(purpose string) string { return rockstor.PrivateName(purpose + "-" + rand.Text()) }

// detach replaces the subvolume seedName in dir with a writable snapshot called name.
func (t *Target) detach(dir *os.File, seedName, name string) (*os.File, error) {
	seed, err := openDir(dir, seedName)
	if err != nil {
		return nil, err
	}
	err = btrfs.CreateSnapshot(dir, name, seed, false)
	release(seed)
	if err := errors.Join(err, t.discard(dir, seedName)); err != nil {
		return nil, err
	}
	return openDir(dir, name)
}
