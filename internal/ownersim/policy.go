package ownersim

import (
	"fmt"

	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

const policyName = "two-copies"

// addPolicy asks for a copy of the episode's share on each other appliance.
func (s *sim) addPolicy() bool {
	t, ok := s.workingTask()
	if !ok {
		return false
	}
	share, _ := s.share()
	stopped := len(allTasksOf(share)) > len(tasksOf(share))
	if stopped || s.at.hasPolicy || len(s.others(s.at)) < 2 || s.flaw() != nil {
		return false
	}
	s.note(s.at, "add a policy for %q", t.Share)
	req := control.SetPolicy{Name: policyName, Shares: []string{t.Share}, Copies: 2, Set: task.Patch{EverySeconds: new(int64(3600))}}
	s.must(errorOf(call(s.t.Context(), s.at, control.RoutePolicyAdd, "", req)))
	s.at.hasPolicy = true
	s.await(func() error {
		if copies := len(filter(tasksOf(share), s.upToDate)); copies != 2 {
			return fmt.Errorf("the policy made %d copies", copies)
		}
		return nil
	})
	return true
}

func (s *sim) removePolicies() bool {
	for _, n := range filter(s.running(), func(n *node) bool { return n.hasPolicy }) {
		s.note(n, "remove the policy")
		s.must(errorOf(call(s.t.Context(), n, control.RoutePolicyRemove, policyName, control.RemovePolicy{KeepTasks: true})))
		n.hasPolicy = false
	}
	return true
}
