package receive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/machine/rockstor"
)

// This file reads what earlier releases have left in a pool, apart from the records.

// PinsFile is the file in .btrmesh in which releases before 1.0.0 kept all pins of a pool. Releases up to 1.3.0 copied the
// pins of the records into it. A Target never changes a UUID that appears in it.
const PinsFile = "pins.json"

// ParsePinsFile returns the pins that only a PinsFile has, by the local UUID of their snapshot. content is nil if the pool
// at poolPath has no such file. The copies do not count, because their records may have changed.
func ParsePinsFile(poolPath string, content []byte) (map[btrfs.UUID][]model.Pin, error) {
	pins := map[btrfs.UUID][]model.Pin{}
	if content == nil {
		return pins, nil
	}
	var entries []struct {
		Snapshot btrfs.UUID `json:"snapshot"`
		Copy     bool       `json:"copy"`
		model.Pin
	}
	if err := json.Unmarshal(content, &entries); err != nil {
		return nil, fmt.Errorf("read %s: %w", path.Join(poolPath, btrfs.DirName, PinsFile), err)
	}
	for _, entry := range entries {
		if !entry.Copy {
			pins[entry.Snapshot] = append(pins[entry.Snapshot], entry.Pin)
		}
	}
	return pins, nil
}

// oldReplacementName is the name that earlier releases used in detachCommitted.
const oldReplacementName = "btrmesh-replacement.tmp"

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
