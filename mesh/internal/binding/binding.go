// Package binding decides which subvolume a task replicates.
//
// A task is bound to a subvolume by UUID and follows it through renames. A
// rollback puts a different subvolume under the share's name, and so does
// deleting and recreating the share. The ancestry of the new subvolume tells
// the two apart. For a share that btrmesh restored, the record of that restore does.
package binding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Relation says how a subvolume relates to the one that a task is bound to.
type Relation uint8

// The relations.
const (
	// Same is the bound subvolume itself, possibly renamed.
	Same Relation = iota
	// Descendant was made from the bound subvolume or one of its snapshots.
	Descendant
	// Untraceable was made from a snapshot that is deleted or was received.
	// That is usually a rollback, but the disk cannot prove it.
	Untraceable
	// Unrelated has only the name in common with the bound subvolume.
	Unrelated
)

// Result is the subvolume that a task refers to now.
type Result struct {
	Share    btrfs.Share
	Relation Relation

	newest, lastChange uint64 // after a rename; see state.Task.NewestAtRename
}

// Origins tells whether btrmesh restored a share of one pool, and from which subvolume.
type Origins interface {
	Restoration(btrfs.Share) (model.Restoration, bool, error)
}

// Resolve finds the share of t. It returns an Unrelated subvolume only if the
// bound one is gone. If no subvolume qualifies, the error is a
// *runs.ShareGoneError.
func Resolve(ctx context.Context, pool *pools.Pool, store *state.Store, origins Origins, t state.Task) (Result, error) {
	found, err := resolveName(ctx, pool, store, origins, t)
	isGone := errors.Is(err, fs.ErrNotExist)
	if (err != nil && !isGone) || found.Relation != Same {
		return found, err
	}
	successor, ok, successorErr := findSuccessor(ctx, pool, store, origins, t, found.Share)
	switch {
	case successorErr != nil:
		return Result{}, fmt.Errorf("look for the successor of %s: %w", t.Share, successorErr)
	case ok:
		return successor, nil
	case isGone || found.Share.Name == t.Share:
		return found, err
	}
	return renamed(ctx, pool, found.Share)
}

// resolveName chooses between the bound subvolume and the one that has its stored name.
func resolveName(ctx context.Context, pool *pools.Pool, store *state.Store, origins Origins, t state.Task) (Result, error) {
	named, nameErr := pool.Share(ctx, t.Share)
	if nameErr == nil && (named.UUID == t.ShareUUID || t.ShareUUID.IsZero()) {
		return Result{Share: named}, nil
	}
	if nameErr != nil && !errors.Is(nameErr, fs.ErrNotExist) {
		return Result{}, &runs.ShareGoneError{Share: t.Share, Err: nameErr}
	}
	if nameErr == nil && named.Elsewhere != t.Elsewhere {
		nameErr = runs.ErrNamesake
	}

	bound, err := pool.ShareByUUID(ctx, t.ShareUUID)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Result{}, err
	}
	exists := err == nil
	switch {
	case nameErr != nil && exists:
		return Result{Share: bound}, nil
	case nameErr != nil:
		return Result{}, &runs.ShareGoneError{Share: t.Share, Err: nameErr}
	}

	relation, err := relate(ctx, pool, store, origins, t, named)
	if err != nil {
		return Result{}, fmt.Errorf("trace the origin of %s: %w", named.Name, err)
	}
	frozenByHandover := lifecycle.PhaseOf(t).InHandover() && bound.ReadOnly
	if exists && (relation == Unrelated || frozenByHandover) {
		return Result{Share: bound}, nil
	}
	return Result{Share: named, Relation: relation}, nil
}

