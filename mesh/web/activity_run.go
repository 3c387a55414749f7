package web

import (
	"cmp"
	"context"
	"net/http"
	"strconv"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/apiview"
)

const historyPage = 50 // runs

// runHistory is the History card of a task, of a replica, or of all incoming runs.
type runHistory struct {
	Runs     []control.Run
	Path     string // of the page
	Failed   bool   // it lists only failed runs
	More     int64  // the length of the next longer list; 0 if there are no older runs
	Incoming bool
	Mixed    bool // the runs are of several shares

	Refusals []apiview.Refusal // the incoming runs that are refused before they get a record
}

type runLister func(context.Context, control.HistoryRequest) ([]control.Run, error)

// readRunHistory lists the runs that req selects, with the filter and the length in the query of r.
func readRunHistory(r *http.Request, list runLister, req control.HistoryRequest) (runHistory, error) {
	limit, _ := strconv.ParseInt(r.FormValue("runs"), 10, 64)
	req.Limit = min(max(limit, historyPage), 100*historyPage)
	req.Failed = r.FormValue("failed") != ""
	runs, err := list(r.Context(), req)
	if err != nil {
		return runHistory{}, err
	}
	history := runHistory{
		Runs: runs, Path: r.URL.EscapedPath(), Failed: req.Failed, Incoming: req.Receive, Mixed: req.Task == "" && req.Replica == "",
	}
	if int64(len(runs)) == req.Limit {
		history.More = req.Limit + historyPage
	}
	return history, nil
}

type runPage struct {
	control.Run
	Subject string // address of the share; empty for an incoming run, or if its task is gone
}

// Incoming reports whether this appliance received the run.
func (p runPage) Incoming() bool { return p.Side == control.ReceiveSide }

func (s *Server) run(r *http.Request) (any, error) {
	t, subject, taskErr := s.taskOf(r)
	number, _ := strconv.ParseUint(r.PathValue("run"), 10, 64)
	run, err := s.API.RunAt(cmp.Or(t.Name, r.PathValue("task")), number)
	if taskErr != nil && !run.Result.Final() { // a run outlives a task that only sent a snapshot back
		return nil, taskErr
	}
	return runPage{run.WithFileNames(asAdministrator(r.Context())), subject}, err
}

func (s *Server) receivedRun(r *http.Request) (any, error) {
	number, _ := strconv.ParseUint(r.PathValue("run"), 10, 64)
	run, err := s.API.ReceivedRun(r.PathValue("source"), r.PathValue("task"), number)
	run = run.WithFileNames(asAdministrator(r.Context()))
	if run.Error != nil {
		run.Error.Hints = nil // they are commands for the source
	}
	return runPage{Run: run}, err
}
