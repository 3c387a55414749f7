package web

import (
	"context"
	"net/http"

	"btrmesh/mesh/control"
)

// syncShares copies the latest changes of all shares.
func (s *Server) syncShares(*http.Request) (*form, error) {
	work := func(ctx context.Context, j *job) (outcome, error) {
		var last control.Sync
		err := s.API.Sync(ctx, control.SyncShares{}, func(progress control.Sync) error {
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
		Title: "Sync all shares", Button: "Sync now", Intro: []string{"This copies the latest changes of all shares now."},
		submit: func(ctx context.Context) (outcome, error) {
			return s.jobs.runAs(ctx, &job{Title: "Syncing all shares"}, work)
		},
	}, nil
}

// protectShare creates or extends a policy for one share.
func (s *Server) protectShare(r *http.Request) (*form, error) {
	share := param(r, "share")
	protect := func(ctx context.Context, dry control.Dry) (control.Protected, error) {
		return s.API.Protect(ctx, control.Protect{SetPolicy: control.SetPolicy{Dry: dry}, Names: []string{share}})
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
