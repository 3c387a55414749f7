package web

import (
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
	replicas []control.Replica
}

// Subject returns the address of a task's share.
func (t shownTasks) Subject(of control.Task) string { return subjectOf(of, t.replicas) }

func (s *Server) tasks(r *http.Request) (any, error) {
	req := control.TasksRequest{Archived: r.FormValue("archived") != ""}
	all, err := s.API.Tasks(r.Context(), req)
	if err != nil {
		return nil, err
	}
	replicas, err := s.API.Replicas(r.Context(), control.Where{})
	if err != nil {
		return nil, err
	}
	text := func(t control.Task) string { return fmt.Sprintln(t.Name, t.Share, say.Destination(t), t.State) }
	return shownTasks{paginate(r, all, text), req.Archived, replicas}, nil
}

type shownConflicts struct {
	control.Conflicts
	Subject string // address of the share
}

func (s *Server) conflicts(r *http.Request) (any, error) {
	conflicts, err := s.API.Conflicts(r.Context(), control.TaskRequest{Task: r.PathValue("task")})
	if err != nil {
		return nil, err
	}
	_, subject, err := s.taskOf(r)
	return shownConflicts{conflicts, subject}, err
}

// taskOf returns the task in the path of r, and the address of its share.
func (s *Server) taskOf(r *http.Request) (control.Task, string, error) {
	t, err := s.API.Task(r.Context(), control.TaskRequest{Task: r.PathValue("task")})
	if err != nil {
		return control.Task{}, "", err
	}
	replicas, err := s.API.Replicas(r.Context(), control.Where{})
	if err != nil {
		return control.Task{}, "", err
	}
	return t, subjectOf(t, replicas), nil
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
	Charts  []columnChart
	Runs    []control.Run
	Failed  bool // list only failed runs
	More    int64
	Subject string // names its share on the pages for snapshots and files
}

func (s *Server) task(r *http.Request) (any, error) {
	t, subject, err := s.taskOf(r)
	if err != nil {
		return nil, err
	}
	lastDay, err := s.API.TaskHistory(r.Context(), control.HistoryRequest{
		Task: t.Name, SinceSeconds: int64(chartTime.Seconds()), Limit: maxChartRuns,
	})
	if err != nil {
		return nil, err
	}
	limit, _ := strconv.ParseInt(r.FormValue("runs"), 10, 64)
	limit = min(max(limit, historyPage), 100*historyPage)
	shown := shownTask{Task: t, Subject: subject, Failed: r.FormValue("failed") != ""}
	shown.Charts = s.locale().taskCharts(t, s.API.Lags(t.Name), lastDay)
	shown.Runs, err = s.API.TaskHistory(r.Context(), control.HistoryRequest{Task: t.Name, Failed: shown.Failed, Limit: limit})
	if err != nil {
		return nil, err
	}
	if int64(len(shown.Runs)) == limit {
		shown.More = limit + historyPage
	}
	return shown, nil
}

type runPage struct {
	control.Run
	Subject string // address of the share
}

func (s *Server) run(r *http.Request) (any, error) {
	t, subject, err := s.taskOf(r)
	if err != nil {
		return nil, err
	}
	number, _ := strconv.ParseUint(r.PathValue("run"), 10, 64)
	run, err := s.API.RunAt(t.Name, number)
	return runPage{run, subject}, err
}
