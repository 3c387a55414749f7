package revert

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
)

// reclaim makes a former subvolume the live one again: the source's runs are refused, and its own tasks resume.
func (svc *Service) reclaim(ctx context.Context, pool *pools.Pool, r model.Reversion, part model.RevertedPart, live btrfs.Share) error {
	if err := markReplica(ctx, pool, r, part, live.UUID, live.Name); err != nil {
		return err
	}
	source, err := certs.ParseID(r.Source)
	if err != nil {
		return fmt.Errorf("read the source of the %s: %w", r.Kind, err)
	}
	reclaimed := tasks.Reclaimed{Share: live.UUID, From: source, Ends: part.Ends}
	if r.Kind == model.FailedOver {
		reclaimed.Home = source
	}
	if err := svc.Tasks.Reclaim(ctx, reclaimed); err != nil {
		return err
	}
	return pool.Thaw(ctx, live)
}

// freezeArchives undoes the thaw of reclaim for the subvolumes that the owner keeps read-only.
func (svc *Service) freezeArchives(ctx context.Context, pool *pools.Pool, r model.Reversion) error {
	for _, part := range r.Parts {
		record, err := shares.OfSubvolume(svc.Store, part.Share)
		if err != nil {
			return err
		}
		if !record.ReadOnly {
			continue
		}
		live, err := pool.ShareByUUID(ctx, part.Share)
		if err == nil {
			err = pool.Freeze(ctx, live.AsArchive())
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // createPart has replaced it
			return fmt.Errorf("make %s read-only again: %w", record.Name, err)
		}
	}
	return nil
}

// markReplica records that the replica of a part has become the live subvolume share.
func markReplica(ctx context.Context, pool *pools.Pool, r model.Reversion, part model.RevertedPart, share btrfs.UUID, name string) error {
	replica, found, err := pool.Find(ctx, r.Source, part.Replica)
	if part.Replica == "" || (err == nil && !found) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read replica %s: %w", part.Replica, err)
	}
	snap := receive.Received{Snapshot: part.Rollback.To}
	mark, err := pool.MarkPromoted(ctx, replica, snap, share, name)
	if errors.Is(err, receive.ErrPromoted) && mark.UUID == share { // by an earlier attempt
		return nil
	}
	return err
}
