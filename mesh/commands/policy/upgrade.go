package policy

import (
	"context"
	"slices"

	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Before trust existed, a policy without targets used any member that granted a pool. The migration of the state marks
// those members, but only they can say whether they grant one.

// inheritTrust trusts each member from before the upgrade if it grants a pool when it first answers.
func (svc *Service) inheritTrust(ctx context.Context, r *records) error {
	isOpen := func(p state.Peer) bool { return p.PredatesTrust && p.Trust == state.TrustUndecided }
	if !slices.ContainsFunc(r.peers, isOpen) {
		return nil
	}
	o := svc.observeMembers(*r)
	o.Holders = slices.DeleteFunc(o.Holders, func(h placement.Holder) bool { return !isOpen(r.peer(h.ID)) })
	for i, info := range svc.askHolders(ctx, o, peers.AskTimeout) {
		if info == nil {
			continue
		}
		err := svc.changePeer(r, o.Holders[i].ID, false, func(p *state.Peer) {
			p.PredatesTrust = false
			if slices.ContainsFunc(info.Pools, isGrantedByName) {
				p.Trust = state.TrustGiven
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// isGrantedByName ignores a grant for all members, which nobody has arranged for this appliance.
func isGrantedByName(p wire.PoolInfo) bool { return p.Grant.Granted && !p.Grant.ForAll }
