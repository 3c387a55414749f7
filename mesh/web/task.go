package web

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

type shownTasks struct {
	paged[control.Task]
	Archived bool
}

func (s *Server) tasks(r *http.Request) (any, error) {
	req := control.TasksRequest{Archived: r.FormValue("archived") != ""}
	all, err := s.API.Tasks(r.Context(), req)
	text := func(t control.Task) string { return fmt.Sprintln(t.Name, t.Share, say.Destination(t), t.State) }
	return shownTasks{paginate(r, all, text), req.Archived}, err
}

func (s *Server) conflicts(r *http.Request) (any, error) {
	return s.API.Conflicts(r.Context(), control.TaskRequest{Task: r.PathValue("task")})
}

// Settings lists the settings other than the schedule, as the edit form names them.
func (t shownTask) Settings() []control.Fact { return describeSettings(t.TaskSettings, t.LocalOnly) }

const (
	historyPage  = 50 // runs
	chartTime    = 24 * time.Hour
	maxChartRuns = 1500 // enough for one run per minute
)

type shownTask struct {
	control.Task
	Chart   *chart
	Runs    []control.Run
	Failed  bool // list only failed runs
	More    int64
	Subject string // names its share on the pages for snapshots and files
}

func (s *Server) task(r *http.Request) (any, error) {
	t, err := s.API.Task(r.Context(), control.TaskRequest{Task: r.PathValue("task")})
	if err != nil {
		return nil, err
	}
	replicas, err := s.API.Replicas(r.Context(), control.Where{})
	if err != nil {
		return nil, err
	}
	limit, _ := strconv.ParseInt(r.FormValue("runs"), 10, 64)
	limit = min(max(limit, historyPage), 100*historyPage)
	shown := shownTask{Task: t, Subject: subjectOf(t, replicas), Failed: r.FormValue("failed") != ""}
	day, err := s.API.TaskHistory(r.Context(), control.HistoryRequest{
		Task: t.Name, SinceSeconds: int64(chartTime.Seconds()), Limit: maxChartRuns,
	})
	runs, err2 := s.API.TaskHistory(r.Context(), control.HistoryRequest{Task: t.Name, Failed: shown.Failed, Limit: limit})
	shown.Chart, shown.Runs = chartOf(t, s.API.Lags(t.Name), day, time.Now(), s.Zone()), runs
	if int64(len(runs)) == limit {
		shown.More = limit + historyPage
	}
	return shown, errors.Join(err, err2)
}

func (s *Server) run(r *http.Request) (any, error) {
	number, _ := strconv.ParseUint(r.PathValue("run"), 10, 64)
	return s.API.RunAt(r.PathValue("task"), number)
}
