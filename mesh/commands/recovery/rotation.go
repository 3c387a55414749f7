package recovery

import (
	"fmt"
	"slices"

	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/setting"
	"btrmesh/state"
)

// A rotating disk knows its policy as it was when the disk left, without the disks that were added later. So the policy
// gains each disk of this appliance whose tasks a recovery starts.

// isSameRotation reports whether two versions of a policy differ at most in the disks of this appliance that they rotate.
func (svc *Service) isSameRotation(a, b state.Policy) bool {
	withoutDisks := func(p state.Policy) state.Policy {
		p.Targets = slices.DeleteFunc(slices.Clone(p.Targets), func(to state.PolicyTarget) bool { return to.Appliance == svc.Me })
		p.Copies = int64(len(p.Targets))
		return p
	}
	return a.Settings.MayBeAway() && policy.SameRules(withoutDisks(a), withoutDisks(b))
}

// withDisk returns p with the target of t, and true, if that is a further disk for its rotation.
func (svc *Service) withDisk(p state.Policy, t state.Task) (state.Policy, bool) {
	disk := state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool}
	rotates := t.Policy == p.Name && t.Target == svc.Me && t.MayBeAway() && p.Settings.MayBeAway()
	if !rotates || slices.Contains(p.Targets, disk) || setting.CheckPlace(p.Settings, disk.Pool) != nil {
		return p, false
	}
	p.Targets = append(slices.Clone(p.Targets), disk)
	p.Copies = int64(len(p.Targets))
	return p, true
}

// completeRotations adds the missing disks to the policies that are about to be stored, and appends the stored
// policies that gain one.
func (svc *Service) completeRotations(p *recoveryPlan, policies []state.Policy, shares []*lostShare) ([]state.Policy, error) {
	stored, err := state.Read(svc.Store, (*state.Tx).Policies) // the owner may have edited them since the plan
	if err != nil {
		return nil, fmt.Errorf("read policies: %w", err)
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	running := slices.DeleteFunc(tasks, func(t state.Task) bool { return !t.Enabled })
	starting := startingTasks(shares)
	for _, own := range stored {
		isReplaced := slices.ContainsFunc(policies, func(other state.Policy) bool { return other.Name == own.Name })
		gainsDisk := slices.ContainsFunc(starting, func(t state.Task) bool {
			_, isNew := svc.withDisk(own, t)
			return isNew
		})
		if gainsDisk && !isReplaced && !p.omitsPolicy(own.Name) {
			policies = append(policies, own)
		}
	}
	for _, t := range slices.Concat(running, starting) {
		for i := range policies {
			policies[i], _ = svc.withDisk(policies[i], t)
		}
	}
	return policies, nil
}

// startingTasks returns the tasks that the recovery of some shares enables.
func startingTasks(shares []*lostShare) (tasks []state.Task) {
	for _, s := range shares {
		for _, t := range s.tasks {
			if s.problem == nil && t.Recovering && t.enable {
				tasks = append(tasks, t.Task)
			}
		}
	}
	return tasks
}
