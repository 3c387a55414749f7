package guard

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/catalog"
)

// maxGuardPins limits the guard's pins in one replica, up to which a rollback is accepted without an alarm.
const maxGuardPins = 4 * model.MaxAlarms

// isRecovery reports whether the last snapshot of entries brings back the files of a snapshot that the guard
// has pinned, or is about to raise an alarm for. The source must declare a rollback or a restore, and a comparison must confirm it.
func (r review) isRecovery(ctx context.Context, entries []catalog.Entry, planned []newPin) (bool, error) {
	snap := entries[len(entries)-1]
	earlier := entries[:len(entries)-1]
	pinned := seq.Filter(earlier, hasGuardPin)
	if !declaresReturn(snap, earlier) || len(pinned) >= maxGuardPins {
		return false, nil
	}
	received := btrfs.Share{Name: snap.Name, ID: snap.Received.ID, UUID: snap.Local}
	alarmed := seq.Filter(earlier, func(e catalog.Entry) bool {
		return slices.ContainsFunc(planned, func(pin newPin) bool { return pin.Alarm && pin.Snapshot == e.Local })
	})
	for _, e := range slices.Concat(pinned, alarmed) {
		then, err := r.tallyOf(ctx, e.Received)
		if err != nil {
			return false, err
		}
		// A file that was brought back has a new inode, so only a comparison by name and content recognises it.
		differences, err := r.pool.PlanRevert(ctx, inplace.RevertRequest{Share: received, To: e.Local, Moved: snap.Provenance.Moved()})
		if err != nil {
			return false, err
		}
		moved, err := r.countMoved(ctx, e, snap)
		if err != nil {
			return false, err
		}
		if !r.rules.Threshold.IsReached(differences.Restored+differences.Replaced, then.Files-moved) {
			return true, nil
		}
	}
	return false, nil
}

// noticeFolderReturn corrects v if the change since previous has brought back the folder of an earlier alarm. Snapshots do not
// declare the rollback of a folder.
func (c comparison) noticeFolderReturn(ctx context.Context, v verdict, previous baseline) (verdict, error) {
	if declaresReturn(c.snap, c.earlier) { // the history shows that, and also its undo
		return v, nil
	}
	alarm := slices.IndexFunc(v.pins, newPin.isAlarm)
	mayHaveReturned := func(earlier newPin) bool {
		hasFolder := earlier.Traces.IsConfined && earlier.Traces.Folder != "" && !earlier.Returned && !earlier.Routine
		isWorthComparing := alarm >= 0 || earlier.Scrambled > 0
		return hasFolder && isWorthComparing && previous.lost >= model.MinLostFiles && earlier.Snapshot != previous.snapshot
	}
	for _, earlier := range c.pinsWhere(mayHaveReturned) {
		remaining, err := c.planFolderReturn(ctx, c.snap, earlier)
		if err != nil {
			return verdict{}, err
		}
		if remaining.Restored+remaining.Replaced > 0 {
			continue
		}
		made, err := c.planFolderReturn(ctx, *c.entry(previous.snapshot), earlier)
		if err != nil {
			return verdict{}, err
		}
		earlier.Returned = true
		v.updated = []newPin{earlier}
		explainsLoss := alarm >= 0 && !c.rules.Threshold.IsReached(v.pins[alarm].Lost-made.Replaced-made.Removed, v.pins[alarm].Files)
		if explainsLoss && len(seq.Filter(c.earlier, hasGuardPin)) < maxGuardPins {
			v.pins = withoutAlarm(v.pins)
			v.pins[0].SeenAt = c.snap.Point() // it counts as acknowledged, for the places that cannot tell
		}
		break
	}
	return v, nil
}

// planFolderReturn counts the changes that would return the folder of a pin from the state from to its pinned state.
func (c comparison) planFolderReturn(ctx context.Context, from catalog.Entry, to newPin) (inplace.Reversion, error) {
	state := btrfs.Share{Name: from.Name, ID: cmp.Or(from.Received.ID, from.Source.ID), UUID: from.Local}
	differences, err := c.pool.PlanRevert(ctx, inplace.RevertRequest{Share: state, To: to.Snapshot, Folder: to.Traces.Folder})
	if err != nil {
		return inplace.Reversion{}, fmt.Errorf("compare a folder with its pinned state: %w", err)
	}
	return differences, nil
}

func hasGuardPin(e catalog.Entry) bool {
	_, isPinned := e.Pin(model.PinGuard)
	return isPinned && e.IsUnmodified()
}

// declaresReturn reports whether snap is the first after a rollback in place, or the first of a restored share.
func declaresReturn(snap catalog.Entry, earlier []catalog.Entry) bool {
	rollback := snap.Provenance.Rollback
	isKnownRollback := slices.ContainsFunc(earlier, func(e catalog.Entry) bool { return e.Provenance.Rollback == rollback })
	isKnownShare := slices.ContainsFunc(earlier, func(e catalog.Entry) bool { return e.Share == snap.Share })
	isRestored := len(snap.Provenance.Forks) > 0
	return (!rollback.To.IsZero() && !isKnownRollback) || (isRestored && !isKnownShare)
}

// withoutAlarm returns the pins for a recovery or a conversion: only the state that it replaces is kept, in case the source lied.
func withoutAlarm(pins []newPin) []newPin {
	newest := pins[len(pins)-1]
	newest.Alarm = false
	newest.Scrambled = 0
	newest.Traces = model.Traces{}
	return []newPin{newest}
}
