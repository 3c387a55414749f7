package web

import (
	"html/template"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// RunMark shows the result of a run with its icon.
func (locale) RunMark(r control.Run) template.HTML {
	switch {
	case !r.Result.Final():
		return mark(busy, "Copying")
	case r.Result == control.ResultOK:
		return mark(good, "Copied")
	}
	return activityStanding(control.State(r.Result)).Mark()
}

// plainReason shortens the reason of a task that waits for its turn, which names the tasks ahead of it.
func (l locale) plainReason(t control.Task) string {
	if t.QueuePosition > 0 {
		return humanize.Ordinal(t.QueuePosition) + " in line"
	}
	if t.Enabled && t.ShowsHealth() {
		return sentence(l.plain(t.Health.Text))
	}
	return sentence(l.plain(t.Reason))
}

// TaskNote explains the state of a task, and says when it runs next.
func (l locale) TaskNote(t control.Task) string {
	if t.Progress != nil {
		return l.RunAdvance(*t.Progress)
	}
	reason := strings.TrimSpace(l.plainReason(t))
	hasNoPlan := t.NextAt.IsZero() || !t.Enabled || t.State == control.StatePaused
	switch {
	case hasNoPlan || t.ReasonHasNextAt:
		return reason
	case reason == "":
		return "Next copy in " + l.Span(t.NextAt.Sub(l.Now))
	}
	return reason + "; next try in " + l.Span(t.NextAt.Sub(l.Now))
}

// RunAdvance says how far an active run has come.
func (l locale) RunAdvance(r control.Run) string {
	if r.Reason != "" {
		return sentence(l.plain(r.Reason))
	}
	text := l.Amount(r.AppliedBytes)
	if r.EstimateBytes > 0 {
		text += " of about " + l.Amount(max(r.AppliedBytes, r.EstimateBytes))
	}
	if r.BytesPerSecond != nil {
		text += " at " + l.Rate(*r.BytesPerSecond)
	}
	if r.AtLimit {
		text += " (the limit)"
	}
	if left, isKnown := r.Remaining(); isKnown {
		text += ", " + l.Span(left) + " left"
	}
	return text
}

// RunNote adds the details to the result of a run.
func (l locale) RunNote(r control.Run) string {
	if !r.Result.Final() {
		return l.RunAdvance(r)
	}
	var notes []string
	if r.Reason != "" {
		notes = append(notes, sentence(l.plain(r.Reason)))
	}
	if r.Result == control.ResultOK && r.Kind == control.ActionFull {
		notes = append(notes, "The whole share")
	}
	if r.Result == control.ResultOK && r.SavedBytes > 0 {
		notes = append(notes, "Skipped "+l.Amount(r.SavedBytes)+" of unchanged data")
	}
	if r.ResumedBytes > 0 {
		notes = append(notes, "Resumed after "+l.Amount(r.ResumedBytes))
	}
	if r.MadeUpBy != 0 {
		notes = append(notes, "A later run made up for it")
	}
	return strings.Join(notes, ". ")
}

// SpanOfSeconds is like Span. It returns "-" for nil.
func (l locale) SpanOfSeconds(seconds *float64) string {
	switch {
	case seconds == nil:
		return "-"
	case *seconds < 1:
		return "under 1 s"
	}
	return l.Span(quantity.Seconds(*seconds))
}

// AgoInSeconds is like Ago for an age. It returns "Not yet" for nil.
func (l locale) AgoInSeconds(seconds *float64) string {
	if seconds == nil {
		return "Not yet"
	}
	return l.Ago(l.Now.Add(-quantity.Seconds(*seconds)))
}

// Rate formats bytes per second.
func (l locale) Rate(bytesPerSecond float64) string { return l.Amount(int64(bytesPerSecond)) + "/s" }

// ShortTime formats t for a list of events: the time if it was today, and otherwise the day.
func (l locale) ShortTime(t time.Time) string {
	if l.Day(t) == l.Day(l.Now) {
		return l.Local(t).Format("15:04")
	}
	return say.Capital(l.When(t))
}
