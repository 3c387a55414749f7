package web

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

type shownTasks struct {
	paged[control.Task]
	Archived bool
	replicas []control.Replica
}

// Subject returns the address of a task's share.
func (t shownTasks) Subject(of control.Task) string { return subjectOf(of, t.replicas) }

// listedTasks counts the tasks that a failback has left behind among the archived ones.
func (s *Server) listedTasks(ctx context.Context, req control.TasksRequest) ([]control.Task, error) {
	current, err := s.API.Tasks(ctx, control.TasksRequest{})
	if err != nil {
		return nil, err
	}
	listed := seq.Filter(current, func(t control.Task) bool { return t.Returned == req.Archived })
	if !req.Archived {
		return listed, nil
	}
	archived, err := s.API.Tasks(ctx, req)
	if err != nil {
		return nil, err
	}
	return append(archived, listed...), nil
}

func (s *Server) tasks(r *http.Request) (any, error) {
	req := control.TasksRequest{Archived: r.FormValue("archived") != ""}
	all, err := s.listedTasks(r.Context(), req)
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
	chartTime    = 24 * time.Hour
	maxChartRuns = 1500 // enough for one run per minute
)

type shownTask struct {
	control.Task
	Charts  []columnChart
	History runHistory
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
	history, err := readRunHistory(r, s.API.TaskHistory, control.HistoryRequest{Task: t.Name})
	if err != nil {
		return nil, err
	}
	return shownTask{Task: t, Charts: s.locale().taskCharts(t, s.API.Lags(t.Name), lastDay), History: history, Subject: subject}, nil
}
