package retention

import (
	"fmt"
	"slices"

	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/pinfile"
	"btrmesh/mesh/pools"
)

// Pin protects one snapshot in a pool.
type Pin = pinfile.Pin

// UpdatePins replaces the pins of a pool with the result of change. Updates of one pool take turns.
func UpdatePins(e *catalog.Catalog, pool *pools.Pool, change func([]Pin) []Pin) error {
	done, _ := e.InUse.Reserve(pool.UUID) // nothing acquires a pool
	defer done()
	before, err := pinfile.Read(pool, e.Now())
	if err != nil {
		return err
	}
	after := change(slices.Clone(before))
	if slices.Equal(before, after) {
		return nil
	}
	return pinfile.Write(pool, after)
}

// AddPin pins a snapshot, replacing a pin of the same kind. It fails if the snapshot is gone.
func AddPin(e *catalog.Catalog, pool *pools.Pool, pin Pin) error {
	defer e.InUse.Acquire(pin.Snapshot)()
	if _, err := pool.Subvolume(pin.Snapshot); err != nil {
		return fmt.Errorf("pin snapshot: %w", err)
	}
	return UpdatePins(e, pool, func(pins []Pin) []Pin {
		return append(slices.DeleteFunc(pins, func(p Pin) bool { return p.Snapshot == pin.Snapshot && p.Kind == pin.Kind }), pin)
	})
}
