package source

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// reuse says when an existing snapshot can serve instead of a new one.
type reuse uint8

const (
	never         reuse = iota
	ifUnchanged         // the whole tree must still equal its snapshots
	evenIfChanged       // it is recent enough
)

// demand judges an existing snapshot of a task's own subvolume.
type demand func(btrfs.Snapshot) reuse

// runDemand holds the facts by which a run judges an existing snapshot.
type runDemand struct {
	task         state.Task
	onTarget     []wire.Held // newest first
	isDamaged    bool        // the replica
	parent       btrfs.Snapshot
	seen         []btrfs.Snapshot // the local snapshots when the run was decided
	started, now time.Time
	notBefore    time.Time
}

func (d runDemand) judge(snap btrfs.Snapshot) reuse {
	isWaiting := func(s btrfs.Snapshot) bool { return s.UUID == snap.UUID && catalog.InBacklog(s, d.task.Name) }
	isOnTarget := slices.ContainsFunc(d.onTarget, func(h wire.Held) bool { return h.UUID == snap.Origin })
	wasSpoiled := snap.Origin == d.task.Base && (len(d.onTarget) > 0 || d.isDamaged)
	precedesTarget := len(d.onTarget) > 0 && snap.Time.Before(d.onTarget[0].Taken) // snapshots without a sequence are ordered by time
	switch {
	case isOnTarget, wasSpoiled, snap.OTransID <= d.parent.OTransID, snap.Time.After(d.now), snap.Time.Before(d.notBefore):
		return never
	case snap.Time.After(d.started): // for a run that started together with this one
		return evenIfChanged
	case needsNewSnapshot(d.task):
		return never
	case isWaiting(snap) && !slices.ContainsFunc(d.seen, isWaiting): // the run of another part has just added it
		return evenIfChanged
	case precedesTarget:
		return never
	}
	return ifUnchanged
}

// needsNewSnapshot reports whether the owner or a failed run has put the existing snapshots in doubt.
func needsNewSnapshot(t state.Task) bool {
	return t.FullRequested || t.SkipBacklog || t.Stalled >= plan.MaxStalledResumes
}

// findReusable returns snapshots of all members that were taken together and meet the demand of tr[own], or nil.
// They have every write before asOf.
func (svc *Service) findReusable(
	ctx context.Context, pool *pools.Pool, tr tree, own int, wants demand,
) (jobs []*btrfs.SnapshotJob, asOf time.Time, err error) {
	candidates := make([][]btrfs.Snapshot, len(tr))
	for i, m := range tr {
		if candidates[i], err = m.candidates(ctx, pool); err != nil {
			return nil, asOf, err
		}
	}
	asOf = svc.Now()
	for _, snap := range candidates[own] {
		verdict := wants(snap)
		jobs = takenWith(snap, tr, candidates)
		if verdict == never || jobs == nil {
			continue
		}
		isUsable, err := svc.describesTree(ctx, pool, jobs)
		switch {
		case err != nil:
			return nil, asOf, err
		case isUsable && isUnchanged(ctx, pool, jobs):
			return jobs, asOf, svc.checkNotReverting(pool, tr.shares()...)
		case isUsable && verdict == evenIfChanged:
			return jobs, snap.Time, nil
		}
	}
	return nil, asOf, nil
}

// candidates returns the newest snapshot that the tasks of m hold, and then the newest of all. No task would
// send an older one. Their Tasks list only the holds of m.
func (m member) candidates(ctx context.Context, pool *pools.Pool) ([]btrfs.Snapshot, error) {
	all, err := pool.SnapshotsOf(ctx, m.share.UUID)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	var holders []string
	for _, t := range m.tasks {
		holders = append(holders, t.Name, catalog.BacklogHolder(t.Name))
	}
	held, err := pool.SnapshotsHeldBy(ctx, holders...)
	if err != nil {
		return nil, err
	}
	held = slices.DeleteFunc(held, func(s btrfs.Snapshot) bool { return s.ShareUUID != m.share.UUID })
	both := slices.Concat(held[max(len(held)-1, 0):], all[len(all)-1:])
	return slices.CompactFunc(both, func(a, b btrfs.Snapshot) bool { return a.UUID == b.UUID }), nil
}

// takenWith returns the candidate of each member that has the name of snap, or nil if a member has none.
func takenWith(snap btrfs.Snapshot, tr tree, candidates [][]btrfs.Snapshot) (jobs []*btrfs.SnapshotJob) {
	for i, m := range tr {
		at := slices.IndexFunc(candidates[i], func(s btrfs.Snapshot) bool { return s.Name == snap.Name })
		if at < 0 {
			return nil
		}
		jobs = append(jobs, &btrfs.SnapshotJob{Share: m.share, Snapshot: candidates[i][at]})
	}
	return jobs
}

// describesTree reports whether the snapshots are unmodified, and their records name the present history, the present
// parts and each other.
func (svc *Service) describesTree(ctx context.Context, pool *pools.Pool, jobs []*btrfs.SnapshotJob) (bool, error) {
	origins := originsByShare(jobs)
	namesAnother := func(part model.Part) bool {
		origin, isMember := origins[part.Share]
		return isMember && origin != part.Snapshot
	}
	for _, job := range jobs {
		recorded, err := svc.Catalog.In(pool).ProvenanceOf(job.Snapshot)
		if err != nil {
			return false, err
		}
		if recorded.Unfinished || slices.ContainsFunc(recorded.Parts, namesAnother) || !isAsTaken(ctx, pool, job.Snapshot) {
			return false, nil
		}
		if isEarlier, err := svc.precedesTakeover(pool, job.Snapshot); err != nil || isEarlier {
			return false, err
		}
		if same, err := svc.listsPresentParts(ctx, pool, job.Share, recorded); err != nil || !same {
			return false, err
		}
	}
	return true, nil
}

// isUnchanged reports whether each share is known to equal its snapshot. One that cannot be read fails when
// it is snapshotted, which does not stop the others.
func isUnchanged(ctx context.Context, pool *pools.Pool, jobs []*btrfs.SnapshotJob) bool {
	return !slices.ContainsFunc(jobs, func(job *btrfs.SnapshotJob) bool {
		changed, err := pool.Generation(ctx, job.Share)
		return err != nil || changed > job.Snapshot.OTransID
	})
}

// isAsTaken reports whether snap is known to be unmodified. Another task may just have pruned it.
func isAsTaken(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot) bool {
	unmodified, err := pool.IsAsTaken(ctx, snap)
	return err == nil && unmodified && snap.ReadOnly
}
