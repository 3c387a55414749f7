package source

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// roster is the scheduler's copy of the stored tasks. It belongs to one goroutine.
// The zero roster loads all tasks at its first refresh.
type roster struct {
	loaded   bool
	revision uint64         // see state.Store.ChangedTasks
	entries  []*rosterEntry // sorted by name
	planned  []plan.Task    // buffer that each pass of the scheduler reuses
}

type rosterEntry struct {
	task        plan.Task // only the fields that come from the store
	route       route
	hasBacklog  bool // it takes snapshots while it cannot send
	newlyPlaced bool // it belongs to a policy and has never run
	clock       *backlogClock

	pausedByTarget bool // the service of another appliance was turned off during its last run
}

// route is the path of a task's data. Many tasks usually share one.
type route struct {
	target               certs.ID
	pool, targetDisk     btrfs.UUID
	poolName, targetPool string
	mayBeAway, maySleep  bool
}

// refresh reloads the tasks that changed since the last successful call.
func (r *roster) refresh(store *state.Store) error {
	names, revision := store.ChangedTasks(r.revision)
	return store.View(func(tx *state.Tx) error {
		if !r.loaded {
			all, err := tx.Tasks()
			if err != nil {
				return err
			}
			for _, t := range all {
				names = append(names, t.Name)
			}
		}
		for _, name := range names {
			if err := r.reload(tx, name); err != nil {
				return err
			}
		}
		r.loaded, r.revision = true, revision
		return nil
	})
}

func (r *roster) find(name string) (index int, listed bool) {
	return slices.BinarySearchFunc(r.entries, name, func(e *rosterEntry, name string) int { return cmp.Compare(e.task.Name, name) })
}

// roundOf returns plan.Task.Round for a task of v.
func (r *roster) roundOf(v plan.View, task string, now time.Time) plan.Round {
	i, _ := r.find(task)
	return v.Tasks[i].Round(v, now)
}

func (r *roster) isNewlyPlaced(step plan.Step) bool {
	i, _ := r.find(step.Task)
	return r.entries[i].newlyPlaced
}

func (r *roster) reload(tx *state.Tx, name string) error {
	i, listed := r.find(name)
	clock := new(backlogClock)
	if listed {
		clock = r.entries[i].clock
		r.entries = slices.Delete(r.entries, i, i+1)
	}
	t, exists, err := tx.Task(name)
	if err != nil || !exists {
		return err
	}
	last, _, err := tx.LastRun(name)
	if err != nil {
		return err
	}
	r.entries = slices.Insert(r.entries, i, newRosterEntry(t, last))
	r.entries[i].clock = clock
	return nil
}

func newRosterEntry(t state.Task, last state.Run) *rosterEntry {
	calendar, _ := plan.ParseCalendar(t.Schedule) // zero without a schedule; see invalidSetting
	return &rosterEntry{
		hasBacklog:  lifecycle.KindOf(t) == lifecycle.Replicate && lifecycle.PhaseOf(t) == task.Active,
		newlyPlaced: t.Policy != "" && last.Started.IsZero(),

		pausedByTarget: last.State == state.Paused && last.Code == problem.CodeServiceOff,
		route: route{
			target: t.Target, pool: t.Pool, poolName: t.PoolName, targetDisk: t.TargetDisk, targetPool: t.TargetPool,
			mayBeAway: t.MayBeAway(), maySleep: t.MaySleep(),
		},
		task: plan.Task{
			Name: t.Name, Share: t.Share, ShareUUID: t.ShareUUID, PoolName: t.PoolName, Peer: t.Target,
			Every: time.Duration(t.EverySeconds) * time.Second, Hours: plan.HoursOf(t.Settings), Fault: invalidSetting(t),
			Enabled: t.Enabled, Requested: !t.RunRequested.IsZero(), Created: t.Created, FreshAt: t.FreshAt,
			Failures: int(t.Failures), NextTry: t.NextTry, Busy: t.Busy, Replicated: !t.Base.IsZero(), Took: t.Took,
			LastStart: last.Started, LastEnd: cmp.Or(last.Ended, last.Started), LastError: runs.ToldOf(last).Msg.String(),
			Lost: contact.WasLost(last), Paused: last.State == state.Paused, Calendar: calendar,
		},
	}
}
