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
