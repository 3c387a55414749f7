package web

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/hint"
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
			return form.Outcome{}, last.Error
		}
		result := form.Outcome{Notice: "Everything was copied", Hints: slices.Concat(hint.Texts(last.Warnings...), last.Next), IsWarning: len(last.Warnings) > 0}
		isAway := func(c control.SyncCopy) bool { return c.Result == control.ResultAway }
		if len(last.Disabled) > len(last.Returned) || slices.ContainsFunc(last.Copies, isAway) {
			result.Notice = "The sync has finished"
		} else if s.hasUrgentProblem() {
			return result, nil // the details would push its card down
		}
		for _, line := range s.style().Synced(last) {
			result.Details = append(result.Details, strings.TrimPrefix(line, "✓ "))
		}
		return result, nil
	}
	return &form.Form{
		Title: "Sync " + which, Button: "Sync now", Intro: []string{"This copies the latest changes of " + which + " now."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return s.jobs.runAs(ctx, &job{Title: "Syncing " + which}, work)
		},
	}, nil
}

func (s *Server) hasUrgentProblem() bool {
	return slices.ContainsFunc(s.API.Conditions(), func(c control.Condition) bool { return c.Scope.Urgent || c.Level == control.Critical })
}
