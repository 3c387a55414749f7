package api

import (
	"context"
	"slices"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// ReplaceAppliance authorises the successor of a lost appliance.
func (a *API) ReplaceAppliance(ctx context.Context, req control.ReplaceAppliance) (control.Replacement, error) {
	var successor state.Peer
	if req.Successor != "" {
		var err error
		if successor, err = a.resolvePeer(req.Successor); err != nil {
			return control.Replacement{}, err
		}
	}
	lost, err := a.findLost(ctx, req.Appliance, successor.ID)
	if err != nil {
		return control.Replacement{}, err
	}
	return a.svc.Recovery.Replace(ctx, lost, successor, req.Dry)
}

// findLost resolves the whole name or the ID of a source of local replicas. It need not be a member,
// and the successor may have the same name.
func (a *API) findLost(ctx context.Context, given string, successor certs.ID) (state.Peer, error) {
	replicas, err := a.svc.Inventory.Replicas(ctx)
	if err != nil {
		return state.Peer{}, err
	}
	var ids []string
	var lost state.Peer
	for _, r := range replicas {
		id, err := certs.ParseID(r.Newest().Source) // unchanged by an earlier, perhaps interrupted replacement
		if err != nil || r.ID.Source != successor {
			id = r.ID.Source
		}
		name := a.Peers.NameOf(id)
		if name == id.Short() {
			name = r.SourceName
		}
		named := strings.EqualFold(name, given) || strings.EqualFold(r.SourceName, given) || namedByID(id.String(), given)
		if named && id != successor && id != a.Me && !slices.Contains(ids, id.Short()) {
			lost, ids = state.Peer{ID: id, Name: name}, append(ids, id.Short())
		}
	}
	switch len(ids) {
	case 0:
		return lost, control.Errorf(control.CodeReplicaNotFound, "%s has no replica from %.80q that it could pass on.", a.Name(), given).
			Fact("run this on an appliance that holds the replicas; if the successor is not paired yet, omit its name").
			Hint("btrmesh replica list")
	case 1:
		return lost, nil
	}
	return lost, fail.AmbiguousName(given, "appliance", ids)
}

// RecoveryPlan returns the work that Recover would do.
func (a *API) RecoveryPlan(ctx context.Context, req control.Recover) (control.RecoveryPlan, error) {
	return a.svc.Recovery.Plan(ctx, req)
}

// Recover restores the shares, tasks and policies of the appliance that this one replaces. It continues
// if the client disconnects.
func (a *API) Recover(ctx context.Context, req control.Recover, send func(control.Operation) error) error {
	o, err := a.svc.Recovery.Recover(ctx, req)
	if err != nil {
		return err
	}
	return o.Follow(ctx, send)
}
