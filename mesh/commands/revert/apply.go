package revert

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/source"
	"btrmesh/state"
)

// savedPinDuration is how long the state before a reversion stays pinned.
const savedPinDuration = 30 * 24 * time.Hour

// SavedPin returns the pin for the state that a plan replaces.
func (svc *Service) SavedPin(p *Plan) model.Pin {
	pin := model.Pin{Kind: model.PinManual, Note: model.NoteSavedState + string(p.Kind), CreatedAt: svc.Now(), Local: true}
	if p.Folder != "" {
		pin.Note = noteSavedFolder + p.Folder
	}
	if !p.KeepSaved && !p.LeavesWork {
		pin.Until = pin.CreatedAt.Add(savedPinDuration)
	}
	return pin
}

// Begin pins the present state of a staged plan and records its reversion.
func (svc *Service) Begin(ctx context.Context, p *Plan) (Attempt, error) {
	if err := p.checkIdle(ctx); err != nil {
		return Attempt{}, err
	}
	p.Progress.Step("%s: saving the present state", p.Root().Live.Name)
	snapshots := svc.Catalog.In(p.Pool)
	root := p.Root().Snapshot
	r := model.Reversion{Kind: p.Kind, Snapshot: root.Name, Taken: root.Taken, Source: p.Source, Folder: p.Folder, Parts: p.parts()}
	var tree []source.Subvolume
	for _, step := range seq.Filter(p.Steps, (*Step).IsLive) {
		tasks, err := svc.bind(step.Live)
		if err != nil {
			return Attempt{}, err
		}
		tree = append(tree, source.Subvolume{Share: step.Live.Share, Task: tasks[0]})
	}
	pin := svc.SavedPin(p)
	pin.UniqueWork = p.LeavesWork
	if p.replaces != nil {
		pin.Note = interruptedNote(*p.replaces)
	}
	var pinned []btrfs.Snapshot
	err := svc.Source.Save(ctx, p.Pool, tree, pin, func(saved []btrfs.Snapshot) error {
		pinned = saved
		r.Saved = saved[0].Name
		for i, step := range p.Steps {
			var left model.Provenance
			if n := slices.IndexFunc(saved, func(s btrfs.Snapshot) bool { return s.ShareUUID == step.Live.UUID }); n >= 0 {
				r.Parts[i].Saved = saved[n].UUID
				provenance, err := snapshots.ProvenanceOf(saved[n])
				if err != nil {
					return err
				}
				left = provenance
			}
			if step.HasSnapshot() {
				r.Parts[i].Rollback, r.Parts[i].Forks = p.positionAfter(step, left)
			}
			if step.HasSnapshot() && step.dir == "" {
				r.Parts[i].Lineage = step.Snapshot.Lineage
				r.Parts[i].ID = step.Snapshot.ShareID()
			}
		}
		if p.replaces != nil {
			r = keepingSaved(r, *p.replaces)
		}
		reversions, err := snapshots.Reversions()
		if err != nil {
			return err
		}
		last, _ := reversions.OfFolder(r.Root(), r.Folder)
		r.FirstSaved = r.FirstSavedAfter(last)
		return snapshots.NoteReversion(r)
	})
	if err != nil {
		t := tree[0].Task
		return Attempt{}, svc.Contact.Explainer(t.Target, t).Explain(err)
	}
	pin.Note = interruptedNote(r)
	pin.UniqueWork = false
	return Attempt{Reversion: r, pool: p.Pool, tree: tree, pin: pin, saved: pinned}, nil
}

func interruptedNote(r model.Reversion) string {
	return model.NoteInterruptedState + describeKind(r.Kind)
}

