package verify

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/state"
)

// MarkUnreadable marks the snapshots of a replica that share the damaged file at which a run for a restore
// has failed. The source may be gone, so no verification would ever find it. Other runs are ignored.
func (svc *Service) MarkUnreadable(ctx context.Context, run state.Run) error {
	if run.Side != state.Send || run.State != state.Failed || run.Args["unreadable"] == "" {
		return nil
	}
	t, err := state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) {
		t, _, err := tx.Task(run.Task)
		return t, err
	})
	if err != nil {
		return fmt.Errorf("read task %s: %w", run.Task, err)
	}
	file, isInside := strings.CutPrefix(control.UnescapePath(run.Args["path"]), t.Share+"/")
	if lifecycle.KindOf(t) != lifecycle.Restore || !isInside {
		return nil
	}
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	replica, _, err := pool.Find(ctx, t.ReceivedFrom.String(), t.Received())
	if err != nil {
		return err
	}
	for _, sent := range slices.Backward(replica.Snapshots) {
		if sent.Snapshot == t.Returns {
			replica.Snapshots = []receive.Received{sent}
			return svc.trace(ctx, pool, replica, []digest.Difference{{Path: file, What: digest.DamagedHere}})
		}
	}
	return nil
}
