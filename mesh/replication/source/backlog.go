package source

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
	"btrmesh/stream/wire"
	"btrmesh/vault/backend"
)

// A task that cannot send keeps taking snapshots. They form its backlog, which later runs send oldest first.

// spaceCheckInterval is how often the free space of a pool with a backlog is checked. btrfs needs a
// while to free the space of the snapshots that the previous check deleted.
const spaceCheckInterval = 2 * time.Minute

// backlogClock remembers the work on the backlog of one task. It belongs to the scheduler's goroutine.
type backlogClock struct {
	snapshotted, checked time.Time
	working              atomic.Bool
}

// backlogJob is the work that is due for one task.
type backlogJob struct {
	task     string
	snapshot bool // otherwise only the free space is checked
	clock    *backlogClock
	since    time.Time  // a set that was snapshotted after this time needs no other snapshot
	round    plan.Round // zero accepts any
}

// dueBacklogs returns the jobs that are due, by share, and when the next snapshot is due, or zero.
func (r *roster) dueBacklogs(v plan.View, steps []plan.Step, now time.Time) (jobs map[btrfs.UUID][]backlogJob, next time.Time) {
	jobs = map[btrfs.UUID][]backlogJob{}
	for _, step := range steps {
		i, _ := r.find(step.Task)
		t, clock := v.Tasks[i], r.entries[i].clock
		covered := t.FreshAt
		if clock.snapshotted.After(covered) {
			covered = clock.snapshotted
		}
		due := t.SnapshotDue(v, step, covered)
		// A retry that is about to succeed takes the snapshot itself.
		retrying := step.Kind == plan.Start || (t.Running && !t.Sending)
		if due.IsZero() || retrying || !r.entries[i].hasBacklog || clock.working.Load() {
			continue
		}
		job := backlogJob{task: t.Name, clock: clock, snapshot: !due.After(now) || covered.After(now)}
		if job.snapshot {
			clock.snapshotted, job.since = now, now.Add(-t.After(due).Sub(due)/2)
			job.round = plan.Round{Since: job.since, PartSince: job.since}
			if t.After(due).After(now) && due.Before(now) {
				clock.snapshotted = due // a short delay does not shift the schedule
			}
		} else if next.IsZero() || due.Before(next) {
			next = due
		}
		if job.snapshot || (clock.snapshotted.After(t.FreshAt) && now.Sub(clock.checked) >= spaceCheckInterval) {
			clock.checked = now
			clock.working.Store(true)
			jobs[t.ShareUUID] = append(jobs[t.ShareUUID], job)
		}
	}
	return jobs, next
}

// maintainBacklogs does the jobs of one share in turn, so that they can use the same snapshot.
func (svc *Service) maintainBacklogs(ctx context.Context, jobs []backlogJob) {
	for _, job := range jobs {
		if err := svc.maintainBacklog(ctx, job); err != nil && ctx.Err() == nil {
			svc.Log.Warn("backlog not maintained", "task", job.task, "err", err)
		}
		job.clock.working.Store(false)
	}
}

func (svc *Service) maintainBacklog(ctx context.Context, job backlogJob) error {
	t, err := state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(job.task) })
	if err != nil || !svc.Pools.Of(t.Pool, t.PoolName).Usable(true) { // the pool has its own warning
		return err
	}
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	space, err := pool.Space()
	if err != nil {
		return err
	}
	problem, floor := phrase.Of(t.BacklogProblem), catalog.SpaceFloor(space)
	switch {
	case space.Free < floor:
		problem = phrase.Sprintf("pool %s has less than %s free, so unsent snapshots are deleted and no new ones are taken",
			pool.Name, quantity.Size(floor))
	case job.snapshot:
		problem = ""
		_, err := svc.captureInRound(ctx, pool, t, job)
		hasOwnWarning := errors.As(err, new(*runs.ShareGoneError)) || errors.Is(err, errReverting)
		if err != nil && !hasOwnWarning {
			problem = "no snapshot could be taken: " + svc.Contact.Explainer(t.Target, t).Explain(err).Msg.Clause()
		}
	}
	err = svc.thinBacklog(ctx, pool, t.Name, space.Free < floor)
	if problem.String() == t.BacklogProblem || ctx.Err() != nil {
		return err
	}
	return errors.Join(err, svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(t.Name, func(t *state.Task) { t.BacklogProblem = problem.String() })
	}))
}

// interimKey marks the context of a Capture.
type interimKey struct{}

// Capture returns a snapshot of the current state of a task's share, around a restore. Unless the target has it, it joins
// the backlog. A new one is interim; see model.Provenance.
func (svc *Service) Capture(ctx context.Context, pool *pools.Pool, t state.Task) (btrfs.Snapshot, error) {
	since := svc.Now()
	t, share, err := svc.findToCapture(ctx, pool, t)
	if err != nil {
		return btrfs.Snapshot{}, err
	}
	return svc.capture(context.WithValue(ctx, interimKey{}, true), pool, t, share, since)
}

