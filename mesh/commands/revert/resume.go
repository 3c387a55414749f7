package revert

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/source"
)

// unfinished returns the error for a reversion that has stopped half-way.
func unfinished(pool *pools.Pool, r model.Reversion, share string, cause error) error {
	share = path.Join(share, r.Folder)
	e := problem.Errorf(problem.CodeRestoreIncomplete, "the %s of %s stopped half-way: %s.",
		describeKind(r.Kind), share, restore.Reason(cause))
	return e.Fact("the previous state is pinned as snapshot %s, and the share is not replicated until this is finished", phrase.Snapshot(r.Saved)).
		Hint(resumeHint(pool, share))
}

// Interrupted returns the shares with an unfinished reversion that this daemon has not attempted.
func (svc *Service) Interrupted(ctx context.Context) []Target {
	var interrupted []Target
	svc.Pools.Each(ctx, func(pool *pools.Pool) error { // an unreadable pool has its own warning
		reversions, err := svc.Catalog.In(pool).Reversions()
		if err != nil || pool.ReadOnly() {
			return err
		}
		for _, r := range reversions {
			gone, err := svc.Catalog.In(pool).ForgetReversion(r)
			if err != nil {
				return err
			}
			if _, attempted := svc.attempted.Load(r.Root()); gone || r.Finished || attempted {
				continue
			}
			share, err := pool.ShareByUUID(ctx, r.Root())
			if err != nil {
				return err
			}
			interrupted = append(interrupted, Target{Pool: pool.UUID, PoolName: pool.Name, Share: share.Name})
		}
		return nil
	})
	return interrupted
}

// Finish carries out a reversion that this daemon has begun or resumed.
func (svc *Service) Finish(ctx context.Context, a *Attempt, p restore.Progress) error {
	note := func(result error) {
		for _, part := range a.Parts {
			svc.attempted.Store(part.Share, result)
		}
	}
	note(nil)
	err := svc.carryOut(ctx, a, p)
	note(err)
	return err
}

// Stopped returns the error that ended the last attempt to revert a subvolume. It is nil while one is running.
func (svc *Service) Stopped(share btrfs.UUID) error {
	result, _ := svc.attempted.Load(share)
	err, _ := result.(error)
	return err
}

// Resume finishes an interrupted reversion. Programs may have written to the share since, so it first pins the
// present state too.
func (svc *Service) Resume(ctx context.Context, pool *pools.Pool, r model.Reversion, p restore.Progress, dry bool) (Change, error) {
	shares, err := svc.BoundShares(ctx, pool)
	if err != nil {
		return Change{}, err
	}
	root, err := pool.ShareByUUID(ctx, r.Root())
	if err != nil {
		return Change{}, fmt.Errorf("find the share: %w", err)
	}
	byUUID := map[btrfs.UUID]BoundShare{} // a part may have been renamed
	for _, s := range shares {
		byUUID[s.UUID] = s
	}
	var tree []source.Subvolume
	for _, part := range r.Parts {
		s, hasTask := byUUID[part.Share]
		if !hasTask {
			continue
		}
		tree = append(tree, source.Subvolume{Share: s.Share, Task: s.Tasks[0]})
		if part.To.IsZero() {
			continue
		}
		if err := CheckIdle(ctx, pool, s.Share, r.FolderOf(part)); err != nil {
			return Change{}, unfinished(pool, r, root.Name, err)
		}
	}
	change := DescribeRecorded(pool, root, r)
	if dry {
		return change, nil
	}
	if len(tree) == 0 {
		return Change{}, unfinished(pool, r, root.Name, errors.New("it has no task that could keep its present state"))
	}
	now := svc.Now()
	pin := model.Pin{Kind: model.PinManual, Note: interruptedNote(r), CreatedAt: now, Until: now.Add(savedPinDuration)}
	a := &Attempt{Reversion: r, pool: pool, tree: tree, pin: pin}
	a.saved, err = svc.pinTree(ctx, a)
	if err != nil {
		return Change{}, unfinished(pool, r, root.Name, err)
	}
	svc.Log.Warn("pinned a half-restored share before resuming", "kind", r.Kind, "share", root.Name, "snapshot", a.saved[0].Name)
	interim, err := svc.ReadInterimPins(ctx, pool, r)
	if err != nil {
		return Change{}, unfinished(pool, r, root.Name, err)
	}
	err = svc.Finish(ctx, a, p)
	change.Notices = append(a.Notices(), interim...)
	return change, err
}

// DescribeRecorded returns the Change of a reversion, as far as its record tells it.
func DescribeRecorded(pool *pools.Pool, root btrfs.Share, r model.Reversion) Change {
	changed := slices.DeleteFunc(slices.Clone(r.Parts[1:]), func(part model.RevertedPart) bool { return part.To.IsZero() })
	return Change{
		Share: root.Name, Pool: pool.Name, Path: root.Path, Nested: len(changed), Snapshot: r.Snapshot, Taken: r.Taken,
		Folder: r.Folder, InPlace: true, Saved: r.Saved, Unchanged: r.Finished,
	}
}
