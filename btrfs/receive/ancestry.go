package receive

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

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

// oldReplacementName is the name that earlier releases used in detachCommitted.
const oldReplacementName = "btrmesh-replacement.tmp"

// PinsFile is the file in .btrmesh that lists pinned snapshots by their local UUIDs. A Target never
// changes a UUID that appears in it.
const PinsFile = "pins.json"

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

// detachCommitted atomically replaces the data in a snapshot directory with a snapshot of itself, if
// it is a plain subvolume, as earlier releases made for a full stream. It skips data that is modified,
// pinned or in use.
func (t *Target) detachCommitted(ctx context.Context, dir *os.File) (replaced bool, err error) {
	// The lock allows only one replacement at a time.
	replacementName := rockstor.PrivateName("replacement")
	if err := errors.Join(t.discard(dir, replacementName), t.discard(dir, oldReplacementName)); err != nil { // left by a crash
		return false, err
	}
	data, info, ok := openPlainData(dir)
	if !ok {
		return false, nil
	}
	defer release(data)
	if pins, err := t.pool.ReadMeta(PinsFile); err != nil || bytes.Contains(pins, []byte(info.UUID.String())) {
		return false, err
	}
	if record, err := t.pool.ReadRecord(info.UUID.String()); err != nil || record != nil { // it is named after the UUID
		return false, err
	}
	if ok, err := t.pool.Replaceable(ctx, info); err != nil || !ok {
		return false, err
	}
	if err := btrfs.CreateSnapshot(dir, replacementName, data, true); err != nil {
		return false, err
	}
	err = unix.Renameat2(int(dir.Fd()), replacementName, int(dir.Fd()), data.Name(), unix.RENAME_EXCHANGE)
	if err != nil {
		err = fmt.Errorf("replace the data of %s: %w", dir.Name(), err)
	}
	return err == nil, errors.Join(err, t.discard(dir, replacementName))
}

// openPlainData opens the data in a snapshot directory if it is intact and not a btrfs snapshot.
// Listings report why other data cannot be read.
func openPlainData(dir *os.File) (*os.File, btrfs.Subvolume, bool) {
	data, err := openData(dir)
	if err != nil {
		return nil, btrfs.Subvolume{}, false
	}
	info, err := btrfs.Info(data)
	if err != nil || !info.ParentUUID.IsZero() || readReceived(dir, ".").Problem != "" {
		release(data)
		return nil, btrfs.Subvolume{}, false
	}
	return data, info, true
}
