package source

import (
	"context"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
)

// snapshotTree returns a snapshot of share that t holds, and that has every write before asOf. The other tasks of
// the tree get theirs too. It takes new snapshots only if no existing ones meet the demand, whichever place those
// were taken for.
func (svc *Service) snapshotTree(
	ctx context.Context, pool *pools.Pool, t state.Task, share btrfs.Share, wants demand,
) (snap btrfs.Snapshot, asOf time.Time, err error) {
	tr, err := svc.widestTreeOf(ctx, pool, t, share)
	if err != nil {
		return snap, asOf, err
	}
	done, err := svc.takeTurns(ctx, tr.shares()...)
	if err != nil {
		return snap, asOf, err
	}
	defer done()
	own := tr.index(share.UUID)
	jobs, asOf, err := svc.findReusable(ctx, pool, tr, own, wants)
	if err != nil {
		return snap, asOf, err
	}
	if retriesHooks := svc.rounds.takeRetry(t); jobs != nil && !retriesHooks {
		err := svc.distribute(ctx, pool, tr, jobs)
		if err == nil {
			return jobs[own].Snapshot, asOf, nil
		}
		svc.Log.Info("cannot hold an existing snapshot; taking another", "task", t.Name, "err", err) // it may just have been pruned
	}
	err = svc.betweenHooks(ctx, tr[0].tasks[0], tr[0].share, func() error {
		asOf = svc.Now()
		done, err := svc.poolTurns.Take(ctx, pool.UUID)
		if err != nil {
			return err
		}
		defer done()
		if err := svc.checkNotReverting(pool, tr.shares()...); err != nil {
			return err
		}
		suspects, err := svc.suspects(tr)
		if err != nil {
			return err
		}
		if jobs, err = svc.take(ctx, pool, tr, tr.firstHolder, suspects); err != nil {
			return err
		}
		svc.record(ctx, pool, tr, jobs)
		return nil
	})
	if err != nil {
		return snap, asOf, err
	}
	_ = svc.distribute(ctx, pool, tr, jobs) // a member that fails reports that in its own run
	return jobs[own].Snapshot, asOf, jobs[own].Err
}

// take takes a snapshot of each member. The caller must keep the turn of the pool until it has called record, because runs can
// see a snapshot before it has its record.
func (svc *Service) take(
	ctx context.Context, pool *pools.Pool, tr tree, holder func(state.Task) string, suspects map[btrfs.UUID][]btrfs.Gap,
) ([]*btrfs.SnapshotJob, error) {
	jobs := make([]*btrfs.SnapshotJob, len(tr))
	for i, m := range tr {
		jobs[i] = &btrfs.SnapshotJob{Share: m.share, Task: holder(m.tasks[0]), Suspects: suspects[m.share.UUID]}
		if err := svc.Catalog.In(pool).BeginEpoch(ctx, m.share.UUID); err != nil { // a copy is still better than none
			svc.Log.Warn("epoch not recorded", "share", m.share.Name, "err", err)
		}
	}
	if len(jobs) == 1 && len(jobs[0].Suspects) == 0 { // SnapshotAll is optional
		jobs[0].Snapshot, jobs[0].Err = pool.Snapshot(ctx, jobs[0].Share, jobs[0].Task, svc.Now())
	} else if err := pool.SnapshotAll(ctx, jobs, svc.Now()); err != nil {
		return nil, err
	}
	for _, job := range jobs {
		if job.Err == nil {
			svc.clearSuspects(job)
		}
	}
	return jobs, nil
}

func originsByShare(jobs []*btrfs.SnapshotJob) map[btrfs.UUID]btrfs.UUID {
	origins := map[btrfs.UUID]btrfs.UUID{}
	for _, job := range jobs {
		origins[job.Share.UUID] = job.Snapshot.Origin
	}
	return origins
}

// hasOneTask reports whether no other task depends on the snapshot, which then need not join a backlog.
func (tr tree) hasOneTask() bool { return len(tr) == 1 && len(tr[0].tasks) == 1 }

