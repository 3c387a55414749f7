package source

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// A share is snapshotted together with the subvolumes nested in it that have a task to the same place. The
// snapshots have one name, join the backlog of each task, and are recorded as each other's parts.
//
// In a set that a policy made, any member starts this for all of them. A task made by hand starts it only
// for the subvolumes inside its share, so that a frequent inner task does not change the outer schedule.

// setMember is one share of a set with its tasks.
type setMember struct {
	share btrfs.Share
	tasks []state.Task
}

// isInPolicySet reports whether a policy makes t take its snapshots together with other shares.
func isInPolicySet(t state.Task) bool { return !t.Set.IsZero() && lifecycle.PhaseOf(t) == task.Active }

// takesTogether reports whether a snapshot for t, whose share has the given name, is also one for other.
func takesTogether(t state.Task, share string, other state.Task) bool {
	isActive := func(t state.Task) bool { return lifecycle.PhaseOf(t) == task.Active && lifecycle.KindOf(t).OfShare() }
	if !isActive(t) || !isActive(other) || other.Pool != t.Pool {
		return false
	}
	samePolicySet := !t.Set.IsZero() && other.Set == t.Set && other.Policy == t.Policy
	samePlace := other.Target == t.Target && other.TargetPool == t.TargetPool
	// A task learns of a rename only at its next run.
	isInside := slices.ContainsFunc([]string{share, t.PreviousName}, func(name string) bool {
		return strings.HasPrefix(other.Share, name+"/")
	})
	return samePolicySet || (samePlace && isInside)
}

// isInSet reports whether t takes the snapshots of share together with those of other shares.
func (svc *Service) isInSet(t state.Task, share btrfs.Share) (bool, error) {
	if isInPolicySet(t) || len(share.Nested) == 0 {
		return isInPolicySet(t), nil
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return false, fmt.Errorf("read tasks: %w", err)
	}
	return slices.ContainsFunc(tasks, func(other state.Task) bool {
		return other.Name != t.Name && takesTogether(t, share.Name, other)
	}), nil
}

// setOf returns the members of the set of t, outermost first. It omits those that are gone, whose own
// runs report that.
func (svc *Service) setOf(ctx context.Context, pool *pools.Pool, t state.Task) ([]setMember, error) {
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, err
	}
	var members []setMember
	for _, other := range tasks {
		if other.Name != t.Name && !takesTogether(t, t.Share, other) {
			continue
		}
		found, err := svc.Catalog.In(pool).Find(ctx, other)
		if err != nil || !found.IsFollowedBy(other) {
			continue
		}
		isInside := strings.HasPrefix(found.Subvolume.Name, t.Share+"/")
		if other.Name != t.Name && !isInside && (t.Set.IsZero() || other.Set != t.Set) {
			continue // it was moved out
		}
		if other, err = svc.Bind(other, found); err != nil {
			return nil, err
		}
		i := slices.IndexFunc(members, func(m setMember) bool { return m.share.UUID == found.Subvolume.UUID })
		if i < 0 {
			i = len(members)
			members = append(members, setMember{share: found.Subvolume})
		}
		members[i].tasks = append(members[i].tasks, other)
	}
	slices.SortFunc(members, func(a, b setMember) int { return cmp.Compare(a.share.Name, b.share.Name) })
	return members, nil
}

// snapshotSet returns the snapshot of the share of t in a set. It reuses the newest one if
// recent accepts it, and otherwise snapshots the whole set. The snapshot has every write before asOf.
func (svc *Service) snapshotSet(
	ctx context.Context, pool *pools.Pool, t state.Task, recent func(btrfs.Snapshot) bool,
) (snap btrfs.Snapshot, asOf time.Time, err error) {
	done, err := svc.setTurns.Take(ctx, cmp.Or(t.Set, t.ShareUUID))
	if err != nil {
		return snap, asOf, err
	}
	defer done()
	members, err := svc.setOf(ctx, pool, t)
	if err != nil {
		return snap, asOf, err
	}
	all, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return snap, asOf, err
	}
	own := slices.IndexFunc(members, func(m setMember) bool { return m.share.UUID == t.ShareUUID })
	if own < 0 {
		return snap, asOf, &runs.ShareGoneError{Share: t.Share, Err: fs.ErrNotExist}
	}
	if held := catalog.HeldBy(all, t.Name); len(held) > 0 {
		newest := held[len(held)-1]
		if newest.ShareUUID == t.ShareUUID && recent(newest) {
			return newest, newest.Time, nil
		}
	}
	jobs := make([]*btrfs.SnapshotJob, len(members))
	for i, m := range members {
		jobs[i] = &btrfs.SnapshotJob{Share: m.share, Task: firstHolder(m.tasks[0])}
	}
	err = svc.betweenHooks(ctx, members[0].tasks[0], members[0].share, func() error {
		asOf = svc.Now()
		return svc.takeAndRecord(ctx, pool, members, jobs)
	})
	if err != nil {
		return snap, asOf, err
	}
	ctx = context.WithoutCancel(ctx)
	for i, job := range slices.Backward(jobs) { // parts first, so that they are sent first
		if job.Err == nil { // a member that fails reports that in its own run
			job.Err = svc.distribute(ctx, pool, job.Snapshot, members[i].tasks)
		}
	}
	snap = jobs[own].Snapshot
	snap.Tasks = slices.Compact([]string{t.Name, firstHolder(t)})
	return snap, asOf, jobs[own].Err
}

