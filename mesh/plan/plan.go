// Package plan decides what a node does next: which task runs, from which
// snapshot a transfer starts, and which snapshots may go. It is pure: what it
// knows is in its arguments, what it decides is in its results. It does no I/O,
// reads no clock, starts no goroutine, logs nothing and draws no random numbers,
// so every function is safe for concurrent use and equal arguments give equal
// results.
package plan

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
)

// StepKind is what a Step asks for.
type StepKind string

// The kinds of Step.
const (
	Start StepKind = "start" // a run of the task now
	Wait  StepKind = "wait"  // nothing to do until Step.Until, or until something changes
	Rest  StepKind = "rest"  // the task is disabled
	Pause StepKind = "pause" // nothing may be sent until Step.Until; a run under way ends at a checkpoint
)

// View is all that Plan looks at.
type View struct {
	ServiceOn  bool           // the replication service of this appliance
	Tasks      []Task         // names are unique
	MaxRunning int            // runs at once; 0: no limit
	MaxPerPeer int            // runs at once to one appliance; 0: no limit
	MaxPerPool int            // runs at once from one pool; 0: no limit
	Zone       *time.Location // whose clocks the windows go by; nil: UTC
}

func (v View) zone() *time.Location { return cmp.Or(v.Zone, time.UTC) }

// Step is what one task does now, and why.
type Step struct {
	Kind      StepKind
	Task      string
	Share     string     // of a Start: with its pool
	ShareUUID btrfs.UUID // of a Start
	Until     time.Time  // of a Wait or Pause: when to plan again; zero when only an event ends it
	Limit     int64      // of a run that starts or is under way: bytes per second on the wire; 0: none
	Reason    string     // for a person: "next in 2m56s"
}

// Plan returns one Step for each task of v. The starts come first, in the order
// in which they should start: requested ones, then the longest overdue relative
// to their frequency, so that nothing waits for ever. All starts together stay
// within the limits of v, runs under way counted; where long runs hold all slots
// there is one more for short ones, so that an hourly difference of a megabyte
// does not wait for the first run of another share, which may take a week.
//
// A running task is touched by nothing but the end of its window. A clock that
// was set back cannot stop a task: one whose last start lies in the future is
// due now.
func Plan(v View, now time.Time) []Step {
	var due, soon []Task
	var starts []Step
	rest := make([]Step, 0, len(v.Tasks))
	for _, t := range v.Tasks {
		step, idle := t.idle(v, now)
		switch {
		case !idle:
			due = append(due, t)
		case step.Kind == Wait && t.isSoon(step.Until, now):
			soon = append(soon, t)
		default:
			rest = append(rest, step)
		}
	}
	for _, t := range soon { // its share is read once for both
		if slices.ContainsFunc(due, t.sameShare) {
			due = append(due, t)
		} else {
			step, _ := t.idle(v, now)
			rest = append(rest, step)
		}
	}
	slices.SortStableFunc(due, func(a, b Task) int { return a.compareUrgency(b, now) })
	slots := newSlots(v, now)
	for _, t := range due {
		if busy := slots.refuse(t); busy != "" {
			rest = append(rest, Step{Kind: Wait, Task: t.Name, Reason: busy})
			continue
		}
		slots.take(t)
		starts = append(starts, Step{
			Kind: Start, Task: t.Name, Share: t.PoolName + ":" + t.Share, ShareUUID: t.ShareUUID,
			Limit: t.Hours.At(now, v.zone()).Limit, Reason: "runs now: " + t.due(now).cause(now),
		})
	}
	return slices.Insert(rest, 0, starts...)
}

// isSoon reports whether a task that is next due at that time may as well start now: by its
// schedule, and not earlier than by a tenth of its frequency.
func (t Task) isSoon(at, now time.Time) bool {
	return !t.Running && !at.IsZero() && at.Sub(now) <= t.every()/10 && t.Failures == 0 && t.Busy == "" && !t.LastStart.IsZero()
}

// Groups returns the starts of a plan by share, in their order: the runs of one share
// begin together, with one snapshot.
func Groups(steps []Step) [][]Step {
	var groups [][]Step
	for _, s := range steps {
		if s.Kind != Start {
			continue
		}
		i := slices.IndexFunc(groups, func(g []Step) bool { return g[0].Share == s.Share && g[0].ShareUUID == s.ShareUUID })
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], s)
	}
	return groups
}

// compareUrgency sorts the task that should start first to the front.
func (t Task) compareUrgency(u Task, now time.Time) int {
	if t.Requested != u.Requested {
		if t.Requested {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(u.overdue(now), t.overdue(now)), cmp.Compare(t.Name, u.Name))
}