// Apply binds t to the result. The replica keeps its name.
func (r Result) Apply(t *state.Task) {
	switch r.Relation {
	case Same:
	case Descendant:
		t.Lineage = cmp.Or(t.Lineage, t.ShareUUID)
	case Untraceable, Unrelated:
		t.Lineage, t.Restored = btrfs.UUID{}, btrfs.UUID{}
	}
	if t.Share != r.Share.Name {
		t.ReplicaName = t.Replica()
		t.PreviousName = t.Share
		t.Share = r.Share.Name
		t.NewestAtRename = r.newest
		t.ChangeAtRename = r.lastChange
	}
	if t.ShareUUID != r.Share.UUID {
		t.PreviousName = "" // it belongs to the subvolume that the task leaves
		t.Former = Leaving(*t, r.Share.UUID)
	}
	t.ShareUUID = r.Share.UUID
	t.Elsewhere = r.Share.Elsewhere
}

// Leaving returns state.Task.Former for a task that moves on from its subvolume to next.
func Leaving(t state.Task, next btrfs.UUID) (former [len(state.Task{}.Former)]btrfs.UUID) {
	all := append([]btrfs.UUID{t.ShareUUID}, t.Former[:]...)
	copy(former[:], slices.DeleteFunc(all, func(share btrfs.UUID) bool { return share == next || share.IsZero() }))
	return former
}

// relate follows the chain of snapshots that share was made from.
func relate(ctx context.Context, pool *pools.Pool, store *state.Store, origins Origins, t state.Task, share btrfs.Share) (Relation, error) {
	tasks, err := state.Read(store, (*state.Tx).Tasks)
	if err != nil {
		return 0, err
	}
	for _, other := range tasks {
		isAnother := other.Name != t.Name && other.Phase != task.Archived // a run may have bound t since it was read
		hasSamePlace := other.Target == t.Target && other.TargetPool == t.TargetPool
		if isAnother && hasSamePlace && other.ShareUUID == share.UUID {
			return Unrelated, nil // it has its own replica there
		}
	}
	family := map[btrfs.UUID]bool{t.ShareUUID: true, t.Lineage: true, t.Restored: true}
	for uuid := share.UUID; !uuid.IsZero(); {
		if family[uuid] {
			return Descendant, nil
		}
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		restoration, isRestored, err := origins.Restoration(btrfs.Share{UUID: uuid})
		if err != nil {
			return 0, err
		}
		isFormer := slices.Contains(t.Former[:], uuid)
		if restoration.InPlace && !isFormer {
			// A rollback fills the gap that a part has left. If the part was only moved, it keeps its tasks.
			_, err := pool.ShareByUUID(ctx, t.ShareUUID)
			if !errors.Is(err, fs.ErrNotExist) {
				return Unrelated, err
			}
		}
		subvolume, err := pool.Subvolume(uuid)
		isKnown := isFormer || (!t.Restored.IsZero() && subvolume.ParentUUID == t.Restored)
		if isRestored && !isKnown && !isOfTask(restoration, t) {
			return Unrelated, nil
		}
		if errors.Is(err, fs.ErrNotExist) || !subvolume.ReceivedUUID.IsZero() {
			return Untraceable, nil
		}
		if err != nil {
			return 0, err
		}
		uuid = subvolume.ParentUUID
	}
	return Unrelated, nil
}

// isOfTask reports whether a share was restored from a subvolume in the history of t.
func isOfTask(restoration model.Restoration, t state.Task) bool {
	history := append([]btrfs.UUID{t.ShareUUID, t.Lineage}, t.Former[:]...)
	inHistory := func(share btrfs.UUID) bool { return !share.IsZero() && slices.Contains(history, share) }
	forksFromHistory := slices.ContainsFunc(restoration.Forks, func(fork model.Fork) bool { return inHistory(fork.Share) })
	return inHistory(restoration.Of) || inHistory(restoration.Lineage) || forksFromHistory
}

// Related reports whether two shares have a common ancestor, as far as the
// subvolumes between them still exist.
func Related(pool *pools.Pool, a, b btrfs.Share) bool {
	return oldestAncestor(pool, a) == oldestAncestor(pool, b)
}

func oldestAncestor(pool *pools.Pool, share btrfs.Share) btrfs.UUID {
	oldest := share.UUID
	for parent := share.MadeFrom; !parent.IsZero(); {
		oldest = parent
		subvolume, err := pool.Subvolume(parent)
		if err != nil {
			break
		}
		parent = subvolume.ParentUUID
	}
	return oldest
}
