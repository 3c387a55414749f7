package revert

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/ignore"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/replication/places"
)

// Staging brings the snapshots of some plans into their pools. A dry run fetches and holds nothing.
type Staging struct {
	progress restore.Progress
	dry      bool
	releases []func()
}

// NewStaging returns a Staging, which the caller must close.
func NewStaging(p restore.Progress, dry bool) *Staging { return &Staging{progress: p, dry: dry} }

// Close lets retention delete the snapshots again, unless a reversion has been recorded for them.
func (s *Staging) Close() {
	for _, release := range s.releases {
		release()
	}
}

// Stage completes the steps of the plans. It fails if one of them cannot be carried out.
func (s *Staging) Stage(ctx context.Context, plans ...*Plan) error {
	for _, p := range plans { // before a long transfer
		if err := p.checkIdle(ctx); err != nil {
			return err
		}
	}
	need := map[*pools.Pool]int64{}
	for _, p := range plans {
		for _, step := range p.Steps {
			if !step.HasSnapshot() {
				continue
			}
			if err := s.StageStep(ctx, p, step); err != nil {
				return err
			}
			if err := p.checkRemovals(step); err != nil {
				return err
			}
			need[p.Pool] += step.Files.NeedBytes
		}
	}
	for pool, bytes := range need {
		if err := checkSpace(pool, bytes); err != nil {
			return err
		}
	}
	return nil
}

// checkIdle fails if a subvolume that would change is in use or read-only.
func (p *Plan) checkIdle(ctx context.Context) error {
	for _, step := range p.Steps {
		if !step.HasSnapshot() || !step.IsLive() {
			continue
		}
		if step.Live.ReadOnly && !p.Kind.IsTakeover() {
			return problem.Errorf(problem.CodeShareHandedOver, "%s is read-only, as after a handover.", step.Live.Name).Hint(hint.Status).
				Hint(hint.Restore.For(step.Live.Name).With("--as", step.Live.Name+"-restored").Intro("if it is an archive, restore it beside itself"))
		}
		if err := CheckIdle(ctx, p.Pool, step.Live.Share, p.folderOf(step)); err != nil {
			return p.explain(step, err)
		}
	}
	return nil
}

// checkRemovals fails if a staged step would remove files that its snapshot may once have had.
func (p *Plan) checkRemovals(step *Step) error {
	if !step.Snapshot.Provenance.Edited || step.Files.Removed == 0 || p.isVacant {
		return nil
	}
	return problem.Errorf(problem.CodeRestoreIncomplete, "restic has changed snapshot %s of %s, so it may lack files. Nothing was changed.",
		phrase.Snapshot(step.Snapshot.Name), step.Live.Name).
		Fact("returning to it would remove %s that may have existed at that time", quantity.Count(step.Files.Removed, "file")).
		Hint(p.restoreBesideHint())
}

func (p *Plan) restoreBesideHint() hint.Hint {
	root := p.Root()
	return hint.Restore.For(root.Live.Tasks[0].Name).With("--at", root.Snapshot.Name).
		With("--as", strings.ReplaceAll(root.Live.Name, "/", "-")+"-restored")
}

// explain turns the refusals of package btrfs into errors for users.
func (p *Plan) explain(step *Step, err error) error {
	if busy, ok := errors.AsType[*btrfs.InUseError](err); ok {
		return ExplainInUse(path.Join(step.Live.Name, p.folderOf(step)), busy)
	}
	if errors.As(err, new(*btrfs.RootFileSystemError)) {
		return problem.Errorf(problem.CodeShareInUse, "%s is the root file system of the running system.", step.Live.Name).
			Fact("restore it beside the original, and boot from that").Hint(p.restoreBesideHint())
	}
	if conflict, ok := errors.AsType[*inplace.NestedConflictError](err); ok {
		return problem.Errorf(problem.CodeShareExists, "snapshot %s has other data where the subvolume %s is now.",
			phrase.Snapshot(step.Snapshot.Name), path.Join(step.Live.Name, conflict.Path)).
			Fact("move that subvolume out of the share, then repeat the command")
	}
	if conflict, ok := errors.AsType[*inplace.IgnoredConflictError](err); ok {
		return problem.Errorf(problem.CodeShareExists, "snapshot %s has a file where the folder %s is now, and that has ignored files.",
			phrase.Snapshot(step.Snapshot.Name), shell.EscapePath(path.Join(step.Live.Name, conflict.Path))).
			Fact("move that folder out of the share, then repeat the command")
	}
	return p.explainFolder(err)
}

// ExplainInUse returns the error for a share that programs have open for writing.
func ExplainInUse(share string, busy *btrfs.InUseError) error {
	e := problem.Errorf(problem.CodeShareInUse, "files of %s are open for writing by %s.", share, strings.Join(busy.By, ", "))
	return e.Fact("stop those programs, then repeat the command")
}

func checkSpace(pool *pools.Pool, need int64) error {
	space, err := pool.Space()
	if err != nil {
		return fmt.Errorf("read the free space of pool %s: %w", pool.Name, err)
	}
	if uint64(need) > space.Free {
		return problem.Errorf(problem.CodeNoSpace, "pool %s has %s free, and the change needs about %s. Nothing was changed.",
			pool.Name, phrase.Size(space.Free), phrase.Size(uint64(need))).Hint(hint.Space)
	}
	return nil
}

