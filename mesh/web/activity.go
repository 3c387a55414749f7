package web

import (
	"cmp"
	"net/http"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/text/say"
)

const (
	listedWork     = 10
	listedEvents   = 30
	overviewEvents = 5
	maxHistoryRuns = 1500
)

// activityPage is the data of /activity.
type activityPage struct {
	Work             []activeWork // at most listedWork, the running first
	Running, Waiting int64
	Next             *control.Task // that is due soonest
	Range            control.Range
	Charts           []columnChart
	History          []happening
}

// activeWork is a run or an operation that is under way or waits.
type activeWork struct {
	Tone       tone
	Text, Note string
	URL        string
	Progress   *control.Run
	Cancel     string // the task whose run can be cancelled
}

// Ranges returns the choices for the charts.
func (activityPage) Ranges() []control.Range {
	return []control.Range{control.RangeDay, control.RangeMonth, control.RangeYear}
}

// Unlisted returns how many of the running and waiting are not in Work.
func (a activityPage) Unlisted() int64 { return a.Running + a.Waiting - int64(len(a.Work)) }

func (s *Server) activity(r *http.Request) (any, error) {
	shown := activityPage{Range: cmp.Or(control.Range(r.FormValue("range")), control.RangeDay)}
	totals, err := s.API.Totals(r.Context(), control.TotalsRequest{Range: shown.Range})
	if err != nil {
		return nil, err
	}
	tasks, err := s.API.Tasks(r.Context(), control.TasksRequest{})
	if err != nil {
		return nil, err
	}
	replicas, err := s.API.Replicas(r.Context(), control.Where{})
	if err != nil {
		return nil, err
	}
	shown.History, err = s.recentHistory(r, min(listedEvents*(len(tasks)+len(replicas)+1), maxHistoryRuns), listedEvents)
	if err != nil {
		return nil, err
	}
	l := s.locale()
	shown.Charts = l.totalsCharts(shown.Range, totals)
	running, waiting := l.workOfTasks(tasks)
	running = append(running, l.incomingWork(s.API.IncomingRuns(), s.API.Operations())...)
	shown.Running = int64(len(running))
	shown.Waiting = int64(len(waiting))
	shown.Work = slices.Concat(running, waiting)[:min(len(running)+len(waiting), listedWork)]
	for _, t := range tasks {
		if t.Enabled && !t.NextAt.IsZero() && (shown.Next == nil || t.NextAt.Before(shown.Next.NextAt)) {
			shown.Next = &t
		}
	}
	return shown, nil
}

func (l locale) workOfTasks(tasks []control.Task) (running, waiting []activeWork) {
	for _, t := range tasks {
		w := activeWork{Text: l.TaskTitle(t), Note: l.TaskNote(t), URL: taskURL(t.Name), Progress: t.Progress}
		if t.LocalOnly {
			w.Text = "a restore point of " + t.Share
		}
		state := taskStanding(t)
		w.Tone = state.Tone
		switch {
		case t.Progress != nil:
			w.Text = "Copying " + w.Text
			w.Cancel = t.Name
			running = append(running, w)
		case t.Enabled && state.Tone != good && state != copyStandings[copystate.Away]:
			w.Text = state.Word + ": " + w.Text
			waiting = append(waiting, w)
		}
	}
	return running, waiting
}

// incomingWork lists the runs from other appliances, and operations such as verifications.
func (l locale) incomingWork(runs []control.Run, operations []control.Operation) (work []activeWork) {
	for _, r := range runs {
		work = append(work, activeWork{
			Tone: busy, Text: "Receiving " + r.Share + " from " + r.Peer, Note: l.RunAdvance(r), URL: runURL(r), Progress: &r,
		})
	}
	for _, o := range operations {
		if o.EndedAt.IsZero() {
			work = append(work, activeWork{
				Tone: busy, Text: say.Capital(o.Kind) + ": " + l.subjectName(o),
				Note: l.Amount(o.DoneBytes) + " so far", Progress: &control.Run{},
			})
		}
	}
	return work
}

// recentHistory describes the newest runs and events in at most limit sentences.
func (s *Server) recentHistory(r *http.Request, runs, limit int) ([]happening, error) {
	list, err := s.API.History(r.Context(), control.HistoryRequest{Limit: int64(runs)})
	if err != nil {
		return nil, err
	}
	events, _ := s.API.Events.After(0)
	all := s.locale().happenings(s.API.Name(), list, len(list) == runs, events)
	return all[:min(len(all), limit)], nil
}

// recentActivity returns the data of the Overview's card "Recent activity". With many tasks, it uses only
// the last run of each, which st already has.
func (s *Server) recentActivity(r *http.Request, st control.Status) ([]happening, error) {
	const manyTasks = 20
	if n := len(st.Send) + len(st.Receive); n <= manyTasks {
		return s.recentHistory(r, overviewEvents*(n+2), overviewEvents)
	}
	var runs []control.Run
	for _, t := range st.Send {
		if t.Last != nil {
			last := *t.Last
			last.PartOf = t.PartOf
			runs = append(runs, last)
		}
	}
	for _, replica := range st.Receive {
		if !replica.LastReceivedAt.IsZero() {
			record := control.Record{Share: replica.Share, Ended: replica.LastReceivedAt}
			runs = append(runs, control.Run{
				Record: record, Side: control.ReceiveSide, Peer: replica.Source, Result: control.ResultOK, PartOf: replica.PartOf,
			})
		}
	}
	events, _ := s.API.Events.After(0)
	all := s.locale().happenings(st.Node.Appliance, runs, false, events)
	return all[:min(len(all), overviewEvents)], nil
}

// subjectName names the share, the copy or the vault that an operation works on.
func (l locale) subjectName(o control.Operation) string {
	if model.IsVault(o.Subject) {
		return poolPhrase(o.Subject)
	}
	return l.names.Replica(o.Subject)
}

// AmountAfter returns the text that follows the step of an operation. A step that moves no data has none.
func (l locale) AmountAfter(step string, bytes int64) string {
	amount := l.Amount(bytes) + " so far"
	switch {
	case step == "":
		return amount
	case bytes == 0:
		return ""
	default:
		return ": " + amount
	}
}
