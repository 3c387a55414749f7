package policy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// Drain is the progress of a drain.
type Drain struct {
	Placed     []Placed
	Blocked    []placement.Goal // shares for which no other place was found
	Remaining  []string         // the tasks that still send to the appliance
	Dependants []certs.ID       // other sources that still rely on it, or may
	Successor  certs.ID         // may be zero
	Moves      []Move
	Unmoved    loss.Account // what only the appliance has of the shares whose history cannot move

	TrustsSuccessor bool     // it was not trusted before
	Policies        []string // in which the successor replaces the appliance once no task sends there
	Superseded      []string // the archived tasks that were making a replacement elsewhere
}

// IsComplete reports whether no copy and no history depends on the appliance any more.
func (d Drain) IsComplete() bool {
	return len(d.Dependants) == 0 && !slices.ContainsFunc(d.Moves, func(m Move) bool { return m.State != Moved })
}

// ErrTrustWithdrawn means that the owner has withdrawn the trust in the successor of a drain.
var ErrTrustWithdrawn = errors.New("the trust in the successor was withdrawn")

// Drain starts, continues or ends the move of this appliance's copies away from a holder. A successor that
// is not zero receives them, and becomes trusted. Otherwise an earlier choice stays.
func (svc *Service) Drain(ctx context.Context, holder, successor certs.ID, draining, dry bool) (Drain, error) {
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return Drain{}, err
	}
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Drain{}, err
	}
	defer done()
	if r.peer(successor).Trust == state.TrustWithdrawn {
		return Drain{}, ErrTrustWithdrawn
	}
	hasBegun := r.peer(holder).Draining
	trustsSuccessor := !successor.IsZero() && svc.trust(r)[successor] != state.TrustGiven
	if err := svc.setDraining(&r, holder, successor, draining, dry); err != nil {
		return Drain{}, err
	}
	result := svc.reconcile(ctx, r, dry)
	if !dry {
		svc.requestHistories()
		if err := svc.nameSuccessors(r); err != nil {
			return Drain{}, err
		}
	}
	drain := Drain{
		Placed: placed(result), Dependants: svc.dependants(inv, holder), Successor: r.peer(holder).Successor,
		Blocked: seq.Filter(result.Goals, func(g placement.Goal) bool { return g.Policy == "" && g.IsShort() }),

		TrustsSuccessor: trustsSuccessor,
	}
	for _, p := range svc.retargeted(r, r.peer(holder)) {
		drain.Policies = append(drain.Policies, p.Name)
	}
	for _, c := range result.Changes {
		if c.Action == placement.Archive && c.Task.Replaces == holder {
			drain.Superseded = append(drain.Superseded, c.Task.Name)
		}
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return Drain{}, fmt.Errorf("read tasks: %w", err)
	}
	all = slices.DeleteFunc(all, func(t state.Task) bool { return slices.Contains(drain.Superseded, t.Name) })
	for _, t := range all {
		if t.Enabled && t.Target == holder {
			drain.Remaining = append(drain.Remaining, t.Name)
		}
	}
	drain.Moves = svc.moves(r, inv, holder, all, result.Changes)
	if dry && !hasBegun {
		svc.previewHistories(ctx, drain.Moves)
	}
	return drain, svc.accountForHistory(ctx, holder, &drain)
}

func (svc *Service) setDraining(r *records, holder, successor certs.ID, draining, dry bool) error {
	if !successor.IsZero() && r.peer(successor).Trust == state.TrustUndecided {
		if err := svc.changePeer(r, successor, dry, func(p *state.Peer) { p.Trust = state.TrustGiven }); err != nil {
			return err
		}
	}
	return svc.changePeer(r, holder, dry, func(p *state.Peer) {
		p.Draining = draining
		if !draining {
			p.MovedHistories = nil
		}
		if !draining || !successor.IsZero() {
			p.Successor = successor
		}
	})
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
