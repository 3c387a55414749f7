package source

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/binding"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/retention"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Nested subvolumes that a policy replicates together form a set. Whenever one of them needs a snapshot,
// all get one of the same name, which joins the backlog of each of their tasks. Equal names and equal
// retention rules keep the set whole.

// setMember is one share of a set with its tasks.
type setMember struct {
	share btrfs.Share
	tasks []state.Task
}

// isInSet reports whether t takes its snapshots together with other shares.
func isInSet(t state.Task) bool { return !t.Set.IsZero() && lifecycle.PhaseOf(t) == task.Active }

// setOf returns the members of the set of t, outermost first. It omits those that are gone, whose own
// runs report that.
func (svc *Service) setOf(ctx context.Context, pool *pools.Pool, t state.Task) ([]setMember, error) {
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, err
	}
	var members []setMember
	for _, other := range tasks {
		if other.Name != t.Name && (!isInSet(other) || other.Set != t.Set || other.Policy != t.Policy) {
			continue
		}
		found, err := binding.Resolve(ctx, pool, svc.Store, other)
		if err != nil || found.Relation == binding.Unrelated {
			continue
		}
		if other, err = svc.bind(other, found); err != nil {
			return nil, err
		}
		i := slices.IndexFunc(members, func(m setMember) bool { return m.share.UUID == found.Share.UUID })
		if i < 0 {
			i, members = len(members), append(members, setMember{share: found.Share})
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
	done, err := svc.setTurns.Take(ctx, t.Set)
	if err != nil {
		return snap, asOf, err
	}
	defer done()
	members, membersErr := svc.setOf(ctx, pool, t)
	all, err := pool.Snapshots.Snapshots(ctx)
	if err := errors.Join(membersErr, err); err != nil {
		return snap, asOf, err
	}
	own := slices.IndexFunc(members, func(m setMember) bool { return m.share.UUID == t.ShareUUID })
	if own < 0 {
		return snap, asOf, &runs.ShareGoneError{Share: t.Share, Err: fs.ErrNotExist}
	}
	if held := retention.HeldBy(all, t.Name); len(held) > 0 && held[len(held)-1].ShareUUID == t.ShareUUID && recent(held[len(held)-1]) {
		return held[len(held)-1], held[len(held)-1].Time, nil
	}
	jobs := make([]*btrfs.SnapshotJob, len(members))
	for i, m := range members {
		jobs[i] = &btrfs.SnapshotJob{Share: m.share, Task: retention.BacklogHolder(m.tasks[0].Name)}
	}
	err = svc.betweenHooks(ctx, members[0].tasks[0], members[0].share, func() error {
		asOf = time.Now().UTC()
		return pool.SnapshotAll(ctx, jobs, svc.Now())
	})
	if err != nil {
		return snap, asOf, err
	}
	for i, job := range jobs {
		if job.Err == nil { // a member that fails reports that in its own run
			job.Err = svc.distribute(context.WithoutCancel(ctx), pool, job.Snapshot, members[i].tasks)
		}
	}
	snap = jobs[own].Snapshot
	snap.Tasks = []string{t.Name, retention.BacklogHolder(t.Name)}
	return snap, asOf, jobs[own].Err
}

// distribute adds a new snapshot to the backlogs of tasks, and starts those that are able to send.
func (svc *Service) distribute(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, tasks []state.Task) (err error) {
	defer svc.WakeUp()
	for _, t := range tasks {
		err = errors.Join(err, retention.Enqueue(ctx, pool, snap, t), svc.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(t.Name, func(t *state.Task) {
				if t.Failures == 0 && t.RunRequested.Before(snap.Time) {
					t.RunRequested = snap.Time // sending this snapshot fulfils the request
				}
			})
		}))
	}
	return err
}

// isSetUnchanged reports whether every member of the set of t still equals its snapshot of the given name.
func (svc *Service) isSetUnchanged(ctx context.Context, pool *pools.Pool, t state.Task, name string) bool {
	members, membersErr := svc.setOf(ctx, pool, t)
	all, err := pool.Snapshots.Snapshots(ctx)
	return membersErr == nil && err == nil && !slices.ContainsFunc(members, func(m setMember) bool {
		changed, err := pool.Generation(ctx, m.share)
		return err != nil || !slices.ContainsFunc(all, func(s btrfs.Snapshot) bool {
			return s.ShareUUID == m.share.UUID && s.Name == name && changed <= s.OTransID
		})
	})
}

// takeWithSet returns the snapshot for the run of a member, which another member may just have taken.
func (s *sending) takeWithSet(ctx context.Context) (snap btrfs.Snapshot, err error) {
	snap, s.asOf, err = s.svc.snapshotSet(ctx, s.pool, s.task, func(newest btrfs.Snapshot) bool {
		return retention.InBacklog(newest, s.task.Name) && !slices.ContainsFunc(s.here, func(known btrfs.Snapshot) bool {
			return known.UUID == newest.UUID && retention.InBacklog(known, s.task.Name)
		})
	})
	return snap, err
}
