package revert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/source"
)

// maxExtraPins limits how often one attempt pins a share again because programs write to it.
const maxExtraPins = 20

// Attempt is one execution of a recorded reversion.
type Attempt struct {
	model.Reversion
	pool  *pools.Pool
	tree  []source.Subvolume // its live subvolumes
	pin   model.Pin          // for further snapshots of tree
	saved []btrfs.Snapshot   // the pinned state that it starts from

	extra   []string // names of the further snapshots
	left    []string // see btrfs.RevertRequest.Left; relative to the share
	unmoved []finding.Notice
}

// pinTree pins the present state of the subvolumes of an attempt.
func (svc *Service) pinTree(ctx context.Context, a *Attempt) (pinned []btrfs.Snapshot, err error) {
	err = svc.Source.Save(ctx, a.pool, a.tree, a.pin, func(saved []btrfs.Snapshot) error {
		pinned = saved
		return nil
	})
	return pinned, err
}

// pinAgain pins what programs have written during an attempt, and returns the new snapshot of one subvolume.
func (svc *Service) pinAgain(ctx context.Context, a *Attempt, live btrfs.Share) (btrfs.UUID, error) {
	if len(a.extra) == maxExtraPins {
		return btrfs.UUID{}, errors.New("programs keep writing to the share; stop them first")
	}
	saved, err := svc.pinTree(ctx, a)
	if err != nil {
		return btrfs.UUID{}, err
	}
	a.extra = append(a.extra, saved[0].Name)
	return snapshotOf(saved, live)
}

// snapshotOf returns the local UUID of the snapshot of a subvolume among saved.
func snapshotOf(saved []btrfs.Snapshot, live btrfs.Share) (btrfs.UUID, error) {
	i := slices.IndexFunc(saved, func(s btrfs.Snapshot) bool { return s.ShareUUID == live.UUID })
	if i < 0 {
		return btrfs.UUID{}, fmt.Errorf("%s has no task that could keep its present state", live.Name)
	}
	return saved[i].UUID, nil
}

// InterimPins names the snapshots that were pinned while a reversion of the share was unfinished, if there are any.
func InterimPins(f *restore.Finder, r model.Reversion) []finding.Notice {
	var names []string
	for _, e := range f.Own {
		isInterim := e.Share == r.Root() && e.Provenance.Unfinished && restore.IsNamedBefore(r.Saved, e.Name)
		if isInterim && slices.ContainsFunc(e.Pins, model.Pin.SavesState) {
			names = append(names, e.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []finding.Notice{{Finding: finding.InterimPins{Snapshots: names, Before: r.Saved}}}
}

// ReadInterimPins is like InterimPins, for the snapshots that the pool has now.
func (svc *Service) ReadInterimPins(ctx context.Context, pool *pools.Pool, r model.Reversion) ([]finding.Notice, error) {
	f := svc.Restores.NewFinder(ctx)
	if err := svc.Restores.ReadOwn(ctx, f, pool); err != nil {
		return nil, err
	}
	return InterimPins(f, r), nil
}

// Notices says what became of the writes during an attempt.
func (a *Attempt) Notices() []finding.Notice {
	notices := slices.Clone(a.unmoved)
	if len(a.extra) > 0 {
		notices = append(notices, finding.Of(finding.WritesPinned{Snapshots: a.extra}))
	}
	if len(a.left) > 0 {
		notices = append(notices, finding.Of(finding.WritesLeft{Paths: slices.Compact(slices.Sorted(slices.Values(a.left)))}))
	}
	for _, part := range a.Parts {
		if part.Altered > 0 {
			where := cmp.Or(a.FolderOf(part), restore.PartName(part.Path))
			notices = append(notices, finding.Notice{Part: where, Finding: finding.ChangedSinceRollback{
				Snapshot: a.Snapshot, Count: int(part.Altered),
			}})
		}
	}
	return notices
}
