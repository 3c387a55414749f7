package failover

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
)

// freezeArchives makes the subvolumes read-only that the owner keeps so on the source. It follows all promotions, because
// a share may lie in an archive. replicas corresponds to t.result.Shares.
func (t *takingOver) freezeArchives(ctx context.Context, replicas []inventory.Replica) {
	if t.dry || !slices.ContainsFunc(t.Inventory.ReportOf(t.req.Source.ID).Tasks, func(task inventory.Task) bool { return task.ReadOnly }) {
		return
	}
	for i, r := range replicas {
		if change := &t.result.Shares[i]; change.Err == nil {
			change.Err = t.freezeArchivesIn(ctx, r, change.Unchanged)
		}
	}
}

// freezeArchivesIn does that for one share. If isRepeated, it spares the subvolumes that the earlier command has completed.
func (t *takingOver) freezeArchivesIn(ctx context.Context, r inventory.Replica, isRepeated bool) error {
	r, err := t.reread(ctx, r)
	if err != nil {
		return err
	}
	parts, err := t.promotedParts(ctx, r)
	if err != nil {
		return err
	}
	pool, leave, err := t.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	tasks := t.Inventory.ReportOf(t.req.Source.ID).Tasks
	for _, one := range append(parts, r) {
		isArchive := func(task inventory.Task) bool { return task.ReadOnly && task.Share.Subvolume == one.Newest().ShareUUID }
		isCompleted := isRepeated && len(shares.TasksOf(t.table.Tasks, one.Promoted.UUID)) > 0
		if isCompleted || !slices.ContainsFunc(tasks, isArchive) {
			continue
		}
		share, err := pool.ShareByUUID(ctx, one.Promoted.UUID)
		if err == nil {
			err = pool.Freeze(ctx, share.AsArchive())
		}
		if err != nil {
			return fmt.Errorf("make %s read-only again: %w", one.Promoted.Share, err)
		}
	}
	return nil
}
