package retention

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/env"
	"btrmesh/mesh/pools"
)

// pinsFile is the file in .btrmesh that lists the pins of a pool.
const pinsFile = "pins.json"

// Pin protects one snapshot in a pool. A snapshot has at most one pin of each kind.
type Pin struct {
	Snapshot btrfs.UUID `json:"snapshot"` // local UUID of the subvolume
	control.Pin
}

// ReadPins returns the pins of a pool that have not expired.
func ReadPins(pool *pools.Pool, now time.Time) ([]Pin, error) {
	content, err := pool.ReadMeta(pinsFile)
	if err != nil || content == nil {
		return nil, err
	}
	var pins []Pin
	if err := json.Unmarshal(content, &pins); err != nil {
		return nil, fmt.Errorf("read %s: %w", path.Join(pool.Path, btrfs.DirName, pinsFile), err)
	}
	return slices.DeleteFunc(pins, func(p Pin) bool { return !p.Until.IsZero() && now.After(p.Until) }), nil
}

// UpdatePins replaces the pins of a pool with the result of change. Updates of one pool take turns.
func UpdatePins(e *env.Env, pool *pools.Pool, change func([]Pin) []Pin) error {
	done, _ := e.InUse.Reserve(pool.UUID) // nothing acquires a pool
	defer done()
	before, err := ReadPins(pool, e.Now())
	if err != nil {
		return err
	}
	after := change(slices.Clone(before))
	if slices.Equal(before, after) {
		return nil
	}
	content, err := json.Marshal(after)
	if err != nil {
		return err
	}
	return pool.WriteMeta(pinsFile, content)
}

// AddPin pins a snapshot, replacing a pin of the same kind. It fails if the snapshot is gone.
func AddPin(e *env.Env, pool *pools.Pool, pin Pin) error {
	defer e.InUse.Acquire(pin.Snapshot)()
	if _, err := pool.Subvolume(pin.Snapshot); err != nil {
		return fmt.Errorf("pin snapshot: %w", err)
	}
	return UpdatePins(e, pool, func(pins []Pin) []Pin {
		return append(slices.DeleteFunc(pins, func(p Pin) bool { return p.Snapshot == pin.Snapshot && p.Kind == pin.Kind }), pin)
	})
}