// positionAfter returns what the later snapshots of a subvolume say about its history. left is the provenance of
// its present state.
func (p *Plan) positionAfter(step *Step, left model.Provenance) (model.Rollback, model.Forks) {
	to := step.Snapshot
	rollback := model.Rollback{
		To: to.Origin, Share: to.Share, Sequence: to.Provenance.Sequence, Left: left.Sequence, BeforeAlarm: p.BeforeAlarm,
	}
	switch {
	case !step.IsLive():
		return rollback, model.ForksOfRestore(to, step.declined)
	case p.isVacant: // only its empty state is given up, and no later work of the lost share
		rollback.Share = step.Live.UUID
		rollback.Sequence = 0
		return rollback, model.ForksOfRestore(to, nil)
	case !p.Kind.IsTakeover() && p.takesUpNewerWork(step, left):
		return rollback, left.Forks.Joining(to)
	case !p.Kind.IsTakeover():
		return rollback, left.Forks
	}
	// The other appliance continued this subvolume's history, so only the work since then is given up.
	rollback.Share = step.Live.UUID
	rollback.Sequence = left.Sequence
	for _, fork := range to.Provenance.Forks {
		if fork.Share == step.Live.UUID {
			rollback.Sequence = fork.Sequence
		}
	}
	return rollback, left.Forks.Joining(to)
}

// takesUpNewerWork reports whether a rollback gives a subvolume the work that its restore had left out.
func (p *Plan) takesUpNewerWork(step *Step, left model.Provenance) bool {
	isOfWholeSubvolume := p.Folder == "" && step.dir == ""
	live := model.Snapshot{Share: step.Live.UUID, Provenance: left}
	hasBranched := step.Snapshot.Share != live.Share && model.Compare(live.Position(), step.Snapshot.Position()) == model.Diverged
	return isOfWholeSubvolume && hasBranched
}

// keepingSaved returns r with the saved state of the unfinished reversion that it replaces, because the present
// state is only half restored.
func keepingSaved(r, unfinished model.Reversion) model.Reversion {
	r.Saved = unfinished.Saved
	for i, part := range r.Parts {
		if earlier, found := unfinished.Part(part.Share); found {
			r.Parts[i].Saved = earlier.Saved
		}
	}
	return r
}

// carryOut does the work of a recorded reversion. It may be repeated after any interruption.
func (svc *Service) carryOut(ctx context.Context, a *Attempt, p restore.Progress) error {
	pool := a.pool
	r := a.Reversion
	root, err := pool.ShareByUUID(ctx, r.Root())
	if err != nil {
		return fmt.Errorf("find the share: %w", err)
	}
	for _, part := range r.Parts {
		name := path.Join(root.Name, part.Path)
		if err := svc.revertPart(ctx, a, part, name, p); err != nil {
			return unfinished(pool, r, root.Name, err)
		}
	}
	if r.Kind == model.RolledBack {
		if err := a.countAltered(ctx); err != nil {
			return unfinished(pool, r, root.Name, err)
		}
		r.Parts = a.Parts
	}
	if r.Kind.IsTakeover() {
		if err := svc.freezeArchives(ctx, pool, r); err != nil {
			return unfinished(pool, r, root.Name, err)
		}
	}
	r.Finished = true
	if err := svc.Catalog.In(pool).NoteReversion(r); err != nil {
		return unfinished(pool, r, root.Name, err)
	}
	event.ShareReverted(path.Join(root.Name, r.Folder), pool.Name, string(r.Kind), r.Snapshot, r.Saved).Publish(svc.Log)
	if err := svc.sendResult(ctx, pool, root.Name, r); err != nil { // the next run takes a snapshot instead
		svc.Log.Warn("no snapshot taken of the restored share", "kind", r.Kind, "share", root.Name, "err", err)
	}
	return nil
}

