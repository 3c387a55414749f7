package plan

import (
	"fmt"
	"time"

	"btrmesh/internal/quantity"
)

// due holds a task's next start time and the reason for it.
type due struct {
	at    time.Time
	why   string // set if the reason is not the schedule
	retry string // why the previous attempt did not succeed
}

// due computes the next start of t. A stored time implausibly far in the future means that the
// clock was set back, and makes the task due now.
func (t Task) due(now time.Time, zone *time.Location) due {
	failing := t.Failures > 0 && !t.NextTry.IsZero()
	ahead := t.NextTry.Sub(now)
	switch {
	case t.Busy != "" && ahead <= maxBusyDelay:
		return due{at: t.NextTry, retry: t.Busy}
	case t.Requested:
		return due{at: now, why: "requested"}
	case t.Paused:
		return due{at: now, why: "resuming after a pause"}
	case failing && t.isBack(now):
		return due{at: t.PeerBack.Add(reconnectDelay), why: t.PeerName + " is back", retry: t.failure()}
	case failing && t.awaitsPeer(now):
		return due{at: t.LastEnd.Add(maxBackoff), retry: t.failure()}
	case failing && ahead <= longestBackoff(t.Every):
		return due{at: t.NextTry, retry: t.failure()}
	case failing || t.Busy != "" || t.LastStart.After(now):
		return due{at: now, why: "the clock was set back"}
	case t.LastStart.IsZero():
		return due{at: now, why: "first run"}
	}
	return due{at: t.After(t.LastStart.In(zone)).In(now.Location())}
}

// isBack reports whether the target, which the last run failed to reach or lost,
// has been seen since.
func (t Task) isBack(now time.Time) bool {
	return t.Lost && t.PeerBack.After(t.LastEnd) && !t.PeerBack.After(now)
}

// maxOfflineRetries is the number of failures after which a task stops dialling an offline target at its usual pace.
const maxOfflineRetries = 3

// awaitsPeer reports whether t waits for its target to come back, which starts it at once.
func (t Task) awaitsPeer(now time.Time) bool {
	return t.Lost && t.PeerOffline && t.Failures >= maxOfflineRetries && !t.LastEnd.After(now)
}

// reconnectDelay delays the retry after a target reconnects, so that it first learns of changes it
// missed, such as a removal.
const reconnectDelay = 2 * time.Second

// cause describes why a due task starts.
func (d due) cause(now time.Time) string {
	switch late := now.Sub(d.at); {
	case d.why != "":
		return d.why
	case d.retry != "":
		return "retrying after: " + d.retry
	case late >= time.Second:
		return "due since " + quantity.Duration(late)
	}
	return "due"
}

// wait describes why a task is not due yet.
func (d due) wait(now time.Time) string {
	in := quantity.Duration(d.at.Sub(now).Truncate(time.Second))
	switch {
	case d.why != "":
		return "next try in " + in + ": " + d.why
	case d.retry != "":
		return "next try in " + in + ": " + d.retry
	}
	return "next in " + in
}

// failure describes the last error and the number of failures.
func (t Task) failure() string {
	often := fmt.Sprintf("failed %d times", t.Failures)
	if t.Failures == 1 {
		often = "failed once"
	}
	if t.LastError == "" {
		return often
	}
	return t.LastError + " (" + often + ")"
}
