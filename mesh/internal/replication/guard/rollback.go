package guard

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/support/seq"
	"btrmesh/mesh/internal/facts/catalog"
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
		differences, err := r.pool.PlanRevert(ctx, btrfs.RevertRequest{Share: received, To: e.Local, Moved: snap.Provenance.Moved()})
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

// excuseFolderReturn returns v without its alarm if the change has only brought back the folder of an earlier alarm. The
// rollback of a folder is not declared in its snapshots.
func (c comparison) excuseFolderReturn(ctx context.Context, v verdict) (verdict, error) {
	i := slices.IndexFunc(v.pins, newPin.isAlarm)
	if i < 0 || !v.pins[i].Traces.IsConfined || len(seq.Filter(c.earlier, hasGuardPin)) >= maxGuardPins {
		return v, nil
	}
	hadFolder := func(earlier newPin) bool {
		folder := btrfs.Directories{Paths: []string{earlier.Traces.Folder}}
		return earlier.Traces.IsConfined && folder.Contains(v.pins[i].Traces.Folder) && earlier.Snapshot != v.pins[i].Snapshot
	}
	present := btrfs.Share{Name: c.snap.Name, ID: cmp.Or(c.snap.Received.ID, c.snap.Source.ID), UUID: c.snap.Local}
	for _, earlier := range c.pinsWhere(hadFolder) {
		differences, err := c.pool.PlanRevert(ctx, btrfs.RevertRequest{Share: present, To: earlier.Snapshot, Folder: earlier.Traces.Folder})
		if err != nil {
			return verdict{}, fmt.Errorf("compare a folder with its pinned state: %w", err)
		}
		if differences.Restored+differences.Replaced == 0 {
			v.pins = withoutAlarm(v.pins)
			v.pins[0].SeenAt = c.snap.Point() // it counts as acknowledged, for the places that cannot tell
			return v, nil
		}
	}
	return v, nil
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
