package policy

import (
	"context"
	"errors"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/say"
	"btrmesh/state"
)

// Drain starts, continues or ends the move of this appliance's copies away from peer.
func (svc *Service) Drain(ctx context.Context, peer state.Peer, req control.DrainAppliance) (control.Drain, error) {
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return control.Drain{}, err
	}
	drain := control.Drain{Appliance: peer.Name, Remaining: []string{}, Dependants: svc.dependants(inv, peer.ID)}
	err = svc.withRecords(ctx, func(r records) error {
		err := svc.Store.Change(req.DryRun, func(tx *state.Tx) error {
			stored, _, err := tx.Peer(peer.ID)
			stored.ID, stored.Draining = peer.ID, !req.Undo
			r.peers = append(slices.DeleteFunc(r.peers, func(p state.Peer) bool { return p.ID == peer.ID }), stored)
			return errors.Join(err, tx.PutPeer(stored))
		})
		if err != nil {
			return err
		}
		result := svc.reconcile(ctx, r, req.DryRun)
		drain.Placed = svc.placements(result)
		drain.Blocked = seq.Filter(svc.renderGoals("", result), func(s control.PolicyShare) bool { return s.Shortage != "" })
		tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
		for _, t := range tasks {
			if t.Enabled && t.Target == peer.ID {
				drain.Remaining = append(drain.Remaining, t.Name)
			}
		}
		return err
	})
	if drain.Plan = req.Would("drain %s", peer.Name); req.DryRun {
		drain.Plan.Facts = new(say.Style).Drain(drain)
	}
	return drain, err
}

// dependants names the other sources with a running task to holder, or with a replica there whose task is unknown.
func (svc *Service) dependants(inv *inventory.Inventory, holder certs.ID) []string {
	sources := map[certs.ID]bool{}
	for _, t := range inv.Tasks() {
		if t.Target == holder && t.Phase.Runs() {
			sources[t.Share.Appliance] = true
		}
	}
	for _, c := range svc.Inventory.ReportOf(holder).Copies {
		if _, known := inv.Writer(c.Route()); !known {
			sources[c.ID.Source] = true
		}
	}
	names := []string{}
	for id := range sources {
		if id != svc.Me && id != holder {
			names = append(names, svc.Peers.NameOf(id))
		}
	}
	slices.Sort(names)
	return names
}
