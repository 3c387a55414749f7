package recovery

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// planGrants adds a grant for each pool to which the sender of the options sends, and may not write yet. Only the owner's
// naming of that member permits this, because any member can add a task.
func (svc *Service) planGrants(ctx context.Context, p *recoveryPlan) error {
	sender := p.options.Sender
	if sender.IsZero() || sender == svc.Me {
		return nil
	}
	if _, err := svc.Inventory.Ask(ctx, sender); err != nil {
		return svc.Contact.Explainer(sender, state.Task{}).Explain(err)
	}
	for _, name := range svc.poolsWantedBy(sender) {
		v, exists := svc.Pools.Named(name)
		if _, isReplaced := svc.replacementOf(ctx, v); !exists || (!v.Usable(true) && !isReplaced) {
			p.note(finding.Of(finding.NoPoolToReceive{Appliance: svc.Peers.NameOf(sender), Pool: name}))
			continue
		}
		isGranted, err := state.Read(svc.Store, func(tx *state.Tx) (bool, error) {
			_, isGranted, err := tx.GrantFor(sender, v.UUID)
			return isGranted, err
		})
		if err != nil {
			return fmt.Errorf("read the grant for pool %s: %w", name, err)
		}
		if isGranted {
			continue
		}
		grant, err := svc.formerGrant(ctx, v, sender)
		if err != nil {
			return err
		}
		p.grants = append(p.grants, grant)
	}
	return nil
}

// poolsWantedBy returns the names of the local pools to which a member has tasks.
func (svc *Service) poolsWantedBy(sender certs.ID) []string {
	var names []string
	for _, t := range svc.Inventory.ReportOf(sender).Tasks {
		isWanted := t.Target == svc.Me && t.Phase != task.Archived && t.Kind != lifecycle.Restore && !model.IsVault(t.TargetPool)
		if isWanted && !slices.Contains(names, t.TargetPool) {
			names = append(names, t.TargetPool)
		}
	}
	return names
}

// formerGrant returns a grant with the limits under which a member last wrote into a pool. On a new disk it has none.
func (svc *Service) formerGrant(ctx context.Context, v pools.View, sender certs.ID) (state.Grant, error) {
	pool, leave, err := svc.lookAt(ctx, v)
	if err != nil {
		return state.Grant{}, err
	}
	defer leave()
	all, err := svc.Inventory.ListVisited(ctx, pool, v)
	if err != nil {
		return state.Grant{}, fmt.Errorf("list the replicas in pool %s: %w", v.Name, err)
	}
	grant := state.Grant{Peer: sender, PoolName: v.Name, Scope: state.ScopeNested}
	replicas := seq.Filter(all, func(r inventory.Replica) bool { return r.ID.Source == sender })
	if len(replicas) == 0 {
		return grant, nil
	}
	last := slices.MaxFunc(replicas, func(a, b inventory.Replica) int { return a.Newest().Received.Compare(b.Newest().Received) })
	limits := last.Label.Limits
	grant.QuotaBytes = limits.QuotaBytes
	grant.MinKeep = limits.MinKeep
	grant.GuardPercent = limits.GuardPercent
	grant.GuardOff = limits.GuardOff
	if limits.ListsShares {
		for _, r := range replicas {
			if !grant.Allows(r.Share) || len(grant.Shares) == 0 {
				grant.Shares = append(grant.Shares, r.Share)
			}
		}
	}
	return grant, nil
}

// giveGrants stores the planned grants. It leaves out a pool whose disk still needs the owner's consent.
func (r *recovering) giveGrants(ctx context.Context) error {
	for _, grant := range r.plan.grants {
		v, _ := r.Pools.Named(grant.PoolName)
		if _, isReplaced := r.replacementOf(ctx, v); isReplaced {
			continue
		}
		v, err := r.Pools.Claim(ctx, v, false)
		if err != nil {
			return err
		}
		if err := r.Storage.Regrant(v, r.Peers.NameOf(grant.Peer), grant); err != nil {
			return err
		}
	}
	return nil
}