// StageStep brings the snapshot of a step into the pool, and counts the changes.
func (s *Staging) StageStep(ctx context.Context, p *Plan, step *Step) error {
	name := path.Join(p.Root().Live.Name, step.Path)
	if step.dir != "" && step != p.Root() {
		return s.stageFolder(ctx, p, step)
	}
	copies := p.Finder.SourcesOf(step.Snapshot)
	remote := slices.IndexFunc(copies, func(c restore.StoredCopy) bool { return !c.IsAtHand() })
	wouldFetch := s.dry && remote >= 0
	if wouldFetch {
		step.from = p.PlaceOf(copies[remote].Shelf.Copy)
		copies = copies[:remote]
	}
	s.progress.Step("%s: reading snapshot %s", name, step.Snapshot.Name)
	err := p.Obtain(ctx, copies, restore.AsIncrement, func(c restore.StoredCopy, subvolume receive.Received) error {
		local, err := s.keep(ctx, p, step, c, subvolume)
		if err != nil {
			return err
		}
		s.releases = append(s.releases, p.Catalog.InUse.Acquire(local))
		if err := s.compare(ctx, p, step, local, c.Provenance.Ignored); err != nil {
			return err
		}
		step.Snapshot = c.Snapshot
		step.from = ""
		if !c.IsAtHand() {
			step.from = p.PlaceOf(c.Shelf.Copy)
		}
		return nil
	})
	switch {
	case !errors.Is(err, restore.ErrNoIntactCopy):
		return p.explain(step, err)
	case wouldFetch:
		return p.previewFolders(step)
	case len(copies) > 0 && !copies[0].IsFiltered() && slices.ContainsFunc(p.Finder.SourcesOf(step.Snapshot), restore.StoredCopy.IsFiltered):
		return s.StageStep(ctx, p, step) // all whole copies have turned out to be damaged
	default:
		return p.Finder.DamageError(step.Snapshot, name)
	}
}

// stageFolder counts the changes of a part that gets a folder of a snapshot which is already in the pool.
func (s *Staging) stageFolder(ctx context.Context, p *Plan, step *Step) error {
	to := step.Snapshot.Local
	if step.outer != nil {
		step.Snapshot = step.outer.Snapshot
		to = step.outer.To
	}
	if to.IsZero() { // a dry run has not fetched it
		return nil
	}
	if err := CheckIdle(ctx, p.Pool, step.Live.Share, ""); err != nil {
		return p.explain(step, err)
	}
	err := s.compare(ctx, p, step, to, step.Snapshot.Provenance.Ignored)
	if errors.Is(err, places.ErrUnreadable) {
		return p.Finder.DamageError(step.Snapshot, step.Live.Name)
	}
	return p.explain(step, err)
}

// keep makes the tasks of a step hold its snapshot, and returns the local UUID of that.
func (s *Staging) keep(ctx context.Context, p *Plan, step *Step, c restore.StoredCopy, subvolume receive.Received) (btrfs.UUID, error) {
	names := p.holders(step)
	isPromoted := c.Shelf != nil && c.IsAtHand() && !step.IsLive()
	switch {
	case s.dry || isPromoted:
		return c.Local, nil
	case len(names) == 0 && c.Shelf != nil:
		return btrfs.UUID{}, fmt.Errorf("no task can keep snapshot %s of %s", c.Name, step.Path)
	}
	return p.Hold(ctx, c, subvolume, names...)
}

// compare counts the changes of a step towards the local snapshot to. It returns places.ErrUnreadable if the
// data that would be restored is damaged.
func (s *Staging) compare(ctx context.Context, p *Plan, step *Step, to btrfs.UUID, ignored ignore.Filter) (err error) {
	if step.IsLive() {
		step.Files, err = p.planAroundFolders(ctx, step, inplace.RevertRequest{
			Share: step.Live.Share, To: to, From: step.dir, Ignored: ignored, Keep: placeholders(p.parts(), step.Path),
			Folder: p.folderOf(step), MayRemoveFolder: p.Kind == model.Undone, Gaps: step.gaps(), KeepsReadable: p.KeepsReadable,
			Verify: !s.dry, Progress: s.progress.Percent(step.Live.Name, "checked"),
		})
	} else {
		step.Files, err = s.countAll(ctx, p, to)
	}
	if errors.Is(err, syscall.EIO) {
		return places.ErrUnreadable
	}
	if err != nil {
		return err
	}
	step.To = to
	return nil
}

// countAll returns the changes of creating a subvolume from a snapshot, all of which must be readable.
func (s *Staging) countAll(ctx context.Context, p *Plan, snapshot btrfs.UUID) (inplace.Reversion, error) {
	all, err := p.Pool.CountChanges(ctx, btrfs.CountRequest{After: snapshot})
	if err != nil {
		return inplace.Reversion{}, err
	}
	files := inplace.Reversion{Restored: all.Added, Bytes: all.Bytes}
	if s.dry {
		return files, nil
	}
	return files, p.ReadAll(ctx, snapshot)
}
