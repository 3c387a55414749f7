package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/catalog"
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
		if err := p.pool.CheckIdle(ctx, step.live.Share); err != nil {
			return p.explain(step, err)
		}
	}
	return nil
}

// explain turns the refusals of package btrfs into errors for users.
func (p *revertPlan) explain(step *revertStep, err error) error {
	root := p.root()
	beside := shell.Command("sudo btrmesh task restore %s --snapshot %s --as %s",
		root.live.tasks[0].Name, root.snapshot.Name, strings.ReplaceAll(root.live.Name, "/", "-")+"-restored")
	if busy, ok := errors.AsType[*btrfs.InUseError](err); ok {
		return errInUse(step.live.Name, busy)
	}
	if errors.As(err, new(*btrfs.RootFileSystemError)) {
		return control.Errorf(control.CodeShareInUse, "%s is the root file system of the running system.", step.live.Name).
			Fact("restore it beside the original, and boot from that").Hint(beside)
	}
	if conflict, ok := errors.AsType[*btrfs.NestedConflictError](err); ok {
		return control.Errorf(control.CodeShareExists, "snapshot %s has other data where the subvolume %s is now.",
			step.snapshot.Name, path.Join(step.live.Name, conflict.Path)).Fact("move that subvolume out of the share, then repeat the command")
	}
	return err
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

// stageStep tries the intact copies of a snapshot, cheapest first.
func (s *staging) stageStep(ctx context.Context, p *revertPlan, step *revertStep) error {
	name := path.Join(p.root().live.Name, step.path)
	var failure error
	foundDamage := false
	for _, c := range p.finder.intactCopiesOf(step.snapshot) {
		if !c.isAtHand() {
			step.from = s.Peers.NameOf(c.shelf.Copy.ID.Holder) + ":" + c.shelf.Copy.PoolName
		}
		if !c.isAtHand() && s.dry {
			return nil
		}
		s.progress.step("%s: reading snapshot %s", name, c.Name)
		local, err := s.obtain(ctx, p, step, c, !foundDamage)
		if mayNeedFullFetch := !c.isAtHand() && !foundDamage && isSendFailure(err); mayNeedFullFetch {
			s.Log.Warn("incremental fetch failed; fetching the whole snapshot", "share", name, "snapshot", c.Name, "err", err)
			local, err = s.obtain(ctx, p, step, c, false)
		}
		if err == nil {
			err = s.compare(ctx, p, step, local)
		}
		switch {
		case err == nil:
			step.snapshot = c.Snapshot
			return nil
		case errors.Is(err, places.ErrUnreadable):
			p.finder.noteUnreadable(c)
			foundDamage = true
		case ctx.Err() != nil || !local.IsZero(): // another copy would fail in the same way
			return p.explain(step, err)
		case failure == nil:
			failure = err
		}
	}
	return cmp.Or(failure, p.finder.checkIntact(step.snapshot, name), error(fail.NoSnapshotsFound(name)))
}

// isSendFailure reports whether a holder could not produce a stream although it can read the snapshot. The kernel fails on
// some series of directory renames, more often when the parent is the newer snapshot.
func isSendFailure(err error) bool {
	return err != nil && !errors.Is(err, places.ErrUnreadable) && control.AsError(err).Code == control.CodeRunFailed
}

// obtain returns the local UUID of a subvolume in the pool that equals a copy, and that the tasks of the step hold.
// increment allows a transfer to build on a local snapshot.
func (s *staging) obtain(ctx context.Context, p *revertPlan, step *revertStep, c storedCopy, increment bool) (btrfs.UUID, error) {
	var names []string
	for _, t := range p.holders(step) {
		names = append(names, t.Name)
	}
	switch {
	case c.shelf == nil:
		return s.holdOwn(ctx, p, c, names)
	case c.isAtHand() && (s.dry || !step.isLive()):
		s.releases = append(s.releases, s.Catalog.InUse.Acquire(c.Local))
		return c.Local, nil
	case len(names) == 0:
		return btrfs.UUID{}, fmt.Errorf("no task can keep snapshot %s of %s", c.Name, step.path)
	case c.isAtHand():
		entries := c.shelf.stored.Entries
		i := slices.IndexFunc(entries, func(e catalog.Entry) bool { return e.Local == c.Local })
		if i < 0 {
			return btrfs.UUID{}, fmt.Errorf("snapshot %s changed meanwhile; repeat the command", c.Name)
		}
		return s.holdCopy(ctx, p.pool, entries[i], names)
	}
	order := places.Order{
		Replica: c.shelf.Replica, Name: c.Name, Origin: c.Origin, Into: p.pool, Increment: increment, Progress: s.progress.count,
	}
	if c.assumed {
		order.Origin = btrfs.UUID{}
	}
	var local btrfs.UUID
	err := s.Holders.OfCopy(c.shelf.Copy).Fetch(ctx, order, func(got receive.Received) (err error) {
		local, err = s.holdCopy(ctx, p.pool, catalog.Entry{Snapshot: c.Snapshot, Received: got}, names)
		return err
	})
	if err != nil {
		return btrfs.UUID{}, err
	}
	return local, nil
}

func (s *staging) holdOwn(ctx context.Context, p *revertPlan, c storedCopy, tasks []string) (btrfs.UUID, error) {
	s.releases = append(s.releases, s.Catalog.InUse.Acquire(c.Local))
	if _, err := p.pool.Subvolume(c.Local); err != nil { // retention may just have deleted it; another place can supply it
		return btrfs.UUID{}, fmt.Errorf("find local snapshot %s: %w", c.Name, err)
	}
	unmodified, err := p.pool.IsAsTaken(ctx, c.source.Source)
	if err != nil {
		return btrfs.UUID{}, fmt.Errorf("check local snapshot %s: %w", c.Name, err)
	}
	if !unmodified {
		p.finder.noteModified(c)
		return btrfs.UUID{}, places.ErrUnreadable
	}
	if s.dry {
		return c.Local, nil
	}
	return c.Local, holdFor(ctx, p.pool, c.source.Source, tasks)
}

func (s *staging) holdCopy(ctx context.Context, pool *pools.Pool, of catalog.Entry, tasks []string) (btrfs.UUID, error) {
	snap, err := s.Catalog.In(pool).HoldCopy(ctx, of, tasks[0])
	if err != nil {
		return btrfs.UUID{}, fmt.Errorf("keep snapshot %s: %w", of.Name, err)
	}
	s.releases = append(s.releases, s.Catalog.InUse.Acquire(snap.UUID))
	return snap.UUID, holdFor(ctx, pool, snap, tasks[1:])
}

func holdFor(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, tasks []string) error {
	for _, name := range tasks {
		if snap.HeldBy(name) {
			continue
		}
		if err := pool.HoldSnapshot(ctx, snap, name); err != nil {
			return fmt.Errorf("keep snapshot %s for %s: %w", snap.Name, name, err)
		}
	}
	return nil
}

// compare counts the changes of a step towards the local snapshot to. It returns places.ErrUnreadable if the
// data that would be restored is damaged.
func (s *staging) compare(ctx context.Context, p *revertPlan, step *revertStep, to btrfs.UUID) (err error) {
	if step.isLive() {
		step.files, err = p.pool.PlanRevert(ctx, btrfs.RevertRequest{
			Share: step.live.Share, To: to, Keep: placeholders(p.parts(), step.path),
			Verify: !s.dry, Progress: s.progress.percent(step.live.Name, "checked"),
		})
	} else {
		step.files, err = s.countAll(ctx, p.pool, to)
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
func (s *staging) countAll(ctx context.Context, pool *pools.Pool, snapshot btrfs.UUID) (btrfs.Reversion, error) {
	all, err := pool.CountChanges(ctx, btrfs.CountRequest{After: snapshot})
	if err != nil {
		return btrfs.Reversion{}, err
	}
	files := btrfs.Reversion{Restored: all.Added, Bytes: all.Bytes}
	if s.dry {
		return files, nil
	}
	return files, readAll(ctx, pool, snapshot, s.progress.count)
}
