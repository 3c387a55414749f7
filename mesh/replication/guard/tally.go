package guard

import (
	"encoding/json"
	"fmt"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/pools"
)

const tallyNote = "changes"

// tally is the result of reviewing a snapshot. It is stored after the pins that the review called for,
// so a snapshot that has one needs no further review.
type tally struct {
	Changes btrfs.Changes `json:"changes"` // since the previous snapshot
	Files   int64         `json:"files"`

	// Chain is the local UUID of the first in a series of snapshots that were each received on top of
	// the one before.
	Chain btrfs.UUID `json:"chain"`
	// Lost holds baseline.lost by the baseline's local UUID.
	Lost map[btrfs.UUID]int64 `json:"lost,omitempty"`
	// Folders lists the converted folders whose parts have had no copy to compare them with.
	Folders []convertedFolder `json:"folders,omitempty"`
}

// readTally returns nil if the snapshot has not been reviewed.
func readTally(pool *pools.Pool, replica receive.Replica, snap receive.Received) (*tally, error) {
	content, err := pool.ReadNote(replica, snap, tallyNote)
	if err != nil || content == nil {
		return nil, err
	}
	t := new(tally)
	if err := json.Unmarshal(content, t); err != nil {
		return nil, fmt.Errorf("read the change counts of %s: %w", snap.Dir, err)
	}
	return t, nil
}

func writeTally(pool *pools.Pool, replica receive.Replica, snap receive.Received, t tally) error {
	content, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return pool.WriteNote(replica, snap, tallyNote, content)
}

// Changes returns how a snapshot differs from the one received before it, or nil if that is unknown.
func Changes(pool *pools.Pool, replica receive.Replica, snap receive.Received) (*btrfs.Changes, error) {
	t, err := readTally(pool, replica, snap)
	if t == nil {
		return nil, err
	}
	return &t.Changes, nil
}
