package warning

import (
	"slices"
	"sync"
	"time"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/warncode"
)

// ends maps the code of each condition that is published as an event to the type of the event
// for its end. Other changes are published where they happen.
var ends = map[string]string{
	warncode.TaskLate: "task.on_time", warncode.PoolLowSpace: "pool.enough_space", warncode.PoolDeviceError: "pool.no_device_error",
	"replica.missing": "replica.not_missing", warncode.GuardMassChange: "guard.cleared", warncode.SnapshotAbandoned: "snapshot.acknowledged",
}

// watched is a set of current conditions. It is safe for concurrent use.
type watched struct {
	mu  sync.Mutex
	now []control.Condition
}

// update replaces the set with found and returns the conditions that began and ended. It sets
// Since in found to the time at which each was first seen.
func (w *watched) update(found []control.Condition, at time.Time) (begun, over []control.Condition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, c := range found {
		if was := slices.IndexFunc(w.now, func(o control.Condition) bool { return SameCondition(o, c) }); was >= 0 {
			found[i].Since = w.now[was].Since
			continue
		}
		found[i].Since = at
		begun = append(begun, found[i])
	}
	for _, c := range w.now {
		if !slices.ContainsFunc(found, func(o control.Condition) bool { return SameCondition(o, c) }) {
			over = append(over, c)
		}
	}
	w.now = slices.Clone(found)
	return begun, over
}

// Conditions returns the conditions of the last check, and one more if the background check has stopped working.
func (svc *Service) Conditions() []control.Condition {
	svc.watched.mu.Lock()
	defer svc.watched.mu.Unlock()
	return svc.polls.withFailure(svc.watched.now, time.Now())
}

// SameCondition reports whether a and b describe the same problem.
func SameCondition(a, b control.Condition) bool { return a.Code == b.Code && a.Subject == b.Subject }

// publish records the current conditions and logs an event for each that began or ended.
func (svc *Service) publish(found []control.Condition, tasks []control.Task) {
	svc.watched.update(found, svc.Now())
	begun, over := svc.published.update(eventConditions(found, tasks), svc.Now())
	for _, c := range begun {
		event.ConditionBegan(c.Code, c.Subject, c.Text.Clause().String()).Publish(svc.Log)
	}
	for _, c := range over {
		event.ConditionEnded(ends[c.Code], c.Subject).Publish(svc.Log)
	}
}

// eventConditions returns the conditions that are published as events. It lists each late task
// separately, whatever the cause.
func eventConditions(found []control.Condition, tasks []control.Task) []control.Condition {
	list := seq.Filter(found, func(c control.Condition) bool { return c.Code != warncode.TaskLate && ends[c.Code] != "" })
	for _, t := range tasks {
		if c, ok := taskCondition(t); ok && c.Code == warncode.TaskLate {
			list = append(list, c)
		}
	}
	return list
}
