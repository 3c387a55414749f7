package warning

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/text/apiview"
)

// withStandingFailures returns the tasks as they are judged: a failure takes the place of the present activity.
// Only a newer refusal takes precedence.
func withStandingFailures(tasks []control.Task) []control.Task {
	tasks = slices.Clone(tasks)
	for i := range tasks {
		t := &tasks[i]
		if t.Failure == nil || t.State == control.StateRefused {
			continue
		}
		if t.Code != t.Failure.Code { // otherwise its hints are for that failure, and know the state of the share
			t.Hints = t.Failure.Hints
		}
		if t.State == control.StateAway {
			t.Hints = slices.Concat(hint.List{hint.Say("first plug in %s", phrase.Place(t.Target, t.TargetPool))}, t.Hints)
		}
		t.State = t.Failure.State
		t.Code = t.Failure.Code
		t.Reason = t.Failure.Reason
	}
	return tasks
}

// withTasks adds the late, failed and refused tasks to list. A task whose cause is already
// listed is mentioned in that condition.
func withTasks(list []control.Condition, tasks []control.Task, canWait map[btrfs.UUID]bool) []control.Condition {
	for i := range list {
		list[i].CanWait = list[i].Level != control.Critical
	}
	effects := map[int][]control.Condition{}
	for _, t := range tasks {
		if t.Enabled && t.BacklogProblem != "" && !strings.HasSuffix(t.BacklogProblem, (": "+t.Reason).String()) {
			list = append(list, apiview.Condition(warncode.BacklogIncomplete, phrase.Of(t.Name),
				hint.List{hint.SnapshotList.For(t.Name)}, "%s cannot send, and %s.", t.Name, t.BacklogProblem))
		}
		own, ok := taskCondition(t)
		if !ok {
			continue
		}
		own.CanWait = canWait[t.ShareUUID]
		cause := slices.IndexFunc(list, func(c control.Condition) bool { return stops(c, t) })
		if cause < 0 {
			own.Text += ": " + cmp.Or(t.Reason, "the next run has started") + "."
			list = append(list, own)
			continue
		}
		effects[cause] = append(effects[cause], own)
	}
	for cause, of := range effects {
		list[cause] = withEffects(list[cause], of)
	}
	return list
}

// maxEffects limits the tasks that one condition names.
const maxEffects = 3

// withEffects returns c with the texts of the task conditions that it causes, at the worst of
// their levels.
func withEffects(c control.Condition, effects []control.Condition) control.Condition {
	text := []phrase.Text{c.Text.Clause()}
	c.Scope.Summary = text[0]
	for i, e := range effects {
		c.CanWait = c.CanWait && e.CanWait
		if e.Level == control.Critical {
			c.Level = control.Critical
		}
		if i < maxEffects {
			text = append(text, e.Text)
		}
	}
	if more := len(effects) - maxEffects; more > 0 {
		text = append(text, phrase.Sprintf("%s affected", quantity.Count(int64(more), "more task")))
	}
	c.Text = phrase.Sprintf("%s.", phrase.Join(text, "; "))
	return c
}

// stops reports whether c prevents t from running.
func stops(c control.Condition, t control.Task) bool {
	if t.State == control.StateRefused || t.Progress != nil {
		return false // it has a different problem, or is running
	}
	targetUnavailable := slices.Contains([]string{warncode.ApplianceOffline, warncode.ApplianceUnreachable, warncode.ApplianceIncompatible},
		c.Code) && c.Subject == t.Target
	return c.Code == warncode.ServiceOff || targetUnavailable || c.Code == warncode.PoolGone && c.Subject == t.Pool
}

// taskCondition returns the condition of a task, if it has one. The text lacks the reason and
// the full stop.
func taskCondition(t control.Task) (control.Condition, bool) {
	c := control.Condition{Code: warncode.TaskLate, Subject: t.Name, Level: control.Degraded, Hints: t.Hints}
	if len(c.Hints) == 0 {
		c.Hints = hint.List{hint.TaskHistory.For(t.Name)}
	}
	lateness := apiview.Lateness(t)
	if t.MayBeAway() { // overdueDisks reports the disk as a whole
		lateness = health.OK
	}
	if lateness != health.OK {
		c.Text = phrase.Sprintf("%s is late (lag %s, interval %s)", subjectOf(t),
			quantity.Duration(quantity.Seconds(*t.LagSeconds).Round(time.Second)), input.SecondsText(t.EverySeconds))
	}
	switch {
	case !t.Enabled:
		return c, false
	case t.State == control.StateRefused:
		c.Code, c.Level, c.Text = warncode.RefusedTask(t.Code), control.Critical, phrase.Sprintf("%s is refused", subjectOf(t))
	case lateness == health.Critical:
		c.Level = control.Critical
	case t.State == control.StateFailed:
		c.Code, c.Text = warncode.TaskFailed, phrase.Sprintf("%s failed", subjectOf(t))
	case t.State != control.StateLate || lateness == health.OK:
		return c, false
	}
	return c, true
}

// subjectOf names t at the start of a clause.
func subjectOf(t control.Task) phrase.Text {
	if t.LocalOnly {
		return phrase.Task(t.Name, t.Share, "")
	}
	return phrase.Task(t.Name, t.Share, t.Target+":"+t.TargetPool)
}
