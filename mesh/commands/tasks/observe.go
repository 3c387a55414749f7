package tasks

import (
	"context"
	"errors"
	"fmt"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// FollowSubvolumes stores the changes that the owner makes to subvolumes without telling btrmesh, and that no run notices: which
// shares are read-only, and the present paths of excluded parts. A pool that cannot be read keeps its records.
func (svc *Service) FollowSubvolumes(ctx context.Context) error {
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return err
	}
	var failures []error
	for _, view := range svc.Pools.List() {
		inPool := seq.Filter(table.Tasks, func(t state.Task) bool {
			return t.Pool == view.UUID && t.Phase != task.Archived && !t.Recovering && lifecycle.KindOf(t).OfShare()
		})
		if len(inPool) == 0 || !view.IsOpen() {
			continue
		}
		pool, leave, err := svc.Pools.Look(ctx, view)
		if err != nil {
			continue // status reports it
		}
		failures = append(failures, svc.followReadOnly(ctx, pool, table, inPool))
		for _, t := range inPool {
			failures = append(failures, svc.followExclusions(ctx, pool, t))
		}
		leave()
	}
	return errors.Join(failures...)
}

// followReadOnly updates state.Share.ReadOnly for the live shares of some tasks. table must be older than this call.
func (svc *Service) followReadOnly(ctx context.Context, pool *pools.Pool, table shares.Table, tasks []state.Task) error {
	reversions, err := svc.Catalog.In(pool).Reversions()
	if err != nil {
		return err
	}
	listed, err := pool.Shares.Shares(ctx)
	if err != nil {
		return fmt.Errorf("list the shares of %s: %w", pool.Name, err)
	}
	isWritable := map[btrfs.UUID]bool{}
	for _, s := range listed {
		isWritable[s.UUID] = !s.ReadOnly
	}
	for _, t := range tasks {
		record := table.Of(t)
		_, isReverting := reversions.Pending(t.ShareUUID) // a failback needs it writable
		isKnownWritable := isWritable[t.ShareUUID] && !record.ReadOnly
		if record.Role != shares.Live || isReverting || isKnownWritable {
			continue
		}
		share, err := pool.ShareByUUID(ctx, t.ShareUUID)
		if err == nil && share.ReadOnly != record.ReadOnly {
			_, err = svc.modify(t.Name, false, func(tx *state.Tx, stored *state.Task) (bool, error) {
				return false, shares.NoteReadOnly(tx, stored, share.ReadOnly)
			})
		}
		if err := unlessGone(err); err != nil {
			return fmt.Errorf("note whether %s is read-only: %w", t.Share, err)
		}
	}
	return nil
}

// followExclusions gives each exclusion of t the path of its subvolume, or else the subvolume at its path.
func (svc *Service) followExclusions(ctx context.Context, pool *pools.Pool, t state.Task) error {
	if t.Exclusions == "" {
		return nil
	}
	outer, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if err != nil {
		return unlessGone(err)
	}
	var list task.Exclusions
	for _, e := range t.Exclusions.All() {
		now, err := locateExcluded(ctx, pool, outer, e)
		if err != nil {
			return fmt.Errorf("find %s/%s: %w", outer.Name, e.Path, err)
		}
		list = list.With(now)
	}
	if list == t.Exclusions {
		return nil
	}
	_, err = svc.modify(t.Name, false, func(_ *state.Tx, stored *state.Task) (bool, error) {
		if stored.Exclusions == t.Exclusions { // a command may have changed them meanwhile
			stored.Exclusions = list
		}
		return false, nil
	})
	return err
}

func locateExcluded(ctx context.Context, pool *pools.Pool, outer btrfs.Share, e task.Exclusion) (task.Exclusion, error) {
	if !e.Subvolume.IsZero() {
		part, err := pool.ShareByUUID(ctx, e.Subvolume)
		if err := unlessGone(err); err != nil {
			return e, err
		}
		if rel, isInside := sharetree.PathIn(outer.Name, part.Name); isInside && utf8.ValidString(rel) {
			return task.Exclusion{Path: rel, Subvolume: e.Subvolume}, nil
		}
	}
	part, err := pool.Share(ctx, outer.Name+"/"+e.Path)
	return task.Exclusion{Path: e.Path, Subvolume: part.UUID}, unlessGone(err)
}

func unlessGone(err error) error {
	if shares.IsGone(err) {
		return nil
	}
	return err
}
