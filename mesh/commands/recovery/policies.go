package recovery

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/placement"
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
	return slices.ContainsFunc(p.notices, func(n finding.Notice) bool {
		kept, ok := n.Finding.(finding.PolicyKept)
		return ok && kept.Name == name
	})
}

// noteNameTaken reports a lost policy, once, if one with other rules has its name.
func (svc *Service) noteNameTaken(p *recoveryPlan, lost state.Policy) {
	own, isTaken := p.ownPolicy(lost.Name)
	if !isTaken || p.omitsPolicy(lost.Name) || policy.SameRules(own, lost) || svc.isSameRotation(own, lost) {
		return
	}
	freeName := lost.Name
	for n := 2; slices.ContainsFunc(p.policies, func(other state.Policy) bool { return other.Name == freeName }); n++ {
		freeName = fmt.Sprintf("%s-%d", lost.Name, n)
	}
	var places []string
	for _, to := range lost.Targets {
		name := svc.Peers.NameOf(to.Appliance)
		if vault, isVault := model.VaultOf(to.Pool); isVault {
			name = vault
		} else if to.Pool != "" {
			name += ":" + to.Pool
		}
		places = append(places, name)
	}
	p.note(finding.Of(finding.PolicyKept{Name: lost.Name, Add: addPolicyHint(freeName, lost, places)}))
}

// addPolicyHint returns the command that adds p under another name. places are its targets, as a command takes them.
func addPolicyHint(name string, p state.Policy, places []string) hint.Hint {
	command := hint.PolicyAdd.For(name).SwitchIf("--all", len(p.Shares) == 0)
	add := func(flag string, values ...string) {
		for _, value := range values {
			command = command.WithFlags(hint.NewFlag("--"+flag, value))
		}
	}

	add("share", p.Shares...)
	for _, entry := range p.Exclude { // a recovery does not bring those shares back, and only a glob may match nothing
		add("exclude", placement.AsGlob(entry))
	}
	add("to", places...)
	if len(places) == 0 {
		replaceAfter := "off"
		if p.ReplaceAfter > 0 {
			replaceAfter = input.SecondsText(int64(p.ReplaceAfter / time.Second))
		}
		add("copies", strconv.FormatInt(p.Copies, 10))
		add("replace-after", replaceAfter)
	}
	for _, in := range setting.Inputs() {
		if text := in.Text(p.Settings); text != "" && text != in.Text(setting.Defaults(false)) {
			command = command.WithFlags(in.Flags(p.Settings)...)
		}
	}
	return command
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
