package plan

import (
	"slices"
	"time"
)

// minBusyInterval is the least time between the extra snapshots of a task that is sending or queued.
// More would make a slow link fall further behind.
const minBusyInterval = time.Hour

// SnapshotDue returns when a task needs a snapshot that no run is going to take, or zero if its runs
// take them. step is the task's current step, and covered is when its share last equalled a kept snapshot.
func (t Task) SnapshotDue(v View, step Step, covered time.Time) time.Time {
	blocked := !t.Sending && (t.Failures > 0 || step.Kind == Pause || t.PeerRemoved || t.PoolProblem != "" || t.Away)
	busy := t.Sending || t.Busy != "" || (step.Kind == Wait && step.Until.IsZero() && !t.Running)
	switch {
	case !t.Enabled || !v.ServiceOn || t.Fault != "" || (!blocked && !busy):
		return time.Time{}
	case blocked && covered.IsZero():
		return t.Created
	case blocked:
		return t.After(covered.In(v.zone()))
	}
	since := latest(covered, t.LastStart, t.Created)
	return latest(t.After(since.In(v.zone())), since.Add(minBusyInterval))
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
