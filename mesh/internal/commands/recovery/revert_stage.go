package recovery

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/pools"
)

// staging brings the snapshots of some plans into their pools. A dry run fetches and holds nothing.
type staging struct {
	*Service
	progress progress
	dry      bool
	releases []func()
}

// close lets retention delete the snapshots again, unless a reversion has been recorded for them.
func (s *staging) close() {
	for _, release := range s.releases {
		release()
	}
}

// stage completes the steps of the plans. It fails if one of them cannot be carried out.
func (s *staging) stage(ctx context.Context, plans ...*revertPlan) error {
	for _, p := range plans { // before a long transfer
		if err := p.checkIdle(ctx); err != nil {
			return err
		}
	}
	need := map[*pools.Pool]int64{}
	for _, p := range plans {
		for _, step := range p.steps {
			if !step.changes() {
				continue
			}
			if err := s.stageStep(ctx, p, step); err != nil {
				return err
			}
			if err := p.checkRemovals(step); err != nil {
				return err
			}
			need[p.pool] += step.files.NeedBytes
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
func (p *revertPlan) checkIdle(ctx context.Context) error {
	for _, step := range p.steps {
		if !step.changes() || !step.isLive() {
			continue
		}
		if step.live.ReadOnly && !p.kind.IsTakeover() {
			return control.Errorf(control.CodeShareHandedOver, "%s is read-only, as after a handover.", step.live.Name).Hint("btrmesh status")
		}
		if err := checkIdleIn(ctx, p.pool, step.live.Share, p.folderOf(step)); err != nil {
			return p.explain(step, err)
		}
	}
	return nil
}

// checkRemovals fails if a staged step would remove files that its snapshot may once have had.
func (p *revertPlan) checkRemovals(step *revertStep) error {
	if !step.snapshot.Provenance.Edited || step.files.Removed == 0 || p.isVacant {
		return nil
	}
	return control.Errorf(control.CodeRestoreIncomplete, "restic has changed snapshot %s of %s, so it may lack files. Nothing was changed.",
		step.snapshot.Name, step.live.Name).
		Fact("returning to it would remove %s that may have existed at that time", control.Count(step.files.Removed, "file")).
		Hint(p.restoreBesideHint())
}

func (p *revertPlan) restoreBesideHint() string {
	root := p.root()
	return shell.Command("sudo btrmesh task restore %s --snapshot %s --as %s",
		root.live.tasks[0].Name, root.snapshot.Name, strings.ReplaceAll(root.live.Name, "/", "-")+"-restored")
}

// explain turns the refusals of package btrfs into errors for users.
func (p *revertPlan) explain(step *revertStep, err error) error {
	if busy, ok := errors.AsType[*btrfs.InUseError](err); ok {
		return errInUse(path.Join(step.live.Name, p.folderOf(step)), busy)
	}
	if errors.As(err, new(*btrfs.RootFileSystemError)) {
		return control.Errorf(control.CodeShareInUse, "%s is the root file system of the running system.", step.live.Name).
			Fact("restore it beside the original, and boot from that").Hint(p.restoreBesideHint())
	}
	if conflict, ok := errors.AsType[*btrfs.NestedConflictError](err); ok {
		return control.Errorf(control.CodeShareExists, "snapshot %s has other data where the subvolume %s is now.",
			step.snapshot.Name, path.Join(step.live.Name, conflict.Path)).Fact("move that subvolume out of the share, then repeat the command")
	}
	return p.explainFolder(err)
}

func errInUse(share string, busy *btrfs.InUseError) error {
	e := control.Errorf(control.CodeShareInUse, "files of %s are open for writing by %s.", share, strings.Join(busy.By, ", "))
	return e.Fact("stop those programs, then repeat the command")
}

func checkSpace(pool *pools.Pool, need int64) error {
	space, err := pool.Space()
	if err != nil {
		return fmt.Errorf("read the free space of pool %s: %w", pool.Name, err)
	}
	if uint64(need) > space.Free {
		return control.Errorf(control.CodeNoSpace, "pool %s has %s free, and the change needs about %s. Nothing was changed.",
			pool.Name, control.Size(space.Free), control.Size(uint64(need))).Hint("btrmesh space")
	}
	return nil
}

// stageStep brings the snapshot of a step into the pool, and counts the changes.
func (s *staging) stageStep(ctx context.Context, p *revertPlan, step *revertStep) error {
	name := path.Join(p.root().live.Name, step.path)
	copies := p.finder.sourcesOf(step.snapshot)
	remote := slices.IndexFunc(copies, func(c storedCopy) bool { return !c.isAtHand() })
	wouldFetch := s.dry && remote >= 0
	if wouldFetch {
		step.from = s.placeOf(copies[remote].shelf.Copy)
		copies = copies[:remote]
	}
	s.progress.step("%s: reading snapshot %s", name, step.snapshot.Name)
	err := p.obtain(ctx, copies, asIncrement, func(c storedCopy, subvolume receive.Received) error {
		local, err := s.keep(ctx, p, step, c, subvolume)
		if err != nil {
			return err
		}
		s.releases = append(s.releases, s.Catalog.InUse.Acquire(local))
		if err := s.compare(ctx, p, step, local); err != nil {
			return err
		}
		step.snapshot = c.Snapshot
		step.from = ""
		if !c.isAtHand() {
			step.from = s.placeOf(c.shelf.Copy)
		}
		return nil
	})
	switch {
	case !errors.Is(err, errNoIntactCopy):
		return p.explain(step, err)
	case wouldFetch:
		return nil
	default:
		return p.finder.errDamaged(step.snapshot, name)
	}
}

// keep makes the tasks of a step hold its snapshot, and returns the local UUID of that.
func (s *staging) keep(ctx context.Context, p *revertPlan, step *revertStep, c storedCopy, subvolume receive.Received) (btrfs.UUID, error) {
	names := p.holders(step)
	isPromoted := c.shelf != nil && c.isAtHand() && !step.isLive()
	switch {
	case s.dry || isPromoted:
		return c.Local, nil
	case len(names) == 0 && c.shelf != nil:
		return btrfs.UUID{}, fmt.Errorf("no task can keep snapshot %s of %s", c.Name, step.path)
	}
	return p.hold(ctx, c, subvolume, names...)
}

// compare counts the changes of a step towards the local snapshot to. It returns places.ErrUnreadable if the
// data that would be restored is damaged.
func (s *staging) compare(ctx context.Context, p *revertPlan, step *revertStep, to btrfs.UUID) (err error) {
	if step.isLive() {
		step.files, err = p.pool.PlanRevert(ctx, btrfs.RevertRequest{
			Share: step.live.Share, To: to, Keep: placeholders(p.parts(), step.path),
			Folder: p.folderOf(step), MayRemoveFolder: p.kind == model.Undone,
			Verify: !s.dry, Progress: s.progress.percent(step.live.Name, "checked"),
		})
	} else {
		step.files, err = s.countAll(ctx, p, to)
	}
	if errors.Is(err, syscall.EIO) {
		return places.ErrUnreadable
	}
	if err != nil {
		return err
	}
	step.to = to
	return nil
}

// countAll returns the changes of creating a subvolume from a snapshot, all of which must be readable.
func (s *staging) countAll(ctx context.Context, p *revertPlan, snapshot btrfs.UUID) (btrfs.Reversion, error) {
	all, err := p.pool.CountChanges(ctx, btrfs.CountRequest{After: snapshot})
	if err != nil {
		return btrfs.Reversion{}, err
	}
	files := btrfs.Reversion{Restored: all.Added, Bytes: all.Bytes}
	if s.dry {
		return files, nil
	}
	return files, p.readAll(ctx, snapshot)
}
