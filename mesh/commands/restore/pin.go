package restore

import (
	"context"
	"errors"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

var errNotContinued = errors.New("no task of this appliance continues its replica")

func (o *Order) takesOwnName() bool {
	return o.Purpose == ForCopy && o.Task != nil && o.As == o.Task.Share
}

func (o *Order) pinWithParts(ctx context.Context, root model.Snapshot, pin model.Pin) error {
	if err := o.ReadOwn(ctx, o.Finder, o.Pool); err != nil {
		return err
	}
	if err := o.pinSnapshot(ctx, root, pin); err != nil {
		return err
	}
	for _, part := range nesting.Resolve(root, o.Finder, nesting.Options{}).Parts {
		if part.State != nesting.Found {
			continue
		}
		// No run prunes the replica of a part that has not returned.
		if err := o.pinSnapshot(ctx, part.Snapshot, pin); err != nil && !errors.Is(err, errNotContinued) {
			return err
		}
	}
	return nil
}

// pinSnapshot pins a copy of s on this appliance. It fetches one if necessary, because no appliance can pin on another.
func (o *Order) pinSnapshot(ctx context.Context, s model.Snapshot, pin model.Pin) error {
	copies := seq.Filter(o.Finder.copiesOf(s.Origin), StoredCopy.isIntact)
	if unfiltered := withoutFiltered(copies); len(unfiltered) > 0 {
		copies = unfiltered
	}
	if len(copies) == 0 {
		return ErrNoIntactCopy
	}
	nearest := copies[0]
	switch {
	case nearest.IsAtHand():
		return o.extendPin(o.Pool, nearest, pin)
	case nearest.Shelf.Copy.ID.Holder != o.Me:
		return o.fetchPinned(ctx, copies, pin)
	}
	place, leave, err := o.Pools.Writable(ctx, nearest.Shelf.Copy.ID.Pool, nearest.Shelf.Copy.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	return o.extendPin(place, nearest, pin)
}

// extendPin pins a copy in a pool, unless it has a pin that lasts longer.
func (o *Order) extendPin(pool *pools.Pool, c StoredCopy, pin model.Pin) error {
	old, isPinned := c.Pin(pin.Kind)
	if isPinned && (old.Until.IsZero() || old.Until.After(pin.Until)) {
		return nil
	}
	return o.Catalog.In(pool).AddPin(c.Local, pin)
}

// fetchPinned fetches and pins one of the remote copies of a snapshot. It needs a parent, so that it takes little space.
func (o *Order) fetchPinned(ctx context.Context, copies []StoredCopy, pin model.Pin) error {
	keeper := o.Keepers[copies[0].Origin]
	tasks := seq.Filter(o.Finder.TasksOf(copies[0].Snapshot), func(t state.Task) bool { return t.Phase != task.Archived })
	if len(tasks) > 0 {
		keeper = tasks[0].Name
	}
	copies = seq.Filter(copies, func(c StoredCopy) bool { return hasParentFor(c.Shelf, o.Finder.Own) })
	if keeper == "" || len(copies) == 0 {
		return errNotContinued
	}
	return o.Obtain(ctx, copies, AsIncrement, func(c StoredCopy, subvolume receive.Received) error {
		local, err := o.Hold(ctx, c, subvolume, keeper)
		if err != nil {
			return err
		}
		return o.Catalog.In(o.Pool).AddPin(local, pin)
	})
}
