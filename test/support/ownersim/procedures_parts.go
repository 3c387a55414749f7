package ownersim

import (
	"fmt"
	"path"
	"slices"

	"btrmesh/mesh/core/control"
)

// addPart creates a subvolume in the episode's share. Without a policy, the owner adds its tasks.
func (s *sim) addPart() bool {
	share, ok := s.outermost()
	outer, _ := pick(s, s.disks.tree(share))
	name, _ := pick(s, []string{"raw", "raw", "old scans"})
	return ok && len(s.disks.parts(share)) < 2 && s.createPart(path.Join(outer.Path, name), share)
}

func (s *sim) createPart(name string, share volume) bool {
	if !s.create(name) {
		return false
	}
	s.pause()
	hasRecoveredPolicy := slices.ContainsFunc(s.listTasks(s.at), func(t control.Task) bool {
		return t.ShareUUID == share.UUID && t.Policy == policyName
	})
	if s.at.policy == nil && !hasRecoveredPolicy {
		for _, home := range s.homesInPools(share) {
			s.must(s.run(s.at, addTaskCommand(name, home.place)...))
		}
	}
	s.awaitTask(name)
	s.runTasks()
	return true
}

// awaitTask waits until the owner sees a task for a new share.
func (s *sim) awaitTask(name string) {
	s.await(func(map[*node]control.Status) error {
		if !slices.ContainsFunc(s.listTasks(s.at), func(t control.Task) bool { return t.Share == name }) {
			return fmt.Errorf("%q gets no task\n%s", name, describe(s.status(s.at)))
		}
		return nil
	})
}

// replacePart deletes a nested subvolume on purpose, archives its tasks and usually creates another in its place.
func (s *sim) replacePart() bool {
	share, ok := s.outermost()
	part, found := last(s.disks.parts(share))
	if !ok || !found {
		return false
	}
	s.erase(part)
	s.pause()
	for _, t := range filter(s.listTasks(s.at), func(t control.Task) bool { return t.Share == part.Path }) {
		s.must(s.run(s.at, "task", "archive", t.Name))
	}
	s.pause()
	if !s.oneIn(4) {
		s.createPart(part.Path, share)
	}
	s.saveWork()
	return s.inspectRestore()
}

// excludePart leaves a nested subvolume out of the policy for a while.
func (s *sim) excludePart() bool {
	share, ok := s.outermost()
	part, found := pick(s, s.disks.parts(share))
	if !ok || !found || s.at.policy == nil {
		return false
	}
	s.must(s.run(s.at, "policy", "edit", policyName, "--exclude", part.Path))
	s.pause()
	s.saveWork()
	s.inspectRestore()
	s.must(s.run(s.at, "policy", "edit", policyName, "--exclude", "off"))
	s.runTasks()
	return true
}
