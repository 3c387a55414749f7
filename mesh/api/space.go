package api

import (
	"context"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/commands/space"
	"btrmesh/mesh/core/control"
)

// Space describes what uses the local pools and the vaults, and the space of this appliance's replicas on other members.
func (a *API) Space(ctx context.Context, req control.SpaceRequest) ([]control.PoolSpace, error) {
	name, notFound := a.spaceSubject(ctx, req.Share)
	listing, err := a.svc.Space.Report(ctx, name)
	if err != nil {
		return nil, err
	}
	inVaults := a.vaultSpaces(name)
	if len(listing.Items)+len(inVaults) == 0 && notFound != nil {
		return nil, notFound
	}
	list := []control.PoolSpace{}
	for _, pool := range noteGaps(ctx, listing) {
		list = append(list, a.svc.View.PoolSpace(pool, a.Now()))
	}
	return append(list, inVaults...), nil
}

// spaceSubject resolves the name of a share, which may be empty. With an error, it returns the name as it was given,
// because that may yet select a replica or a deleted share.
func (a *API) spaceSubject(ctx context.Context, given string) (string, error) {
	if given == "" {
		return "", nil
	}
	_, share, err := a.FindShare(ctx, given)
	if err != nil {
		return given, err
	}
	return share.Name, nil
}

// recentSpaceWait is long enough to measure small pools, and short enough for a page.
const recentSpaceWait = 500 * time.Millisecond

// RecentSpace is like Space for all shares, but does not wait for the disks. It returns the last measurement of
// each pool, and reports whether a new one is under way.
func (a *API) RecentSpace(ctx context.Context) (list []control.PoolSpace, measuring bool) {
	pools, measuring := a.svc.Space.Recent(ctx, recentSpaceWait)
	for _, pool := range pools {
		list = append(list, a.svc.View.PoolSpace(pool.Pool, pool.At))
	}
	return list, measuring
}

func (a *API) addForecast(shown *control.Pool, pool btrfs.UUID, size btrfs.Space) error {
	forecast, err := a.svc.Space.Forecast(pool, size)
	if err != nil || forecast.Trend == space.TrendUnknown {
		return err
	}
	shown.Trend = string(forecast.Trend)
	shown.GrowthBytesPerDay = forecast.BytesPerDay
	shown.FullAt = forecast.FullAt(a.Now())
	return nil
}

// Purge removes all snapshots, replicas, policies, tasks and grants from this appliance.
func (a *API) Purge(ctx context.Context, req control.Purge) (control.Purged, error) {
	purge, err := a.svc.Space.Purge(ctx, req.DryRun)
	if err != nil {
		return control.Purged{}, err
	}
	return a.svc.View.Purged(purge), nil
}
