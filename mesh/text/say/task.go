package say

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/state/task"
)

// Task describes the state of a task: "sending 61%", "late: nas-c is offline".
func (s Style) Task(t control.Task) string {
	switch {
	case t.State == control.StateSending:
		return string(t.State) + percent(t.Progress)
	case t.Phase == task.Archived:
		return string(t.Phase)
	case t.State == control.StateDisabled && !t.ChangedAt.IsZero():
		return string(t.State) + " " + s.Day(t.ChangedAt)
	case t.Enabled && t.ShowsHealth():
		return Health(t.Health)
	}
	return withReason(t.State, t.Reason)
}

// Outlook is like Task but adds the time of the next run: "ok, next in 2m56s".
func (s Style) Outlook(t control.Task, now time.Time) string {
	if t.State == control.StateSending && t.Progress != nil {
		return string(t.State) + " " + s.Advance(*t.Progress)
	}
	text := s.Task(t)
	if t.NextAt.IsZero() || !t.Enabled || t.State == control.StatePaused {
		return text
	}
	next := "next try in "
	if t.State == control.StateOK {
		next = "next in "
	}
	next += quantity.Duration(max(0, t.NextAt.Sub(now)))
	if strings.Contains(text, next) {
		return text
	}
	return text + ", " + next
}

// Replica describes the state of a replica.
func Replica(r control.Replica) string {
	if r.State == control.StateReceiving {
		return string(r.State) + percent(r.Progress)
	}
	if r.Health.State == "" { // it was read from a disk, or another release has listed it
		return withReason(r.State, r.Reason)
	}
	return CopyWord(r.Health.State) + Prefixed(": ", r.Reason.String())
}

// withReason joins a state and its reason.
func withReason[Word ~string](word Word, reason phrase.Text) string {
	if word == "paused" { // reads "paused until 22:00"
		return string(word) + Prefixed(" ", reason.String())
	}
	return string(word) + Prefixed(": ", reason.String())
}

// Settings returns the settings of a task as labelled values.
func (s Style) Settings(t control.TaskSettings) []control.Fact {
	var facts []control.Fact
	for _, one := range setting.All {
		if one.Kind != setting.Omission || one.IsSet(t) {
			facts = append(facts, control.Fact{Name: one.Name, Text: phrase.Of(one.Show(t, s.Units))})
		}
	}
	return facts
}

// summary lists the settings that include accepts, each after its name.
func (s Style) summary(t control.TaskSettings, include func(setting.Setting) bool) []string {
	var notes []string
	for _, one := range setting.All {
		if include(one) {
			notes = append(notes, one.Name+" "+one.Show(t, s.Units))
		}
	}
	return notes
}

// Pace lists the settings other than interval and retention: "limit off", "window any time".
func (s Style) Pace(t control.TaskSettings) []string {
	return s.summary(t, func(one setting.Setting) bool {
		isOptional := one.Kind == setting.Option || one.Kind == setting.Omission
		return one.Kind == setting.Bound || (isOptional && one.IsSet(t))
	})
}

// Bounds lists the bandwidth limit and the time window of a task, if they are set.
func (s Style) Bounds(t control.TaskSettings) []string {
	return s.summary(t, func(one setting.Setting) bool { return one.Kind == setting.Bound && one.IsSet(t) })
}

// Preview describes the task that a dry run would add.
func (s Style) Preview(t control.TaskPreview) []control.Fact {
	may := ", " + t.Source + " may not write"
	if t.Granted {
		may = ", " + t.Source + " may write" + s.Size(" (quota %s)", t.QuotaBytes)
	}
	facts := []control.Fact{
		{Name: "share", Text: phrase.Sprintf("%s, pool %s%s", t.Share, t.Pool, s.Size(", %s referenced", t.ReferencedBytes))},
		{Name: "target", Text: phrase.Sprintf("%s, %s%s%s", t.Target, phrase.Pool(t.TargetPool), s.Size(", %s free", t.FreeBytes), may)},
		{Name: "frequency", Text: phrase.Sprintf("%s; keep %s", s.Settings(t.TaskSettings)[0].Text, Retention(t.TaskSettings, false))},
	}
	hasPace := slices.ContainsFunc(setting.All, func(one setting.Setting) bool {
		return (one.Kind == setting.Bound || one.Kind == setting.Option) && one.IsSet(t.TaskSettings)
	})
	if hasPace {
		facts = append(facts, control.Fact{Name: "pace", Text: phrase.Of(strings.Join(s.Pace(t.TaskSettings), ", "))})
	}
	if t.Base != "" {
		facts = append(facts, control.Fact{Name: "base", Text: phrase.Sprintf("%s, which another tool has replicated", t.Base)})
	}
	if t.FirstKind == "" {
		return facts
	}
	return append(facts, control.Fact{
		Name: "first run",
		Text: phrase.Sprintf("%s%s%s", t.FirstKind, s.Size(", ~%s", t.EstimateBytes), Prefixed(", starts ", t.Starts)),
	})
}

// firstNames lists up to five names and counts the rest.
func firstNames(names []string) string {
	const limit = 5
	if len(names) <= limit {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
}

// Verdict says whether all data is safe, which shares have no task, and when a restore was last tried.
func (s Style) Verdict(v control.Verdict, now time.Time) []string {
	if v.Text == "" {
		return nil
	}
	lines := append([]string{cmp.Or(v.Headline, v.Text)}, pausedLines(v.Paused)...)
	isPaused := func(address string) bool {
		return slices.ContainsFunc(v.Paused, func(p control.Protection) bool { return p.Pool+":"+p.Share == address })
	}
	var unprotected, leftOut []string
	for _, address := range sharecount.WithoutTask(v) {
		switch {
		case isPaused(address):
		case slices.Contains(v.LeftOut, address):
			leftOut = append(leftOut, address)
		default:
			unprotected = append(unprotected, address)
		}
	}
	if len(unprotected) > 0 {
		lines = append(lines, "not replicated: "+firstNames(unprotected))
	}
	if len(leftOut) > 0 {
		lines = append(lines, "left out on purpose: "+firstNames(leftOut))
	}
	if !v.RestoreTestedAt.IsZero() {
		lines = append(lines, "last restore test "+quantity.Ago(now.Sub(v.RestoreTestedAt)))
	}
	return lines
}

// UnprotectedElsewhere returns a line that names the shares of other members that have no task, unless there are none.
func UnprotectedElsewhere(st control.Status) []string {
	var names []string
	for _, p := range sharecount.Leading(st.Unprotected, sharecount.OfProtection) {
		if p.Appliance != st.Node.Appliance && p.State == control.ShareUnprotected {
			names = append(names, p.Share+"@"+p.Appliance)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"not replicated on other appliances: " + firstNames(names)}
}

// pausedLines names the paused shares with the ages of their newest copies, and says how to resume the first.
func pausedLines(paused []control.Protection) []string {
	var names []string
	for _, p := range sharecount.Leading(paused, sharecount.OfProtection) {
		var newest *float64
		for _, c := range p.Copies {
			if c.AgeSeconds != nil && (newest == nil || *c.AgeSeconds < *newest) {
				newest = c.AgeSeconds
			}
		}
		names = append(names, p.Share+" (age "+Lasting(newest)+")")
	}
	if len(names) == 0 {
		return nil
	}
	lines := []string{"paused: " + firstNames(names)}
	for _, resume := range paused[0].Hints {
		lines = append(lines, "  hint: "+resume.String())
	}
	return lines
}
