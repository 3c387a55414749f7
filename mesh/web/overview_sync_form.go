package web

import (
	"context"
	"net/http"
	"slices"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

// syncShares copies the latest changes of one share, or of all.
func (s *Server) syncShares(r *http.Request) (*form.Form, error) {
	req := control.SyncShares{To: param(r, "to")}
	which := "all shares"
	if share := param(r, "share"); share != "" {
		req.Shares = []string{share}
		of, err := s.subjectNamed(r.Context(), share)
		if err != nil {
			return nil, err
		}
		which = of.Share
	}
	if req.To != "" {
		which += " to " + s.locale().Target(req.To)
	}
	work := func(ctx context.Context, j *job) (form.Outcome, error) {
		var last control.Sync
		err := s.API.Sync(ctx, req, func(progress control.Sync) error {
			j.bytes.Store(progress.DoneBytes)
			last = progress
			return nil
		})
		if err != nil {
			return form.Outcome{}, err
		}
		if last.Error != nil {
			j.uncopied.Store(new(seq.Filter(last.Copies, func(c control.SyncCopy) bool { return c.Error != nil })))
			return form.Outcome{}, last.Error
		}
		hints := slices.Concat(hint.Sentences(phrase.Each(last.Warnings)), last.Next)
		result := form.Outcome{Notice: phrase.Sprintf("Everything was copied from %s", s.API.Name()), Hints: hints}
		result.IsWarning = len(last.Warnings) > 0
		isAway := func(c control.SyncCopy) bool { return c.Result == control.ResultAway }
		if len(last.Disabled) > len(last.Returned) || slices.ContainsFunc(last.Copies, isAway) {
			result.Notice = "The sync has finished"
		} else if s.hasUrgentProblem() {
			return result, nil // the details would push its card down
		}
		result.Details = s.style().Synced(last)
		return result, nil
	}
	return &form.Form{
		Title: "Sync " + which, Button: "Sync now", Intro: []phrase.Text{phrase.Sprintf("This copies the latest changes of %s now.", which)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			s.jobs.closeFailedSyncs(func(*job) bool { return true })
			return s.jobs.runAs(ctx, &job{Title: "Syncing " + which, isSync: true}, work)
		},
	}, nil
}

// closeFailedSyncs closes the messages of the failed syncs that isOver accepts.
func (js *jobs) closeFailedSyncs(isOver func(*job) bool) {
	for _, j := range js.list() {
		if result := j.Result(); j.isSync && result != nil && result.Error != nil && isOver(j) {
			js.close(j.ID)
		}
	}
}

// closeOutdatedSyncs closes the message of a failed sync once its copies have caught up, or a later sync has begun.
func (s *Server) closeOutdatedSyncs(ctx context.Context) {
	s.jobs.closeFailedSyncs(func(j *job) bool {
		if slices.ContainsFunc(s.jobs.list(), func(other *job) bool { return other.isSync && other.Started.After(j.Started) }) {
			return true
		}
		uncopied := j.uncopied.Load()
		if uncopied == nil {
			return false
		}
		tasks, err := s.API.Tasks(ctx, control.TasksRequest{})
		if err != nil {
			s.Log.Warn("tasks not read", "err", err)
			return false
		}
		age := s.API.Now().Sub(j.Started)
		return !slices.ContainsFunc(*uncopied, func(c control.SyncCopy) bool { return isStillUncopied(c, tasks, age) })
	})
}

// isStillUncopied reports whether a copy that failed in a sync of that age is still wanted, and older than the sync.
func isStillUncopied(c control.SyncCopy, tasks []control.Task, age time.Duration) bool {
	isCurrent := func(t control.Task) bool { return t.LagSeconds != nil && quantity.Seconds(*t.LagSeconds) < age }
	if c.Task == "" { // the share had no place
		return !slices.ContainsFunc(tasks, func(t control.Task) bool { return t.Share == c.Share && !t.LocalOnly && isCurrent(t) })
	}
	return slices.ContainsFunc(tasks, func(t control.Task) bool { return t.Name == c.Task && t.Enabled && !isCurrent(t) })
}

func (s *Server) hasUrgentProblem() bool {
	return slices.ContainsFunc(s.API.Conditions(), func(c control.Condition) bool { return c.Scope.Urgent || c.Level == control.Critical })
}
