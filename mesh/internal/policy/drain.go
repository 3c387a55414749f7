package policy

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/placement"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/peers"
	"btrmesh/state"
)

// Drain is the progress of a drain.
type Drain struct {
	Placed     []Placed
	Blocked    []placement.Goal // shares for which no other place was found
	Remaining  []string         // the tasks that still send to the appliance
	Dependants []certs.ID       // other sources that still rely on it, or may
}

// Drain starts, continues or ends the move of this appliance's copies away from a holder.
func (svc *Service) Drain(ctx context.Context, holder certs.ID, draining, dry bool) (Drain, error) {
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return Drain{}, err
	}
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Drain{}, err
	}
	defer done()
	if err := svc.changePeer(&r, holder, dry, func(p *state.Peer) { p.Draining = draining }); err != nil {
		return Drain{}, err
	}
	result := svc.reconcile(ctx, r, dry)
	drain := Drain{
		Placed: placed(result), Dependants: svc.dependants(inv, holder),
		Blocked: seq.Filter(result.Goals, func(g placement.Goal) bool { return g.Policy == "" && g.IsShort() }),
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return Drain{}, fmt.Errorf("read tasks: %w", err)
	}
	for _, t := range all {
		if t.Enabled && t.Target == holder {
			drain.Remaining = append(drain.Remaining, t.Name)
		}
	}
	return drain, nil
}

// dependants returns the other sources with a running task to holder, or with a replica there whose task is unknown.
func (svc *Service) dependants(inv *inventory.Inventory, holder certs.ID) []certs.ID {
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
	delete(sources, svc.Me)
	delete(sources, holder)
	return slices.Collect(maps.Keys(sources))
}