// firstHolder returns the first hold that t gets on its snapshot.
func (tr tree) firstHolder(t state.Task) string {
	if t.LocalOnly || tr.hasOneTask() {
		return t.Name
	}
	return catalog.BacklogHolder(t.Name)
}

// distribute gives the tasks of a tree the snapshots that they do not hold yet. It stores each failure in its
// job, and returns them all.
func (svc *Service) distribute(ctx context.Context, pool *pools.Pool, tr tree, jobs []*btrfs.SnapshotJob) (err error) {
	ctx = context.WithoutCancel(ctx)
	for i, job := range slices.Backward(jobs) { // parts first, so that they are sent first
		for _, t := range tr[i].tasks {
			switch {
			case job.Err != nil, job.Snapshot.HeldBy(t.Name):
				continue
			case tr.hasOneTask(), job.Snapshot.Origin == t.Base:
				job.Err = pool.HoldSnapshot(ctx, job.Snapshot, t.Name)
			default:
				job.Err = svc.enqueue(ctx, pool, job.Snapshot, t)
			}
			job.Snapshot.Tasks = slices.Concat(job.Snapshot.Tasks, []string{t.Name, tr.firstHolder(t)})
		}
		err = errors.Join(err, job.Err)
	}
	return err
}

// enqueue adds a snapshot to the backlog of t, and starts t if it is able to send.
func (svc *Service) enqueue(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, t state.Task) error {
	if err := catalog.Enqueue(ctx, pool, snap, t); err != nil {
		return err
	}
	defer svc.WakeUp()
	return svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(t.Name, func(t *state.Task) {
			if t.Failures == 0 && t.RunRequested.Before(snap.Time) {
				t.RunRequested = snap.Time // sending this snapshot fulfils the request
			}
		})
	})
}

// holdForwarded returns the task's own copy of the received snapshot. Relays use the same one, so that they can
// share a stream.
func (s *sending) holdForwarded(ctx context.Context) (snap btrfs.Snapshot, err error) {
	done, err := s.svc.takeTurns(ctx, s.share)
	if err != nil {
		return snap, err
	}
	defer done()
	copies, err := s.pool.SnapshotsOf(ctx, s.share.UUID)
	if err != nil {
		return snap, err
	}
	for _, held := range copies {
		mayShare := !s.isRestore() && !needsNewSnapshot(s.task) && isAsTaken(ctx, s.pool, held)
		if mayShare && s.pool.HoldSnapshot(ctx, held, s.task.Name) == nil { // another task may just have pruned it
			held.Tasks = []string{s.task.Name}
			return held, nil
		}
	}
	err = s.svc.betweenHooks(ctx, s.task, s.share, func() error {
		snap, err = s.svc.Catalog.In(s.pool).HoldCopy(ctx, s.received, s.task.Name)
		return err
	})
	return snap, err
}

// snapshotOnly is the run of a task without a target.
func (s *sending) snapshotOnly(ctx context.Context) (err error) {
	s.group.ready(s)
	anyCurrent := func(btrfs.Snapshot) reuse { return ifUnchanged }
	if s.snap, s.asOf, err = s.svc.snapshotTree(ctx, s.pool, s.task, s.share, anyCurrent); err != nil {
		return err
	}
	kind := contact.RunKind(s.task.Base)
	if s.task.Base == s.snap.Origin {
		kind = state.Unchanged
	}
	if kind == state.Unchanged && s.run.Quiet.Load() {
		s.svc.Fresh.Note(runs.FreshKey{Task: s.task.Name}, s.asOf)
		return nil
	}
	if s.here, err = s.pool.Snapshots.Snapshots(ctx); err != nil {
		return err
	}
	s.prune(ctx, plan.Decision{})
	return s.become(state.Done, func(tx *state.Tx, rec *state.Run) error {
		rec.Kind, rec.Snapshot, rec.SnapshotUUID = kind, s.snap.Name, s.snap.Origin
		return errors.Join(s.markFresh(tx, s.snap.Origin, s.snap.Name, s.asOf),
			s.change(tx, func(t *state.Task) { t.FullRequested = false }))
	})
}