// takeAndRecord takes the snapshots of a set and records them. It has the turn of the pool meanwhile,
// because the runs of the members can see a snapshot before it has its record.
func (svc *Service) takeAndRecord(ctx context.Context, pool *pools.Pool, members []setMember, jobs []*btrfs.SnapshotJob) error {
	done, err := svc.setTurns.Take(ctx, pool.UUID)
	if err != nil {
		return err
	}
	defer done()
	shares := make([]btrfs.Share, len(members))
	for i, m := range members {
		shares[i] = m.share
	}
	if err := svc.checkNotReverting(pool, shares...); err != nil {
		return err
	}
	return svc.takeTogether(ctx, pool, members, jobs)
}

// takeTogether is like takeAndRecord, for a caller that has the turn of the pool.
func (svc *Service) takeTogether(ctx context.Context, pool *pools.Pool, members []setMember, jobs []*btrfs.SnapshotJob) error {
	if err := pool.SnapshotAll(ctx, jobs, svc.Now()); err != nil {
		return err
	}
	taken := map[btrfs.UUID]btrfs.UUID{}
	for _, job := range jobs {
		taken[job.Share.UUID] = job.Snapshot.Origin
	}
	for i, job := range jobs {
		if job.Err == nil {
			svc.record(context.WithoutCancel(ctx), pool, members[i].tasks[0], job.Share, job.Snapshot, taken)
		}
	}
	return nil
}

// firstHolder returns the hold with which a snapshot of a set is created for a task.
func firstHolder(t state.Task) string {
	if t.LocalOnly {
		return t.Name
	}
	return catalog.BacklogHolder(t.Name)
}

// distribute adds a new snapshot to the backlogs of tasks, and starts those that are able to send.
func (svc *Service) distribute(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, tasks []state.Task) error {
	defer svc.WakeUp()
	for _, t := range tasks {
		if err := catalog.Enqueue(ctx, pool, snap, t); err != nil {
			return err
		}
		err := svc.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(t.Name, func(t *state.Task) {
				if t.Failures == 0 && t.RunRequested.Before(snap.Time) {
					t.RunRequested = snap.Time // sending this snapshot fulfils the request
				}
			})
		})
		if err != nil {
			return fmt.Errorf("request a run of %s: %w", t.Name, err)
		}
	}
	return nil
}

// isSetUnchanged reports whether every member of the set of t still equals its snapshot of the given name.
// If that cannot be found out, another snapshot does no harm.
func (svc *Service) isSetUnchanged(ctx context.Context, pool *pools.Pool, t state.Task, name string) bool {
	members, err := svc.setOf(ctx, pool, t)
	if err != nil {
		return false
	}
	all, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return false
	}
	for _, m := range members {
		changed, err := pool.Generation(ctx, m.share)
		if err != nil {
			return false
		}
		isCurrent := func(s btrfs.Snapshot) bool {
			return s.ShareUUID == m.share.UUID && s.Name == name && changed <= s.OTransID
		}
		if !slices.ContainsFunc(all, isCurrent) {
			return false
		}
	}
	return true
}

// takeWithSet returns the snapshot for the run of a member, which another member may just have taken.
func (s *sending) takeWithSet(ctx context.Context) (snap btrfs.Snapshot, err error) {
	snap, s.asOf, err = s.svc.snapshotSet(ctx, s.pool, s.task, func(newest btrfs.Snapshot) bool {
		return catalog.InBacklog(newest, s.task.Name) && !slices.ContainsFunc(s.here, func(known btrfs.Snapshot) bool {
			return known.UUID == newest.UUID && catalog.InBacklog(known, s.task.Name)
		})
	})
	return snap, err
}
