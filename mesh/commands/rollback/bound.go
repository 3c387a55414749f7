package rollback

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// An alarm bounds the start of a mass change: it lies between the pinned snapshot and the next one in that place.
// A place that gets few copies gives a loose bound. Other places and the local snapshots can tighten it.

// boundsOf returns the tightest bounds of the mass changes in one subvolume, which has the given tasks.
func (in rollbackPool) boundsOf(ctx context.Context, inv *inventory.Inventory, tasks []inventory.Task) ([]restore.Bound, error) {
	var bounds []restore.Bound
	for _, t := range tasks {
		bounds = append(bounds, restore.MassChanges(inv, t)...)
	}
	own := in.finder.TakenOf(tasks[0].Share.Subvolume)
	for i, b := range bounds {
		if b.IsLocal() {
			bounds[i].History = own
		} else if n := slices.IndexFunc(in.finder.Shelves, func(s *restore.Shelf) bool { return s.Copy.ID == b.Copy.ID }); n >= 0 {
			bounds[i].History = in.finder.Records(in.finder.Shelves[n])
		}
	}
	all := bounds
	bounds = restore.Tightest(all)
	for i, b := range bounds {
		bounds[i] = withEarlierStart(b, all)
		later, err := in.lastWithoutLoss(ctx, own, b.Snapshot)
		if err != nil {
			return nil, err
		}
		bounds[i].Pinned = b.Snapshot
		bounds[i].Snapshot = later
	}
	return bounds, nil
}

// withEarlierStart returns an attack with the older snapshot that another place has pinned for it. The files that changed in
// between may be work, or a start that was too slow to leave evidence.
func withEarlierStart(b restore.Bound, all []restore.Bound) restore.Bound {
	for _, loose := range all {
		isEarlier := b.Overlaps(loose.Alarm) && restore.IsNamedBefore(loose.Snapshot, b.Snapshot)
		if b.HasEvidence() && isEarlier && loose.Lost-b.Lost > b.EarlierLost {
			b.Earlier = loose.Snapshot
			b.EarlierLost = loose.Lost - b.Lost
		}
	}
	return b
}

// lastWithoutLoss returns the name of the last local snapshot that has only added files to the one called pinned.
func (in rollbackPool) lastWithoutLoss(ctx context.Context, own []model.Snapshot, pinned string) (string, error) {
	start := slices.IndexFunc(own, func(s model.Snapshot) bool { return s.Name == pinned })
	if start < 0 {
		return pinned, nil
	}
	last := own[start]
	for _, s := range own[start+1:] {
		if s.Provenance.Rollback != last.Provenance.Rollback {
			break
		}
		losses, err := in.CountLosses(ctx, btrfs.LossRequest{Before: last.Local, After: s.Local})
		if in.wasPruned(err, last, s) {
			continue
		}
		if err != nil {
			return "", fmt.Errorf("compare snapshots %s and %s: %w", last.Name, s.Name, err)
		}
		if losses.Lost > 0 {
			break
		}
		last = s
	}
	return last.Name, nil
}

// wasPruned reports whether a comparison failed because retention has deleted one of its snapshots meanwhile.
func (in rollbackPool) wasPruned(failure error, compared ...model.Snapshot) bool {
	return failure != nil && slices.ContainsFunc(compared, func(s model.Snapshot) bool {
		_, err := in.Subvolume(s.Local)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// HistoryIn returns the snapshots of a live subvolume in all places, oldest first.
func (in rollbackPool) historyOf(share btrfs.UUID) []model.Snapshot {
	return in.finder.HistoryOf(share, in.finder.TasksWhere(func(t state.Task) bool { return t.ShareUUID == share }))
}

// hasReversed reports whether the share of t has been rolled back past the mass change of an alarm.
func (in rollbackPool) hasReversed(t inventory.Task, alarm restore.Bound) bool {
	share := t.Share.Subvolume
	last, found := in.reversions.Last(share)
	if _, isPending := in.reversions.Pending(share); isPending {
		return false
	}
	if alarm.OfFormerHost && alarm.Reversed {
		return true
	}
	if !found { // only the holder of an alarm can tell whether a swap has reversed it
		return alarm.Reversed && t.Drift == ""
	}
	next, _ := alarm.Next()
	history := in.historyOf(share)
	if s, isListed := (restore.Selector{Text: alarm.Snapshot}).Find(history); isListed {
		staysAfterSwap := alarm.Reversed && s.Share != share && last.Rollback.Share == share
		return staysAfterSwap || last.Rollback.ReversesChange(share, s, next, history)
	}
	// Its holder is offline, and may not know of the rollback.
	r, _ := in.reversions.LastChanging(share)
	wasPassedOver := r.Kind == model.RolledBack && restore.IsNamedBefore(r.Snapshot, alarm.Snapshot) &&
		restore.IsNamedBefore(alarm.Snapshot, r.Saved)
	return alarm.Reversed || wasPassedOver
}
