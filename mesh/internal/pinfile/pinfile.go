// Package pinfile reads and writes the file that lists the pins of a pool.
package pinfile

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
)

// Pin protects one snapshot in a pool. A snapshot has at most one pin of each kind.
type Pin struct {
	Snapshot btrfs.UUID `json:"snapshot"` // local UUID of the subvolume
	control.Pin
}

// Read returns the pins of a pool that have not expired, in the order in which they were added.
func Read(pool *pools.Pool, now time.Time) ([]Pin, error) {
	content, err := pool.ReadMeta(receive.PinsFile)
	if err != nil || content == nil {
		return nil, err
	}
	var pins []Pin
	if err := json.Unmarshal(content, &pins); err != nil {
		return nil, fmt.Errorf("read %s: %w", path.Join(pool.Path, btrfs.DirName, receive.PinsFile), err)
	}
	return slices.DeleteFunc(pins, func(p Pin) bool { return !p.Until.IsZero() && now.After(p.Until) }), nil
}

// Write durably replaces the pins of a pool. Calls for one pool must not overlap.
func Write(pool *pools.Pool, pins []Pin) error {
	content, err := json.Marshal(pins)
	if err != nil {
		return err
	}
	return pool.WriteMeta(receive.PinsFile, content)
}