// SendWithParts is like Send, and also sends the parts of the snapshot to the places of the tasks.
func (svc *Service) SendWithParts(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, tasks []state.Task) error {
	parts, err := svc.Catalog.In(pool).PartsOf(ctx, snap)
	if err != nil {
		return err
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	for _, other := range all {
		i := slices.IndexFunc(parts, func(part catalog.Entry) bool { return part.Share == other.ShareUUID })
		goesAlong := slices.ContainsFunc(tasks, func(t state.Task) bool { return takesTogether(t, other, true) })
		if i < 0 || !goesAlong || parts[i].Source.HeldBy(other.Name) {
			continue
		}
		if err := svc.enqueue(ctx, pool, parts[i].Source, other); err != nil {
			return err
		}
	}
	return svc.Send(ctx, pool, snap, tasks)
}

// Send adds a snapshot to the backlogs of tasks and requests their runs.
func (svc *Service) Send(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, tasks []state.Task) error {
	defer svc.WakeUp()
	for _, t := range tasks {
		if err := catalog.Enqueue(ctx, pool, snap, t); err != nil {
			return err
		}
		err := svc.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(t.Name, func(t *state.Task) {
				t.RunRequested = svc.Now()
				if t.Busy != "" { // it may be waiting for the restore that led to this snapshot
					t.NextTry = t.RunRequested
				}
			})
		})
		if err != nil {
			return fmt.Errorf("request a run of %s: %w", t.Name, err)
		}
	}
	return nil
}

// CaptureAnew is like Capture, and first runs the before-check hooks.
func (svc *Service) CaptureAnew(ctx context.Context, pool *pools.Pool, t state.Task) (btrfs.Snapshot, error) {
	svc.rounds.request([]state.Task{t}, nil)
	return svc.captureInRound(ctx, pool, t, backlogJob{since: svc.Now()})
}

func (svc *Service) captureInRound(ctx context.Context, pool *pools.Pool, t state.Task, job backlogJob) (btrfs.Snapshot, error) {
	t, share, err := svc.findToCapture(ctx, pool, t)
	if err != nil {
		return btrfs.Snapshot{}, err
	}
	if _, err := svc.joinRound(ctx, pool, t, share, roundDemand{Round: job.round}); err != nil {
		return btrfs.Snapshot{}, err
	}
	return svc.capture(ctx, pool, t, share, job.since)
}

// findToCapture returns the share of t, and t as it is bound to it.
func (svc *Service) findToCapture(ctx context.Context, pool *pools.Pool, t state.Task) (state.Task, btrfs.Share, error) {
	found, err := svc.Catalog.In(pool).Find(ctx, t)
	if err != nil {
		return t, btrfs.Share{}, err
	}
	if !found.IsFollowedBy(t) {
		return t, btrfs.Share{}, &runs.ShareGoneError{Share: t.Share, Err: fs.ErrNotExist}
	}
	if err := svc.checkNotReverting(pool, found.Subvolume); err != nil { // before any hook runs
		return t, btrfs.Share{}, err
	}
	t, err = svc.Bind(t, found)
	return t, found.Subvolume, err
}

func (svc *Service) capture(ctx context.Context, pool *pools.Pool, t state.Task, share btrfs.Share, since time.Time) (btrfs.Snapshot, error) {
	done, err := svc.holdTurn(ctx, t.Name)
	if err != nil {
		return btrfs.Snapshot{}, err
	}
	defer done()
	snap, _, err := svc.snapshotTree(ctx, pool, t, share, func(snap btrfs.Snapshot) reuse {
		isRecent := snap.Time.After(since) && !snap.Time.After(svc.Now())
		if isRecent && snap.HeldBy(t.Name) && mayHaveTree(t, share) { // the job of another part took it
			return evenIfChanged
		}
		return ifUnchanged
	})
	if err != nil {
		return snap, err
	}
	return snap, catalog.Enqueue(ctx, pool, snap, t)
}

// thinBacklog deletes the waiting snapshots that neither side would keep. If space is low, it also deletes
// half of the rest.
func (svc *Service) thinBacklog(ctx context.Context, pool *pools.Pool, task string, lowSpace bool) error {
	t, err := state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(task) })
	if err != nil {
		return err
	}
	if err := svc.review(ctx, pool, t.ShareUUID); err != nil {
		return err
	}
	copiedUntil, err := svc.copiedElsewhereUntil(t)
	if err != nil {
		return err
	}
	released, err := svc.Catalog.In(pool).ThinBacklog(ctx, t, copiedUntil, lowSpace)
	for _, e := range released {
		event.SnapshotReleased(task, e.Name).Publish(svc.Log)
	}
	return err
}

