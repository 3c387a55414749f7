package plan

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/quantity"
)

// LeastEvery is the minimum task interval. Plan rounds shorter intervals up to it.
const LeastEvery = time.Minute

// AwayReason says why a task waits for a rotating disk.
const AwayReason = "its disk is not mounted"

// AsleepReason says why a task waits for an appliance that may be switched off.
const AsleepReason = "its target is switched off"

// Task is the scheduling state of a replication task. Times are wall-clock times, zero if the event
// never happened.
type Task struct {
	Name, Share, PoolName string
	ShareUUID             btrfs.UUID
	Peer                  certs.ID
	PeerName              string
	LocalPlace            string // the target pool or vault, if it belongs to this appliance; it then has slots of its own
	Every                 time.Duration
	Enabled               bool
	Running               bool   // a run is in progress
	Requested             bool   // run now, whatever the schedule says
	PeerRemoved           bool   // the target was removed from the mesh
	PoolProblem           string // why the source pool is unusable; empty if usable
	Created               time.Time
	LastStart             time.Time
	FreshAt               time.Time     // newest moment known to be committed on the target
	Failures              int           // consecutive failures
	NextTry               time.Time     // when Failures > 0: now + Backoff, taken at the failure
	LastError             string        // message of the last failure
	LastEnd               time.Time     // of the last run
	Lost                  bool          // the last run could not reach the target or lost the connection
	PeerBack              time.Time     // when the target last came online; zero while offline
	PeerOffline           bool          // the target is another member and does not answer
	Busy                  string        // why the target deferred the last run until NextTry; or empty
	Paused                bool          // the last run paused, and will resume
	Replicated            bool          // at least one snapshot was committed
	Took                  time.Duration // duration of the last incremental run
	Hours                 Hours
	Fault                 string   // a problem that the operator must fix first; or empty
	Sending               bool     // the target has accepted the run in progress
	Calendar              Calendar // replaces Every as the schedule, unless it is zero
	Away                  bool     // the target is a rotating disk that is unplugged, or an appliance that sleeps
	Stuck                 bool     // a run in progress only waits, for an unavailable pool or for the answer of a vault
}

// idle returns the task's Step and true if the task cannot or need not start now.
func (t Task) idle(v View, now time.Time) (Step, bool) {
	if t.Running {
		return t.runningStep(v, now), true
	}
	if why := t.blockedBy(v); why != "" {
		return Step{Kind: Wait, Task: t.Name, Reason: why, Blocked: true}, true
	}
	if !t.Enabled {
		return Step{Kind: Rest, Task: t.Name, Reason: "disabled"}, true
	}
	if t.Away {
		return Step{Kind: Wait, Task: t.Name, Reason: AwayReason, Blocked: true, Away: true}, true
	}
	d, allowed := t.due(now, v.zone()), t.Hours.At(now, v.zone())
	switch {
	case !allowed.Run && d.at.Before(allowed.Until):
		return Step{Kind: Pause, Task: t.Name, Until: allowed.Until, Reason: allowed.Reason}, true
	case d.at.After(now):
		return Step{Kind: Wait, Task: t.Name, Until: d.at, Reason: d.wait(now)}, true
	}
	return Step{}, false
}

// runningStep returns the Step of a task whose run is in progress.
func (t Task) runningStep(v View, now time.Time) Step {
	if !t.Enabled || !v.ServiceOn {
		return Step{Kind: Pause, Task: t.Name, Reason: "turned off", Running: true, Off: true}
	}
	allowed := t.Hours.At(now, v.zone())
	if !allowed.Run {
		return Step{Kind: Pause, Task: t.Name, Until: allowed.Until, Reason: allowed.Reason}
	}
	s := Step{Kind: Wait, Task: t.Name, Until: allowed.Until, Limit: allowed.Limit, Reason: "running", Running: true}
	if !t.LastStart.IsZero() {
		s.Reason = "running for " + quantity.Duration(max(0, now.Sub(t.LastStart)).Truncate(time.Second))
	}
	return s
}

// blockedBy returns the obstacle that blocks an enabled task indefinitely, or "" if there is none.
func (t Task) blockedBy(v View) string {
	switch {
	case !t.Enabled:
		return ""
	case t.PeerRemoved:
		return t.PeerName + " was removed from the mesh"
	case !v.ServiceOn:
		return "service is off"
	case t.Fault != "":
		return t.Fault
	case t.PoolProblem != "":
		return t.PoolProblem
	}
	return ""
}

// overdue returns the lag of t in intervals, at least 0. A task that never replicated lags from its
// creation.
func (t Task) overdue(now time.Time) float64 {
	since := t.FreshAt
	if since.IsZero() {
		since = t.Created
	}
	return float64(max(0, now.Sub(since))) / float64(t.every())
}

// After returns the first scheduled time after last. A Calendar uses the time zone of last.
func (t Task) After(last time.Time) time.Time {
	if t.Calendar.IsZero() {
		return last.Add(t.every())
	}
	return t.Calendar.Next(last)
}

func (t Task) every() time.Duration { return max(t.Every, LeastEvery) }

// sameShare reports whether two tasks can send the same snapshot. A relay has the
// UUID of the share at its origin, so the UUID alone is not enough.
func (t Task) sameShare(other Task) bool {
	return t.ShareUUID == other.ShareUUID && t.Share == other.Share && t.PoolName == other.PoolName
}
