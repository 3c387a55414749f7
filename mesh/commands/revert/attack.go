package revert

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
)

// hasMassChange reports whether the share of a local task has a mass-change alarm, according to the last reports.
func (svc *Service) hasMassChange(name string) bool {
	inv := svc.Inventory.Current()
	return slices.ContainsFunc(inv.TasksOf(svc.Me), func(t inventory.Task) bool {
		return t.Name == name && len(restore.MassChanges(inv, t)) > 0
	})
}

// countAltered compares the result with its snapshots, and sets Altered in a.Parts. It fails on a mass change.
func (a *Attempt) countAltered(ctx context.Context) error {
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
		lost, files, err := CountLost(ctx, a.pool, inplace.RevertRequest{
			Share: live, To: part.To, Folder: a.FolderOf(part), From: part.From, Moved: movedOutOf(a.Parts, part.Path, live),
		})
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

// baselinePin keeps the first snapshot after the rollback of an attack, for changeSinceReversal.
func baselinePin(now time.Time) model.Pin {
	return model.Pin{Kind: model.PinManual, Note: "to notice a further attack", CreatedAt: now, Until: now.Add(model.IncidentGap), Local: true}
}

// CountLost counts the files of a snapshot that a subvolume lacks or has changed and, if there are any, all of its files.
func CountLost(ctx context.Context, pool *pools.Pool, compared inplace.RevertRequest) (lost, files int64, err error) {
	differences, err := pool.PlanRevert(ctx, compared)
	lost = differences.Restored + differences.Replaced
	if err != nil || lost == 0 {
		return 0, 0, err
	}
	all, err := pool.CountChanges(ctx, btrfs.CountRequest{After: compared.To})
	return lost, all.Added, err
}
