// Package plan decides which tasks run, which snapshot a transfer starts from, and which snapshots
// can be deleted. Its functions are pure: they use no I/O, clock, goroutines, logging or
// randomness, so they are deterministic and safe for concurrent use.
package plan

import (
	"cmp"
	"slices"
	"time"

	"btrmesh/btrfs"
)

// StepKind is the action that a Step requests.
type StepKind string

// The kinds of Step.
const (
	Start StepKind = "start" // start a run now
	Wait  StepKind = "wait"  // nothing to do until Step.Until, or until something changes
	Rest  StepKind = "rest"  // the task is disabled
	Pause StepKind = "pause" // nothing may be sent until Step.Until; a run in progress ends at a checkpoint
)

// View is the input to Plan.
type View struct {
	ServiceOn  bool           // replication is enabled on this appliance
	Tasks      []Task         // names are unique
	MaxRunning int            // runs at once; 0: no limit
	MaxPerPeer int            // runs at once to one appliance or local place; 0: no limit
	MaxPerPool int            // runs at once from one pool; 0: no limit
	Zone       *time.Location // time zone of windows and calendars; nil means UTC
}

func (v View) zone() *time.Location { return cmp.Or(v.Zone, time.UTC) }

// Step is the next action for one task, with its reason.
type Step struct {
	Kind      StepKind
	Task      string
	Share     string     // Start only: POOL:SHARE
	ShareUUID btrfs.UUID // Start only
	Until     time.Time  // Wait and Pause: when to plan again; zero to wait for an event
	Limit     int64      // wire bytes per second for a starting or active run; 0 for no limit
	Queued    bool       // Wait only: the task is due and waits for other runs to end
	Position  int        // Queued only: its place in line, from 1
	Reason    string     // human-readable, such as "next in 2m56s"
	Blocked   bool       // Wait only: the obstacle does not end by itself
	Away      bool       // Blocked only: the obstacle is a rotating disk that is unplugged
	Running   bool       // the task waits for the end of its own run
	Off       bool       // Pause only: the task or the service was turned off during the run
}

// Plan returns one Step for each task in v. Start steps come first, in priority order: requested
// tasks, then those most overdue relative to their interval, so that no task starves. New and
// active runs together respect the limits in v. If long runs hold all slots, a short run gets one
// extra slot, so that a small hourly transfer does not wait a week for another share's first run.
//
// A running task pauses at the end of its window, and when it or the service is turned off.
// A task whose last start is in the future is due now, so setting the clock back cannot stall it.
func Plan(v View, now time.Time) []Step {
	var due, soon []*Task
	var starts []Step
	rest := make([]Step, 0, len(v.Tasks))
	for i := range v.Tasks {
		t := &v.Tasks[i]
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
	for _, t := range soon { // start early to read the share only once
		if slices.ContainsFunc(due, func(other *Task) bool { return t.sameShare(*other) }) {
			due = append(due, t)
		} else {
			step, _ := t.idle(v, now)
			rest = append(rest, step)
		}
	}
	sortByUrgency(due, now)
	slots := newSlots(v, now)
	for _, t := range due {
		if busy, position := slots.refuse(*t); busy != "" {
			rest = append(rest, Step{Kind: Wait, Task: t.Name, Queued: true, Position: position, Reason: busy})
			continue
		}
		slots.take(*t)
		starts = append(starts, Step{
			Kind: Start, Task: t.Name, Share: t.PoolName + ":" + t.Share, ShareUUID: t.ShareUUID,
			Limit: t.Hours.At(now, v.zone()).Limit, Reason: "runs now: " + t.due(now, v.zone()).cause(now),
		})
	}
	return slices.Insert(rest, 0, starts...)
}

// isSoon reports whether a task due at the given time may start early. It must be on its regular
// schedule and due within a tenth of its interval.
func (t Task) isSoon(at, now time.Time) bool {
	onSchedule := t.Failures == 0 && t.Busy == "" && !t.LastStart.IsZero() && t.Calendar.IsZero()
	return onSchedule && !t.Running && !at.IsZero() && at.Sub(now) <= t.every()/10
}

// Groups groups the Start steps by share, preserving their order. The runs of a group start
// together and use one snapshot.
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

// sortByUrgency sorts the task that should start first to the front.
func sortByUrgency(due []*Task, now time.Time) {
	all := make([]urgency, len(due))
	for i, t := range due {
		all[i] = urgencyOf(t, now)
	}
	slices.SortFunc(all, urgency.compare)
	for i, u := range all {
		due[i] = u.Task
	}
}

// urgency is a task with its sort key.
type urgency struct {
	*Task
	lateness float64
}

func urgencyOf(t *Task, now time.Time) urgency { return urgency{t, t.overdue(now)} }

func (t urgency) compare(u urgency) int {
	if t.Requested != u.Requested {
		if t.Requested {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(u.lateness, t.lateness), cmp.Compare(t.Name, u.Name))
}
