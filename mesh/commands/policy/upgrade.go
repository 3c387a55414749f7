package policy

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// Before trust existed, a policy without targets used any member that granted a pool. An upgrade keeps those members.

// UpgradeTrust marks the present members for inheritTrust, if a release without trust wrote the store. Such a release
// stored no reading of the clock, so UpgradeTrust must run before the first one.
func (svc *Service) UpgradeTrust() error {
	members := svc.Members.Snapshot().Members
	return svc.Store.Update(func(tx *state.Tx) error {
		me, err := tx.Appliance()
		if err != nil || !me.ClockSeen.IsZero() {
			return err
		}
		policies, err := tx.Policies()
		if err != nil {
			return fmt.Errorf("read policies: %w", err)
		}
		known, err := tx.Peers()
		if err != nil {
			return fmt.Errorf("read peers: %w", err)
		}
		choosesTargets := slices.ContainsFunc(policies, func(p state.Policy) bool { return len(p.Targets) == 0 })
		knowsTrust := slices.ContainsFunc(known, func(p state.Peer) bool { return p.Trust != state.TrustUndecided })
		if !choosesTargets || knowsTrust {
			return nil
		}
		for id := range members {
			if id == svc.Me {
				continue
			}
			peer, _, err := tx.Peer(id)
			if err != nil {
				return fmt.Errorf("read peer %s: %w", id.Short(), err)
			}
			peer.ID = id
			peer.PredatesTrust = true
			if err := tx.PutPeer(peer); err != nil {
				return fmt.Errorf("store peer %s: %w", id.Short(), err)
			}
		}
		return nil
	})
}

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
