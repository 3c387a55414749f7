package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"btrmesh/mesh/control"
)

// syncShares copies the latest changes of one share, or of all.
func (s *Server) syncShares(r *http.Request) (*form, error) {
	var req control.SyncShares
	which := "all shares"
	if share := param(r, "share"); share != "" {
		req.Shares = []string{share}
		which = share
	}
	work := func(ctx context.Context, j *job) (outcome, error) {
		var last control.Sync
		err := s.API.Sync(ctx, req, func(progress control.Sync) error {
			j.bytes.Store(progress.DoneBytes)
			last = progress
			return nil
		})
		if err != nil {
			return outcome{}, err
		}
		if last.Error != nil {
			return outcome{}, last.Error
		}
		return outcome{Notice: "Everything was copied", Details: s.style().Synced(last)}, nil
	}
	return &form{
		Title: "Sync " + which, Button: "Sync now", Intro: []string{"This copies the latest changes of " + which + " now."},
		submit: func(ctx context.Context) (outcome, error) {
			return s.jobs.runAs(ctx, &job{Title: "Syncing " + which}, work)
		},
	}, nil
}

// protectShare creates or extends a policy for some shares, or for all.
func (s *Server) protectShare(r *http.Request) (*form, error) {
	names := slices.DeleteFunc(strings.Split(param(r, "share"), "\n"), func(name string) bool { return name == "" })
	share := cmp.Or(strings.Join(names, ", "), "all shares")
	protect := func(ctx context.Context, dry control.Dry) (control.Protected, error) {
		return s.API.Protect(ctx, control.Protect{SetPolicy: control.SetPolicy{Dry: dry}, Names: names})
	}
	return &form{
		Title: "Protect " + share, Button: "Protect",
		preview: func(ctx context.Context) ([]control.Fact, error) {
			change, err := protect(ctx, dryRun)
			if err != nil {
				return nil, err
			}
			return s.style().Protected(change), nil
		},
		submit: func(ctx context.Context) (outcome, error) {
			change, err := protect(ctx, control.Dry{})
			return outcome{Notice: "Policy " + change.Policy.Name + " protects " + share, next: policyURL(change.Policy.Name)}, err
		},
	}, nil
}
