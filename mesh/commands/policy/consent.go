package policy

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// A grant is a target's consent to receive. Trust is the source's consent to send, and only commands on
// the source give it.

// trust returns the trust in each other member. Without a stored decision, a member is trusted if this
// appliance paired with it, or if a policy or a task names it. What a recovery stored does not count.
func (svc *Service) trust(r records) map[certs.ID]state.Trust {
	inviter := svc.Members.Snapshot().Members[svc.Me].AdmittedBy // we signed that admission too
	named := map[certs.ID]bool{}
	for _, p := range r.policies {
		for _, to := range p.Targets {
			named[to.Appliance] = true
		}
	}
	for _, t := range r.tasks {
		requestedByPeer := lifecycle.KindOf(t) == lifecycle.Restore
		if t.Phase != task.Archived && !requestedByPeer {
			named[t.Target] = true
		}
	}
	trust := map[certs.ID]state.Trust{}
	for _, m := range svc.Peers.Others() {
		peer := r.peer(m.ID)
		isPaired := m.ID == inviter || m.AdmittedBy == svc.Me
		isNamedByOwner := named[m.ID] && !peer.NamedByRecovery
		trust[m.ID] = peer.Trust
		if peer.Trust == state.TrustUndecided && (isPaired || isNamedByOwner) {
			trust[m.ID] = state.TrustGiven
		}
	}
	return trust
}

// storeConsent stores implied trust, so that it outlasts the task or policy that implied it.
func (svc *Service) storeConsent(r *records) error {
	for id, trust := range svc.trust(*r) {
		if trust == r.peer(id).Trust {
			continue
		}
		if err := svc.changePeer(r, id, false, func(p *state.Peer) { p.Trust = trust }); err != nil {
			return err
		}
	}
	return nil
}

// confirmTasks lets the recovered tasks continue whose targets are trusted, in the store and in r.
func (svc *Service) confirmTasks(r records) error {
	trust := svc.trust(r)
	sets := map[btrfs.UUID][]string{}
	for _, t := range r.tasks {
		if t.Unconfirmed && !t.Recovering && trust[t.Target] == state.TrustGiven {
			set := cmp.Or(t.Set, t.ShareUUID)
			sets[set] = append(sets[set], t.Name)
		}
	}
	for _, names := range sets {
		confirmed, err := svc.Tasks.Confirm(names, r.isPaused)
		if err != nil {
			return err
		}
		for _, t := range confirmed {
			r.tasks[slices.IndexFunc(r.tasks, func(old state.Task) bool { return old.Name == t.Name })] = t
		}
	}
	return nil
}

// isPaused reports whether t belongs to a disabled policy.
func (r records) isPaused(t state.Task) bool {
	i := r.indexOf(t.Policy)
	return i >= 0 && r.policies[i].Disabled
}

// confirmTargets records that the owner has named the targets, if only a recovery had done so.
func (svc *Service) confirmTargets(r *records, req Request, dry bool) error {
	named := req.Targets
	if len(req.Add.Targets)+len(req.Remove.Targets) > 0 { // the others were in the list already
		named = req.Add.Targets
	}
	for _, to := range named {
		if !r.peer(to.Appliance).NamedByRecovery || slices.Contains(req.Unconfirmed, to.Appliance) {
			continue
		}
		if err := svc.changePeer(r, to.Appliance, dry, func(p *state.Peer) { p.NamedByRecovery = false }); err != nil {
			return err
		}
	}
	return nil
}

// holdersOf returns the appliances that p may send to.
func (svc *Service) holdersOf(r records, p state.Policy) []certs.ID {
	var holders []certs.ID
	for _, to := range p.Targets {
		holders = append(holders, to.Appliance)
	}
	if len(holders) > 0 {
		return holders
	}
	for id, trust := range svc.trust(r) {
		if trust == state.TrustGiven && !r.peer(id).Draining {
			holders = append(holders, id)
		}
	}
	return holders
}

// hasGranter reports whether a new policy that chooses its own targets would find another appliance now.
func (svc *Service) hasGranter(ctx context.Context, r records) bool {
	o := svc.observeMembers(r)
	o.Holders = seq.Filter(o.Holders, func(h placement.Holder) bool {
		return h.ID != svc.Me && h.Trust == state.TrustGiven && !h.Draining
	})
	for _, info := range svc.askHolders(ctx, o, peers.AskTimeout) {
		if info != nil && slices.ContainsFunc(info.Pools, func(p wire.PoolInfo) bool { return p.Grant.Granted }) {
			return true
		}
	}
	return false
}

// TrustChange is the result of SetTrust.
type TrustChange struct {
	Unchanged bool
	Placed    []Placed
	Archived  []string // the tasks that policies had chosen for the appliance
	Resumed   []string // the recovered tasks that waited for the trust
	Remaining []string // the tasks that still send to it because the owner named it
}

// SetTrust gives or withdraws the consent that policies and drains may choose an appliance.
func (svc *Service) SetTrust(ctx context.Context, holder certs.ID, trust state.Trust, dry bool) (TrustChange, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return TrustChange{}, err
	}
	defer done()
	change := TrustChange{Unchanged: svc.trust(r)[holder] == trust}
	for _, t := range r.tasks {
		if trust == state.TrustGiven && t.Target == holder && t.ResumeOnTrust && !r.isPaused(t) {
			change.Resumed = append(change.Resumed, t.Name)
		}
	}
	if err := svc.changePeer(&r, holder, dry, func(p *state.Peer) { p.Trust = trust }); err != nil {
		return TrustChange{}, err
	}
	if !dry && !change.Unchanged {
		svc.Log.Info("trust changed", "peer", svc.Peers.NameOf(holder), "trusted", trust == state.TrustGiven)
	}
	if !dry {
		if err := svc.confirmTasks(r); err != nil {
			return TrustChange{}, err
		}
	}
	result := svc.reconcile(ctx, r, dry)
	change.Placed = placed(result)
	for _, c := range result.Changes {
		if c.Action == placement.Archive && c.Task.Target == holder {
			change.Archived = append(change.Archived, c.Task.Name)
		}
	}
	for _, t := range r.tasks {
		if trust == state.TrustWithdrawn && t.Enabled && t.Target == holder && !slices.Contains(change.Archived, t.Name) {
			change.Remaining = append(change.Remaining, t.Name)
		}
	}
	return change, nil
}
