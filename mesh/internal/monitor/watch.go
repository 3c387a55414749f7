package monitor

import (
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/seq"
)

// ends maps what is told as an event when it begins, by its code, to the type of the event
// when it ends. Of all else, somebody tells who notices it earlier.
var ends = map[string]string{
	codeTaskLate: "task.on_time", codeLowSpace: "pool.enough_space", codeDeviceError: "pool.no_device_error",
}

// watched are the conditions that last now. Safe for concurrent use.
type watched struct {
	mu  sync.Mutex
	now []control.Condition
}

// update replaces the conditions by those found now, and returns which of them began, and
// which are over. The others keep the time when they were noticed.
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

// Conditions are what was not as it should be when it was looked at last.
func (svc *Service) Conditions() []control.Condition {
	svc.watched.mu.Lock()
	defer svc.watched.mu.Unlock()
	return slices.Clone(svc.watched.now)
}

// SameCondition reports whether a and b describe the same problem.
func SameCondition(a, b control.Condition) bool { return a.Code == b.Code && a.Subject == b.Subject }

// publish records the current conditions and logs an event for each that began or ended.
func (svc *Service) publish(found []control.Condition, tasks []control.Task) {
	svc.watched.update(found, svc.Now())
	begun, over := svc.told.update(worthAnEvent(found, tasks), svc.Now())
	for _, c := range begun {
		event.ConditionBegan(c.Code, c.Subject, strings.TrimSuffix(c.Text, ".")).Publish(svc.Log)
	}
	for _, c := range over {
		event.ConditionEnded(ends[c.Code], c.Subject).Publish(svc.Log)
	}
}

// worthAnEvent are the conditions that are told as events, and each task that is late,
// whether or not that follows from something else.
func worthAnEvent(found []control.Condition, tasks []control.Task) []control.Condition {
	list := seq.Filter(found, func(c control.Condition) bool { return c.Code != codeTaskLate && ends[c.Code] != "" })
	for _, t := range tasks {
		if c, ok := taskCondition(t); ok && c.Code == codeTaskLate {
			list = append(list, c)
		}
	}
	return list
}