func (svc *Service) revertPart(ctx context.Context, a *Attempt, part model.RevertedPart, name string, p restore.Progress) error {
	live, err := a.pool.ShareByUUID(ctx, part.Share)
	if part.Share.IsZero() || errors.Is(err, fs.ErrNotExist) {
		return svc.createPart(ctx, a.pool, a.Reversion, part, name)
	}
	if err != nil {
		return err
	}
	if a.Kind.IsTakeover() {
		if err := svc.reclaim(ctx, a.pool, a.Reversion, part, live); err != nil {
			return err
		}
	}
	if part.To.IsZero() {
		return nil
	}
	if a.Kind.IsTakeover() && live.Name != name { // see followRenames
		if err := svc.Restores.RenamePart(a.pool, live, name); err != nil { // something may be mounted there
			a.unmoved = append(a.unmoved, finding.Notice{Part: part.Path, Finding: finding.PartNotMoved{
				Name: live.Name, Problem: phrase.Cause(err),
			}})
		}
		if live, err = a.pool.ShareByUUID(ctx, part.Share); err != nil {
			return err
		}
	}
	saved, err := snapshotOf(a.saved, live)
	if err != nil {
		return err
	}
	_, err = a.pool.Revert(ctx, inplace.RevertRequest{
		Share: live, To: part.To, Ignored: part.Ignored, Keep: placeholders(a.Parts, part.Path), Progress: p.Percent(name, "restored"),
		Folder: a.FolderOf(part), MayRemoveFolder: a.Kind == model.Undone, Gaps: part.Gaps, KeepsReadable: part.KeepsReadable,
		From: part.From, Moved: movedOutOf(a.Parts, part.Path, live),
		Saved:     saved,
		SaveAgain: func() (btrfs.UUID, error) { return svc.pinAgain(ctx, a, live) },
		Left:      func(file string) { a.left = append(a.left, path.Join(part.Path, file)) },
	})
	return err
}

// createPart creates a nested subvolume that the share lacks, unless an earlier attempt has done so.
func (svc *Service) createPart(ctx context.Context, pool *pools.Pool, r model.Reversion, part model.RevertedPart, name string) (err error) {
	if _, err := pool.Share(ctx, name); err == nil || part.To.IsZero() || part.From != "" { // see movedOutOf
		return nil
	}
	from, err := pool.Subvolume(part.To)
	if err != nil {
		return fmt.Errorf("find the snapshot of %s: %w", name, err)
	}
	assembly, err := pool.Assemble()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, assembly.Close()) }()
	snapshot := receive.Received{ID: from.ID, UUID: from.UUID, Dir: r.Snapshot}
	created, clonedFrom, err := svc.Restores.AddSubvolume(ctx, pool, assembly, snapshot, ".", name)
	if err != nil {
		return err
	}
	restoration := model.Restoration{
		ID: part.ID, Of: part.Rollback.Share, Lineage: part.Lineage, Forks: part.Forks,
		Promoted: r.Kind.IsTakeover(), InPlace: !r.Kind.IsTakeover(), ClonedFrom: clonedFrom,
	}
	if err := svc.Catalog.In(pool).NoteRestore(created, restoration); err != nil {
		return err
	}
	if r.Kind.IsTakeover() {
		if err := markReplica(ctx, pool, r, part, created, name); err != nil {
			return err
		}
	}
	return assembly.Publish(ctx, name)
}

// sendResult takes a snapshot of the reverted share and has its tasks send it. Until then, the newest snapshot
// would be the state that was given up.
func (svc *Service) sendResult(ctx context.Context, pool *pools.Pool, root string, r model.Reversion) error {
	shares, err := svc.BoundShares(ctx, pool)
	if err != nil {
		return err
	}
	var tree []source.Subvolume
	var senders [][]state.Task
	for _, part := range r.Parts {
		s, hasTask := shares[path.Join(root, part.Path)]
		if !hasTask || s.Namesake {
			continue
		}
		tasks, err := svc.bind(s)
		if err != nil {
			return err
		}
		tree = append(tree, source.Subvolume{Share: s.Share, Task: tasks[0]})
		senders = append(senders, seq.Filter(tasks, func(t state.Task) bool { return t.Enabled }))
	}
	if len(tree) == 0 {
		return nil
	}
	var pin model.Pin
	hasAlarm := func(s source.Subvolume) bool { return svc.hasMassChange(s.Task.Name) }
	if r.Kind == model.RolledBack && slices.ContainsFunc(tree, hasAlarm) {
		pin = baselinePin(svc.Now())
	}
	return svc.Source.Save(ctx, pool, tree, pin, func(taken []btrfs.Snapshot) error {
		for i, snap := range slices.Backward(taken) { // parts first, so that they are sent first
			if err := svc.Source.Send(ctx, pool, snap, senders[i]); err != nil {
				return err
			}
		}
		return nil
	})
}
