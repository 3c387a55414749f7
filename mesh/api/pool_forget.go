package api

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/pools"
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
	if slices.ContainsFunc(a.Engine.Pools.Want, func(at pools.Place) bool { return at.Name == req.Pool }) {
		done.Warning = "status reports pool " + req.Pool + " as missing until you remove it from the daemon's configuration"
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
