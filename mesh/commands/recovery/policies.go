package recovery

import (
	"fmt"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/restore"
	"btrmesh/state"
)

// ownPolicy returns the stored policy with a name, unless a holder has only reported it.
func (p *recoveryPlan) ownPolicy(name string) (state.Policy, bool) {
	i := slices.IndexFunc(p.policies, func(own state.Policy) bool { return own.Name == name && !own.Recovered })
	if i < 0 {
		return state.Policy{}, false
	}
	return p.policies[i], true
}

// dropTakenNames removes the inherited policies whose names are in use, and reports them.
func (svc *Service) dropTakenNames(p *recoveryPlan) {
	var free []state.Policy
	for _, lost := range p.inherited {
		svc.noteNameTaken(p, lost)
		if _, isTaken := p.ownPolicy(lost.Name); !isTaken {
			free = append(free, lost)
		}
	}
	p.inherited = free
}

// omitsPolicy reports whether noteNameTaken has reported a lost policy.
func (p *recoveryPlan) omitsPolicy(name string) bool {
	return slices.ContainsFunc(p.notices, func(n restore.Notice) bool { return n.Kind == restore.PolicyKept && n.Policy.Name == name })
}

// noteNameTaken reports a lost policy, once, if one with other rules has its name.
func (svc *Service) noteNameTaken(p *recoveryPlan, lost state.Policy) {
	own, isTaken := p.ownPolicy(lost.Name)
	if !isTaken || p.omitsPolicy(lost.Name) || policy.SameRules(own, lost) || svc.isSameRotation(own, lost) {
		return
	}
	omitted := &restore.OmittedPolicy{Policy: lost, FreeName: lost.Name}
	for n := 2; slices.ContainsFunc(p.policies, func(other state.Policy) bool { return other.Name == omitted.FreeName }); n++ {
		omitted.FreeName = fmt.Sprintf("%s-%d", lost.Name, n)
	}
	for _, to := range lost.Targets {
		name := svc.Peers.NameOf(to.Appliance)
		if vault, isVault := model.VaultOf(to.Pool); isVault {
			name = vault
		} else if to.Pool != "" {
			name += ":" + to.Pool
		}
		omitted.To = append(omitted.To, name)
	}
	p.note(restore.Notice{Kind: restore.PolicyKept, Policy: omitted})
}

// policiesFor returns the policies to store for the shares that have no problem. A stored policy can only gain disks.
// The version from a vault takes precedence, then that of a trusted holder. A holder gains no share by reporting a
// policy, because a policy sends only to trusted appliances; see withholdTrust.
func (svc *Service) policiesFor(p *recoveryPlan, shares []*lostShare) ([]state.Policy, error) {
	var trusted, others []state.Policy
	for _, s := range shares {
		for _, t := range s.tasks {
			if s.problem != nil || t.shelf == nil || t.shelf.Policy == nil {
				continue
			}
			isTrusted, err := svc.trustsHolder(t.shelf)
			if err != nil {
				return nil, err
			}
			if isTrusted {
				trusted = append(trusted, *t.shelf.Policy)
			} else {
				others = append(others, *t.shelf.Policy)
			}
		}
	}
	policies := slices.Clone(p.inherited)
	for _, reported := range slices.Concat(trusted, others) {
		isNamed := func(other state.Policy) bool { return other.Name == reported.Name }
		if !slices.ContainsFunc(policies, isNamed) && !slices.ContainsFunc(p.policies, isNamed) {
			reported.Recovered = true
			policies = append(policies, reported)
		}
	}
	return svc.completeRotations(p, policies, shares)
}
