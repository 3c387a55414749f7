package api

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// findSubject resolves the name or path of a local share, the name of one of its tasks, or a local replica.
func (a *API) findSubject(ctx context.Context, given string) (snapshots.Subject, error) {
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return snapshots.Subject{}, err
	}
	_, share, shareErr := a.FindShare(ctx, given)
	named := seq.Filter(all, func(t state.Task) bool { return t.Name == given || (shareErr == nil && t.ShareUUID == share.UUID) })
	if len(named) == 0 { // the share may have been deleted
		named = seq.Filter(all, func(t state.Task) bool {
			return lifecycle.KindOf(t).OfShare() && spelling.Contains([]string{t.Share, t.PoolName + ":" + t.Share}, given)
		})
	}
	if len(named) > 0 {
		sameShare := func(t state.Task) bool { return t.Pool == named[0].Pool && t.ShareUUID == named[0].ShareUUID }
		if i := slices.IndexFunc(named, func(t state.Task) bool { return !sameShare(t) }); i >= 0 {
			return snapshots.Subject{}, fail.AmbiguousName(given, "task", []string{named[0].Name, named[i].Name})
		}
		return snapshots.Subject{Name: given, Tasks: seq.Filter(all, sameShare)}, nil
	}
	if shareErr == nil {
		return snapshots.Subject{}, problem.Errorf(problem.CodeSnapshotNotFound,
			"%s has no task, so btrmesh keeps no snapshots of it.", share.Name).
			Hint(hint.TaskAdd.For(given).Switch("--local-only").With("--every", "1h"))
	}
	r, err := a.findReplica(ctx, given)
	if err != nil && problem.AsError(err).Code != problem.CodeAmbiguous && !strings.Contains(given, "@") {
		err = shareErr
	}
	return snapshots.OfReplica(r), err
}

// Snapshots lists the snapshots of a share or replica, newest first.
func (a *API) Snapshots(ctx context.Context, req control.ListSnapshots) ([]control.Snapshot, error) {
	subject, err := a.findSubject(ctx, req.Share)
	if err != nil {
		return nil, err
	}
	listing, err := a.svc.Snapshots.List(ctx, subject)
	if err != nil {
		return nil, err
	}
	list := a.svc.View.Snapshots(noteGaps(ctx, listing))
	if r := subject.Replica; r != nil && !r.Pool.IsVault() {
		err = a.locateSnapshots(ctx, list, *r)
	}
	return list, err
}

// locateSnapshots gives the snapshots of a replica their directories and, if the pool has quotas, their sizes.
func (a *API) locateSnapshots(ctx context.Context, list []control.Snapshot, r inventory.Replica) error {
	pool, leave, err := a.Engine.Pools.Look(ctx, r.Pool)
	if err != nil {
		return err
	}
	defer leave()
	sizes, err := pool.Referenced()
	if err != nil {
		return fmt.Errorf("read the quota groups of pool %s: %w", r.Pool.Name, err)
	}
	byName := map[string]receive.Received{}
	for _, s := range r.Snapshots {
		byName[s.Dir] = s
	}
	for _, shown := range list {
		s, isListed := byName[shown.Name]
		if !isListed { // it has just arrived
			continue
		}
		shown.Copies[0].Path = r.DataPath(s)
		if bytes, isKnown := sizes[s.ID]; isKnown {
			shown.Copies[0].ReferencedBytes = &bytes
		}
	}
	return nil
}

// CreateSnapshot takes a snapshot of a share now.
func (a *API) CreateSnapshot(ctx context.Context, req control.CreateSnapshot) (control.SnapshotChange, error) {
	subject, err := a.findSubject(ctx, req.Share)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	var terms *snapshots.PinTerms
	if req.Pin || req.PinTerms != (control.PinTerms{}) {
		terms = new(snapshots.PinTerms(req.PinTerms))
	}
	change, err := a.svc.Snapshots.Create(ctx, subject, terms)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	return a.svc.View.PinChange(subject.Name, change, req.PinTerms), nil
}

// PinSnapshot protects a snapshot from deletion, here and in the places of its share.
func (a *API) PinSnapshot(ctx context.Context, req control.PinSnapshot) (control.SnapshotChange, error) {
	subject, err := a.findSubject(ctx, req.Share)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	kind := model.PinManual
	if req.ForPath {
		kind = model.PinPath
	}
	change, err := a.svc.Snapshots.Pin(ctx, subject, snapshots.PinRequest{
		PinTerms: snapshots.PinTerms(req.PinTerms), Snapshot: req.Snapshot, Kind: kind, WithCopies: req.WithCopies == nil || *req.WithCopies,
	})
	if err != nil {
		return control.SnapshotChange{}, err
	}
	return a.svc.View.PinChange(subject.Name, change, req.PinTerms), nil
}

// UnpinSnapshot removes the pins of a local snapshot.
func (a *API) UnpinSnapshot(ctx context.Context, req control.UnpinSnapshot) (control.SnapshotChange, error) {
	subject, err := a.findSubject(ctx, req.Share)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	change, err := a.svc.Snapshots.Unpin(ctx, subject, req.Snapshot, req.DryRun)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	shown := a.svc.View.UnpinChange(subject.Name, change)
	shown.Plan = req.Would("unpin snapshot %s of %s", phrase.Snapshot(change.Snapshots[0]), subject.Name)
	return shown, nil
}

// DeleteSnapshots deletes local snapshots.
func (a *API) DeleteSnapshots(ctx context.Context, req control.DeleteSnapshots) (control.SnapshotChange, error) {
	subject, err := a.findSubject(ctx, req.Share)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	change, err := a.svc.Snapshots.Delete(ctx, subject, snapshots.Selection{Snapshot: req.Snapshot, Before: req.Before}, req.DryRun)
	if err != nil {
		return control.SnapshotChange{}, err
	}
	shown := a.svc.View.SnapshotChange(subject.Name, change)
	if r := subject.Replica; r != nil && r.ID.Source == a.Me {
		shown.Place = a.Name() + ":" + r.Pool.Name
	}
	if req.DryRun {
		shown.Warnings = append(shown.Warnings, a.movedFileWarnings(ctx, subject.Replica, change)...)
		shown.Plan = apiview.DeletionPlan(shown)
		shown.Plan.Facts = append(shown.Plan.Facts, a.style().DeletedHistory(shown.History)...)
	}
	return shown, nil
}
