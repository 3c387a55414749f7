package api

import (
	"context"

	"btrmesh/mesh/control"
)

// Space describes what uses the local pools, and the space of this appliance's replicas on other members.
func (a *API) Space(ctx context.Context, req control.SpaceRequest) ([]control.PoolSpace, error) {
	name := req.Share
	var notFound error
	if name != "" {
		_, share, err := a.FindShare(ctx, name)
		if err == nil {
			name = share.Name
		}
		notFound = err // it may yet name a replica or a deleted share
	}
	listing, err := a.svc.Space.Report(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(listing.Items) == 0 && notFound != nil {
		return nil, notFound
	}
	list := []control.PoolSpace{}
	for _, pool := range noteGaps(ctx, listing) {
		list = append(list, a.svc.View.PoolSpace(pool, a.Now()))
	}
	return list, nil
}

// Purge removes all snapshots, replicas, policies, tasks and grants from this appliance.
func (a *API) Purge(ctx context.Context, req control.Purge) (control.Purged, error) {
	purge, err := a.svc.Space.Purge(ctx, req.DryRun)
	if err != nil {
		return control.Purged{}, err
	}
	return a.svc.View.Purged(purge), nil
}
