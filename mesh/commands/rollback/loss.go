package rollback

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/core/finding"
)

// An attack can outlast a rollback. No guard sees the files that it destroys meanwhile, because the first snapshot
// after a rollback is the new baseline. The rollback therefore counts them itself.

// alteration is a loss of files that is too small for a mass change, but may be the start of one.
type alteration struct {
	snapshot string // precedes it
	isListed bool   // a place that was searched still has it
	result   string // of a rollback: its first snapshot, which has no other work
	files    int64
	at       time.Time
}

// alterationOf returns the loss during the last rollback of a subvolume, or the zero value.
func (in rollbackPool) alterationOf(share btrfs.UUID) alteration {
	last, _ := in.reversions.LastChanging(share)
	part, _ := last.Part(share)
	if part.Altered == 0 {
		return alteration{}
	}
	history := in.historyOf(share)
	a := alteration{snapshot: last.Snapshot, files: part.Altered}
	_, a.isListed = restore.Selector{Text: last.Snapshot}.Find(history)
	a.at, _ = time.Parse(restore.SnapshotLayout, last.Saved) // this appliance has named it
	if i := slices.IndexFunc(history, func(s model.Snapshot) bool { return s.Provenance.Rollback == part.Rollback }); i >= 0 {
		a.result = history[i].Name
	}
	return a
}

// extend returns a later mass change, with the alteration as its start or its possible start. It weighs the two as
// the guard weighs its baselines.
func (a alteration) extend(b restore.Bound) restore.Bound {
	isSameIncident := restore.IsNamedBefore(a.snapshot, b.Snapshot) && b.Raised().Sub(a.at) <= model.IncidentGap
	total := b.Lost + b.EarlierLost + a.files
	mayBeWork := model.IsNearlyAll(b.Lost, total) && b.Snapshot != a.result
	switch {
	case a.files == 0 || !isSameIncident:
	case mayBeWork || !a.isListed:
		b.Earlier = a.snapshot
		b.EarlierLost += a.files
	default:
		b.Alarm = model.Alarm{
			Kind: b.Kind, Snapshot: a.snapshot, Files: b.Files, Lost: total, Until: b.Until, Later: cmp.Or(b.Later, b.Snapshot),
		}
	}
	return b
}

// localLoss counts the files of a local snapshot that its subvolume lacks or has changed.
type localLoss struct {
	snapshot    model.Snapshot
	lost, files int64 // files is zero if none are lost
}

// changeSinceReversal compares a subvolume whose alarms are all reversed with its snapshots. It returns a bound for a
// further mass change, or a notice of a smaller one, or neither.
func (in rollbackPool) changeSinceReversal(
	ctx context.Context, live btrfs.Share, now time.Time,
) ([]restore.Bound, []finding.Notice, error) {
	losses, err := in.lossesSinceReversal(ctx, live)
	if err != nil {
		return nil, nil, err
	}
	var largest localLoss
	for _, l := range losses {
		if l.lost >= largest.lost {
			largest = l
		}
	}
	altered := in.alterationOf(live.UUID)
	total := largest.lost + altered.files
	if total == 0 {
		return nil, nil, nil
	}
	if largest.lost == 0 || !model.DefaultThreshold.IsReached(total, largest.files) {
		return nil, []finding.Notice{{Finding: finding.ChangedSinceRollback{
			Snapshot: cmp.Or(altered.snapshot, largest.snapshot.Name), Count: int(total),
		}}}, nil
	}
	first := losses[0].snapshot
	last, later := lastBeforeLoss(losses, largest)
	b := restore.Bound{
		Kind: model.MassChange, Snapshot: last.snapshot.Name, Lost: last.lost, Files: last.files,
		Until: now.Add(model.GuardPinDuration), Later: later,
	}
	if last.snapshot.Local == first.Local {
		return []restore.Bound{b}, nil, nil
	}
	// An attack that rewrites its own output loses as many files of a later snapshot as of the first.
	between, err := in.CountLosses(ctx, btrfs.LossRequest{Before: first.Local, After: last.snapshot.Local})
	if in.wasPruned(err, first, last.snapshot) {
		return in.changeSinceReversal(ctx, live, now)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("compare snapshots %s and %s: %w", first.Name, last.snapshot.Name, err)
	}
	start := alteration{snapshot: first.Name, isListed: true, files: between.Lost, at: first.Taken}
	return []restore.Bound{start.extend(b)}, nil, nil
}

// lastBeforeLoss returns the last snapshot that still had nearly all files of the largest loss. later is as in model.Alarm.
func lastBeforeLoss(losses []localLoss, largest localLoss) (last localLoss, later string) {
	last = largest
	for _, l := range losses {
		switch {
		case model.IsNearlyAll(l.lost, largest.lost):
			last = l
			later = ""
		case model.DefaultThreshold.IsReached(l.lost, l.files):
			later = l.snapshot.Name
		}
	}
	return last, later
}

// lossesSinceReversal compares a subvolume with its local snapshots since it was last restored, oldest first. It fails
// if there is none.
func (in rollbackPool) lossesSinceReversal(ctx context.Context, live btrfs.Share) ([]localLoss, error) {
	last, _ := in.reversions.Last(live.UUID)
	since := seq.Filter(in.finder.TakenOf(live.UUID), func(s model.Snapshot) bool { return s.Provenance.Rollback == last.Rollback })
	if restored, isLocal := in.finder.OwnByLocal(last.To); isLocal && len(since) == 0 {
		since = append(since, restored.Snapshot)
	}
	var losses []localLoss
	for _, s := range since {
		lost, files, err := revert.CountLost(ctx, in.Pool, inplace.RevertRequest{Share: live, To: s.Local})
		if in.wasPruned(err, s) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("compare %s with snapshot %s: %w", live.Name, s.Name, err)
		}
		losses = append(losses, localLoss{s, lost, files})
	}
	if len(losses) == 0 {
		return nil, problem.Errorf(problem.CodeSnapshotNotFound,
			"%s has been restored, but has no later snapshot that could show whether it is still intact.", live.Name).Hint(hint.Sync)
	}
	return losses, nil
}
