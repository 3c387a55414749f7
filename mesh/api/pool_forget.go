package api

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
)

// ForgetPool stops waiting for a disk that will not return.
func (a *API) ForgetPool(ctx context.Context, req control.ForgetPool) (control.ForgottenPool, error) {
	archived, err := a.svc.Policies.ForgetPool(ctx, req.Pool, req.DryRun)
	if err != nil {
		return control.ForgottenPool{}, err
	}
	done := control.ForgottenPool{Pool: req.Pool, Unchanged: len(archived) == 0}
	for _, t := range archived {
		done.Archived = append(done.Archived, t.Name)
		done.Shares = append(done.Shares, t.Share)
	}
	slices.Sort(done.Shares)
	done.Shares = slices.Compact(done.Shares)
	if req.DryRun && !done.Unchanged {
		done.Plan = req.Would("forget pool %s, and archive %s", req.Pool, control.Count(int64(len(archived)), "task"))
		done.Plan.Facts = []control.Fact{
			{Name: "shares", Text: btrfs.Some(done.Shares)},
			{Name: "copies", Text: "they stay where they are, but recover restores these shares only if you name them"},
		}
	}
	return done, nil
}
