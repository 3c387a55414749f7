package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/step"
	"btrmesh/mesh/commands/recovery"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// replaceLocally authorises the successor of a lost appliance. It may be zero.
func (a *API) replaceLocally(ctx context.Context, req control.ReplaceAppliance, successor state.Peer) (control.Replacement, error) {
	lost, err := a.findLost(ctx, req.Appliance, successor.ID)
	if err != nil {
		return control.Replacement{}, err
	}
	replaced, err := a.svc.Recovery.Replace(ctx, lost, successor, req.DryRun)
	if err != nil {
		return control.Replacement{}, err
	}
	return control.Replacement{
		Appliance: lost.Name, ApplianceID: lost.ID.String(), Successor: successor.Name, Shares: replaced.Replicas, Tasks: replaced.Tasks,
		Sender: a.Name(),
		Plan:   req.Would("%s", describeReplacement(lost.Name, cmp.Or(successor.Name, "a new appliance"), replaced)),
	}, nil
}

func describeReplacement(lost, successor string, r recovery.Replaced) string {
	replicas := quantity.Count(int64(len(r.Replicas)), "replica")
	tasks := quantity.Count(int64(len(r.Tasks)), "task")
	switch {
	case len(r.Tasks) == 0:
		return fmt.Sprintf("remove %s from the mesh and give its grants and %s to %s", lost, replicas, successor)
	case len(r.Replicas) == 0:
		return fmt.Sprintf("remove %s from the mesh and send the copies of %s to %s", lost, tasks, successor)
	default:
		return fmt.Sprintf("remove %s from the mesh, and give its grants, %s and the copies of %s to %s", lost, replicas, tasks, successor)
	}
}

// findLost resolves the whole name or the ID of a source of local replicas, or of a target. It need not be a member,
// and the successor may have the same name.
func (a *API) findLost(ctx context.Context, given string, successor certs.ID) (state.Peer, error) {
	replicas, err := a.listReplicas(ctx)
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
	if len(ids) == 0 {
		lost, ids = a.findOrigin(replicas, given, successor)
	}
	if len(ids) == 0 {
		if lost, ids, err = a.findTarget(given, successor); err != nil {
			return state.Peer{}, err
		}
	}
	switch len(ids) {
	case 0:
		return lost, problem.Errorf(problem.CodeReplicaNotFound, "%s has no replica from %.80q that it could pass on, and sends it none.", a.Name(), given).
			Fact("run this on an appliance that exchanged copies with it; if the successor is not paired yet, omit its name").
			Hint(step.RecoverFromAny().ForOthers().Intro("if the copies are in a vault, run on the successor instead")).
			Hint(hint.ReplicaList)
	case 1:
		return lost, nil
	}
	return lost, fail.AmbiguousName(given, "appliance", ids)
}

// findOrigin is like findLost for an appliance of whose shares there are only relayed copies here. It also
// returns the IDs of all appliances that match.
func (a *API) findOrigin(replicas []inventory.Replica, given string, successor certs.ID) (lost state.Peer, ids []string) {
	for _, r := range replicas {
		candidates := []certs.ID{a.svc.Holders.OriginOf(r), r.Record.Heir}
		for _, m := range a.Peers.Others() {
			candidates = append(candidates, m.ID)
		}
		for _, id := range candidates {
			peer := state.Peer{ID: id, Name: a.Peers.NameOf(id)}
			named := strings.EqualFold(peer.Name, given) || namedByID(id.String(), given)
			isOther := !id.IsZero() && id != successor && id != a.Me && !slices.Contains(ids, id.Short())
			if named && isOther && a.svc.Recovery.IsRelayedFrom(r, peer) {
				lost = peer
				ids = append(ids, id.Short())
			}
		}
	}
	return lost, ids
}

// findTarget is like findOrigin for an appliance that only received copies.
func (a *API) findTarget(given string, successor certs.ID) (lost state.Peer, ids []string, err error) {
	targets, err := a.svc.Policies.ReplaceableTargets(successor)
	if err != nil {
		return state.Peer{}, nil, err
	}
	for _, id := range targets {
		name := a.Peers.NameOf(id)
		ownName := strings.TrimSuffix(name, "-"+id.Short()) // the suffix tells namesakes apart
		if strings.EqualFold(name, given) || strings.EqualFold(ownName, given) || namedByID(id.String(), given) {
			lost = state.Peer{ID: id, Name: name}
			ids = append(ids, id.Short())
		}
	}
	return lost, ids, nil
}

// ReplaceableTargets returns the other appliances to which tasks or policies send, including removed ones.
func (a *API) ReplaceableTargets() ([]state.Peer, error) {
	ids, err := a.svc.Policies.ReplaceableTargets(certs.ID{})
	targets := make([]state.Peer, len(ids))
	for i, id := range ids {
		targets[i] = state.Peer{ID: id, Name: a.Peers.NameOf(id)}
	}
	return targets, err
}
