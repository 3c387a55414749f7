package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/pools"
)

// An attack can outlast a rollback. No guard sees the files that it destroys meanwhile, because the first snapshot
// after a rollback is the new baseline. The rollback therefore counts them itself.

// countAltered compares the result with its snapshots, and sets Altered in a.Parts. It fails on a mass change.
func (a *attempt) countAltered(ctx context.Context) error {
	counted := slices.Clone(a.Parts) // the catalog may have cached the record
	for i, part := range a.Parts {
		if part.Share.IsZero() || part.To.IsZero() {
			continue
		}
		live, err := a.pool.ShareByUUID(ctx, part.Share)
		if errors.Is(err, fs.ErrNotExist) { // it was created again
			continue
		}
		if err != nil {
			return fmt.Errorf("find %s: %w", part.Path, err)
		}
		lost, files, err := countLost(ctx, a.pool, live, part.To)
		if err != nil {
			return fmt.Errorf("compare %s with its snapshot: %w", live.Name, err)
		}
		if model.DefaultThreshold.IsReached(lost, files) {
			return fmt.Errorf("programs have changed %d of the %d files in %s again; stop them first", lost, files, live.Name)
		}
		counted[i].Altered = lost
	}
	a.Parts = counted
	return nil
}

// alteration is the loss of files during the last rollback of a subvolume.
type alteration struct {
	snapshot string // that was restored
	isListed bool   // a place that was searched still has it
	files    int64
	at       time.Time
}

func (in rollbackPool) alterationOf(share btrfs.UUID) alteration {
	last, _ := in.reversions.LastChanging(share)
	part, _ := last.Part(share)
	if part.Altered == 0 {
		return alteration{}
	}
	_, isListed := Selector{Text: last.Snapshot}.find(in.historyOf(share))
	at, _ := time.Parse(snapshotLayout, last.Saved) // this appliance has named it
	return alteration{snapshot: last.Snapshot, isListed: isListed, files: part.Altered, at: at}
}

// extend returns a later mass change, with the alteration as its start or its possible start. It weighs the two as
// the guard weighs its baselines.
func (a alteration) extend(b bound) bound {
	isSameIncident := isNamedBefore(a.snapshot, b.Snapshot) && b.raised().Sub(a.at) <= incidentGap
	switch {
	case a.files == 0 || !isSameIncident:
	case model.IsNearlyAll(b.Lost, b.Lost+a.files) || !a.isListed:
		b.Earlier = a.snapshot
		b.EarlierLost += a.files
	default:
		b.Alarm = model.Alarm{Kind: b.Kind, Snapshot: a.snapshot, Files: b.Files, Lost: b.Lost + a.files, Until: b.Until, Later: b.Snapshot}
	}
	return b
}

// lossSinceReversal compares a subvolume with its local snapshots since it was last restored. The result counts the
// largest loss, and names the newest snapshot that precedes all of it.
func (in rollbackPool) lossSinceReversal(ctx context.Context, live btrfs.Share) (model.Alarm, error) {
	last, _ := in.reversions.Last(live.UUID)
	since := seq.Filter(in.finder.takenOf(live.UUID), func(s model.Snapshot) bool { return s.Provenance.Rollback == last.Rollback })
	if restored, isLocal := in.finder.ownByLocal(last.To); isLocal && len(since) == 0 {
		since = append(since, restored.Snapshot)
	}
	loss := model.Alarm{Kind: model.MassChange}
	for _, s := range since {
		lost, files, err := countLost(ctx, in.Pool, live, s.Local)
		if in.wasPruned(err, s) {
			continue
		}
		if err != nil {
			return model.Alarm{}, fmt.Errorf("compare %s with snapshot %s: %w", live.Name, s.Name, err)
		}
		if lost >= loss.Lost {
			loss = model.Alarm{Kind: model.MassChange, Snapshot: s.Name, Lost: lost, Files: files}
		}
	}
	if loss.Snapshot == "" {
		return model.Alarm{}, control.Errorf(control.CodeSnapshotNotFound,
			"%s has been restored, but has no later snapshot that could show whether it is still intact.", live.Name).Hint("sudo btrmesh sync")
	}
	return loss, nil
}

// countLost counts the files of a snapshot that a subvolume lacks or has changed and, if there are any, all of its files.
func countLost(ctx context.Context, pool *pools.Pool, live btrfs.Share, snapshot btrfs.UUID) (lost, files int64, err error) {
	differences, err := pool.PlanRevert(ctx, btrfs.RevertRequest{Share: live, To: snapshot})
	lost = differences.Restored + differences.Replaced
	if err != nil || lost == 0 {
		return 0, 0, err
	}
	all, err := pool.CountChanges(ctx, btrfs.CountRequest{After: snapshot})
	return lost, all.Added, err
}
