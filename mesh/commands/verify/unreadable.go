package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/shell"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

// MarkUnreadable marks the snapshots of a replica that share the damaged file at which a run for a restore or a relay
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
	file, isInside := strings.CutPrefix(shell.UnescapePath(run.Args["path"]), t.Share+"/")
	sendsReplica := lifecycle.KindOf(t) == lifecycle.Restore || lifecycle.KindOf(t) == lifecycle.Relay
	if !sendsReplica || !isInside {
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
	svc.NoteUnreadable(ctx, catalog.Unreadable{Pool: pool, Replica: replica, Origin: cmp.Or(t.Returns, run.SnapshotUUID), Path: file})
	return nil
}

// NoteUnreadable marks the snapshots of a replica that share a damaged file. Every command that meets one reports it here,
// so that the copy stops counting before the next verification.
func (svc *Service) NoteUnreadable(ctx context.Context, found catalog.Unreadable) {
	if err := svc.traceUnreadable(context.WithoutCancel(ctx), found); err != nil {
		svc.Log.Warn("damage not marked", "pool", found.Pool.Name, "share", found.Replica.Share, "err", err)
	}
	svc.Inventory.Expire()
}

func (svc *Service) traceUnreadable(ctx context.Context, found catalog.Unreadable) error {
	replica := found.Replica
	snapshots := svc.Catalog.In(found.Pool)
	for _, read := range slices.Backward(replica.Snapshots) {
		if read.Snapshot != found.Origin {
			continue
		}
		mark := snapshots.OwnMark(replica, read)
		isKnown := mark.More || slices.Contains(mark.Files, shell.EscapePath(found.Path))
		if mark.Confirmed && isKnown {
			return nil
		}
		if err := snapshots.MarkInherited(replica); err != nil { // a mark of its own would hide that damage
			return err
		}
		replica.Snapshots = []receive.Received{read}
		return svc.trace(ctx, found.Pool, replica, []digest.Difference{{Path: found.Path, What: digest.DamagedHere}})
	}
	return nil
}
