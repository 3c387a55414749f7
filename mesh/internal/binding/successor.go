package binding

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/pools"
	"btrmesh/state"
)

// A rollback takes two renames, and a task may run between them. It then follows the old subvolume to
// its new name. The functions here bring it back when the restored share takes the original name.

// renamed returns the result for a bound share that has a new name.
func renamed(ctx context.Context, pool *pools.Pool, share btrfs.Share) (Result, error) {
	subvolume, err := pool.Subvolume(share.UUID)
	if err != nil {
		return Result{}, fmt.Errorf("read subvolume %s: %w", share.Name, err)
	}
	all, err := pool.Shares.Shares(ctx)
	if err != nil {
		return Result{}, fmt.Errorf("list shares: %w", err)
	}
	result := Result{Share: share, lastChange: subvolume.CTransID}
	for _, other := range all {
		result.newest = max(result.newest, other.ID)
	}
	return result, nil
}

// findSuccessor returns the subvolume that has replaced the share of t under one of its former names.
// bound is zero if that share is gone.
func findSuccessor(
	ctx context.Context, pool *pools.Pool, store *state.Store, origins Origins, t state.Task, bound btrfs.Share,
) (Result, bool, error) {
	if t.PreviousName == "" || lifecycle.PhaseOf(t).InHandover() {
		return Result{}, false, nil
	}
	for _, name := range slices.Compact([]string{t.PreviousName, t.Replica()}) {
		candidate, exists, err := shareAt(ctx, pool, name)
		if err != nil {
			return Result{}, false, err
		}
		if !exists || candidate.UUID == t.ShareUUID || candidate.ReadOnly || candidate.Elsewhere != t.Elsewhere {
			continue
		}
		relation, err := relate(ctx, pool, store, origins, t, candidate)
		if err != nil {
			return Result{}, false, err
		}
		if relation == Unrelated {
			continue
		}
		replaced, err := isReplaced(ctx, pool, store, origins, t, bound, candidate)
		if err != nil {
			return Result{}, false, err
		}
		if replaced {
			return Result{Share: candidate, Relation: relation}, true, nil
		}
	}
	return Result{}, false, nil
}

// shareAt returns the subvolume of the given name, if there is one.
func shareAt(ctx context.Context, pool *pools.Pool, name string) (share btrfs.Share, exists bool, err error) {
	share, err = pool.Share(ctx, name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, btrfs.ErrNotSubvolume) || errors.Is(err, fs.ErrInvalid) {
		return btrfs.Share{}, false, nil
	}
	return share, err == nil, err
}

// isReplaced tells a share that was moved aside for candidate from one that was renamed and is still in
// use. The latter has changed since the rename, and candidate was made after that rename.
func isReplaced(
	ctx context.Context, pool *pools.Pool, store *state.Store, origins Origins, t state.Task, bound, candidate btrfs.Share,
) (bool, error) {
	if bound.UUID.IsZero() {
		return true, nil
	}
	if replaced, decided, err := isEnclosingReplaced(ctx, pool, store, origins, bound, candidate); err != nil || decided {
		return replaced, err
	}
	subvolume, err := pool.Subvolume(bound.UUID)
	if err != nil {
		return false, err
	}
	madeBeforeRename := candidate.ID <= t.NewestAtRename
	unchangedSinceRename := subvolume.CTransID <= t.ChangeAtRename
	return madeBeforeRename || unchangedSinceRename, nil
}

// isEnclosingReplaced decides for a share that moved together with an enclosing one, so that a tree is
// never split. decided is false if no task knows such a share.
func isEnclosingReplaced(
	ctx context.Context, pool *pools.Pool, store *state.Store, origins Origins, bound, candidate btrfs.Share,
) (replaced, decided bool, err error) {
	tasks, err := state.Read(store, (*state.Tx).Tasks)
	if err != nil {
		return false, false, err
	}
	for dir := path.Dir(bound.Name); dir != "." && dir != "/" && !strings.HasPrefix(candidate.Name, dir+"/"); dir = path.Dir(dir) {
		enclosing, exists, err := shareAt(ctx, pool, dir)
		if err != nil {
			return false, false, err
		}
		for _, outer := range tasks {
			switch {
			case !exists || !outer.Enabled || !lifecycle.KindOf(outer).OfShare():
			case slices.Contains(outer.Former[:], enclosing.UUID):
				return true, true, nil
			case outer.ShareUUID == enclosing.UUID:
				found, err := Resolve(ctx, pool, store, origins, outer)
				if err != nil {
					return false, false, err
				}
				return found.Share.UUID != enclosing.UUID, true, nil
			}
		}
	}
	return false, false, nil
}