// narrowSkip limits a skip to the snapshots that a rollback has given up, if one of them has caused it. The later ones do not
// have its files.
func (s *sending) narrowSkip() error {
	if !s.task.SkipBacklog {
		return nil
	}
	givenUp, err := s.givenUp(s.here...)
	if err != nil {
		return fmt.Errorf("look for a rollback: %w", err)
	}
	if slices.Contains(givenUp, s.task.Begun) {
		s.skipsOnly = givenUp
	}
	return nil
}

// skips reports whether the run passes over a snapshot of the backlog.
func (s *sending) skips(snap btrfs.Snapshot) bool {
	return s.task.SkipBacklog && (s.skipsOnly == nil || slices.Contains(s.skipsOnly, snap.Origin))
}

// sendsBacklog reports whether the run sends a snapshot of the backlog.
func (s *sending) sendsBacklog() bool { return catalog.InBacklog(s.snap, s.task.Name) }

// sendsCurrent reports whether the snapshot of the run still equalled the share when the run was decided.
func (s *sending) sendsCurrent() bool {
	return s.snap.ShareUUID == s.share.UUID && s.changed <= s.snap.OTransID
}

// followUp returns the request for the run that sends the current state after an older one, or zero.
func (s *sending) followUp() time.Time {
	if !s.sendsBacklog() || s.sendsCurrent() {
		return time.Time{}
	}
	passesForCurrent := s.snap.Time.After(s.svc.Now()) // the clock was ahead when it was taken
	if isInPolicySet(s.task) && !passesForCurrent {    // the members of a busy set would keep starting each other
		return time.Time{}
	}
	return s.svc.Now()
}

// continueBacklog requests another run if a snapshot still waits behind base, which the target now has. A run
// that succeeds and clears a request calls it afterwards, so it also sees a snapshot that another member of the
// set has added meanwhile. A failure only delays that snapshot until the next scheduled run.
func (s *sending) continueBacklog(ctx context.Context, base btrfs.Snapshot) {
	all, err := s.pool.SnapshotsHeldBy(ctx, catalog.BacklogHolder(s.task.Name))
	if err != nil {
		s.svc.Log.Warn("backlog not checked", "task", s.task.Name, "err", err)
		return
	}
	i := slices.IndexFunc(all, func(snap btrfs.Snapshot) bool { return s.waitsBehind(snap, base) })
	if i < 0 {
		return
	}
	err = s.svc.Store.Update(func(tx *state.Tx) error {
		return s.change(tx, func(t *state.Task) {
			if t.Enabled && t.RunRequested.IsZero() {
				t.RunRequested = all[i].Time // sending this snapshot fulfils the request
			}
		})
	})
	if err != nil {
		s.svc.Log.Warn("next run not requested", "task", s.task.Name, "err", err)
	}
}

// waitsBehind reports whether the next run would send snap from the backlog, given that the target has base.
func (s *sending) waitsBehind(snap, base btrfs.Snapshot) bool {
	if !catalog.InBacklog(snap, s.task.Name) || snap.UUID == base.UUID {
		return false
	}
	isWaiting := func(seen btrfs.Snapshot) bool { return seen.UUID == snap.UUID && catalog.InBacklog(seen, s.task.Name) }
	if !slices.ContainsFunc(s.here, isWaiting) { // it joined during this run
		return true
	}
	isNewer := snap.ShareUUID == s.share.UUID && snap.OTransID > base.OTransID
	return isNewer && slices.ContainsFunc(s.unmodified, isWaiting)
}

// clearSentBacklog removes the snapshots that the target has from the backlog.
func (s *sending) clearSentBacklog(ctx context.Context) error {
	holder := catalog.BacklogHolder(s.task.Name)
	for i, snap := range s.here {
		if !snap.HeldBy(holder) || !slices.ContainsFunc(s.have.Snapshots, func(h wire.Held) bool { return h.UUID == snap.Origin }) {
			continue
		}
		if err := catalog.Dequeue(ctx, s.pool, snap, s.task.Name); err != nil {
			return err
		}
		s.here[i].Tasks = seq.Filter(snap.Tasks, func(name string) bool { return name != holder })
	}
	return nil
}

// mayDependOnContent reports whether a newer snapshot might be sent although a run failed with err.
// stalled counts the attempts that made no progress.
func mayDependOnContent(err error, stalled uint32) bool {
	return stalled >= plan.MaxStalledResumes || runs.Refused(err, wire.NoSpace) || runs.Refused(err, wire.QuotaExceeded) ||
		runs.Refused(err, wire.BadStream) || errors.Is(err, backend.ErrFull) || isKeysError(err)
}
