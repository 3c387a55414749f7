package binding

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// relate returns the relation of share to the subvolume of t. A share that belongs to another task is Unrelated.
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
	return trace(ctx, pool, origins, t, share, namesakesOf(t, share, tasks))
}

// trace follows the chain of snapshots that share was made from.
func trace(ctx context.Context, pool *pools.Pool, origins Origins, t state.Task, share btrfs.Share, rivals namesakes) (Relation, error) {
	family := map[btrfs.UUID]bool{t.ShareUUID: true, t.Lineage: true, t.Restored: true}
	isRecorded := false // t or the record of a restore ties the chain to t
	for uuid := share.UUID; !uuid.IsZero(); {
		if family[uuid] {
			return Descendant, nil
		}
		if !isRecorded && rivals.own(uuid) {
			return Unrelated, nil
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
		isRecorded = isRecorded || isKnown || isRestored
		if errors.Is(err, fs.ErrNotExist) || !subvolume.ReceivedUUID.IsZero() {
			if !isRecorded && rivals.supersede(t) {
				return Unrelated, nil
			}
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
	inHistory := func(share btrfs.UUID) bool { return slices.Contains(historyOf(t), share) }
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
