package ownersim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// The files named procedures have the procedures of the manual. Each starts with the mesh in order, lets
// random time pass between its commands, and has to leave the mesh in order. This file has the set-up,
// everyday replication and the shared steps.

// setUp follows the quick start on the first appliance, or adds tasks by hand. The third appliance joins
// through the second, so the first has not necessarily accepted it.
func (s *sim) setUp() {
	a, b, c := s.nodes[0], s.nodes[1], s.nodes[2]
	s.at = a
	s.pair(a, b)
	s.pair(b, c)
	s.poweredAt = time.Now()
	s.eventually(func() error { return s.run(a, "pool", "allow", Pool, c.Name()) })
	s.must(s.run(a, "pool", "allow", Pool, b.Name()))
	s.must(s.run(b, "pool", "allow", Pool, c.Name()))
	if s.oneIn(2) {
		s.eventually(func() error { return s.run(c, "pool", "allow", Pool, a.Name()) })
	}
	s.settle()

	s.create(firstShare)
	if !s.oneIn(4) {
		s.create(firstShare + "/raw")
	}
	s.protectAll(!s.oneIn(5))
	if s.oneIn(2) {
		s.at = b
		s.create("Ann's $files")
		s.protectAll(s.oneIn(2))
	}
	s.expectOrder()
}

// protectAll replicates all shares of the episode's appliance.
func (s *sim) protectAll(byPolicy bool) {
	if byPolicy {
		s.trustGrantors()
	}
	if byPolicy && s.at.policy == nil && s.oneIn(2) {
		s.must(s.run(s.at, "protect"))
		return
	}
	if byPolicy {
		s.must(s.run(s.at, "policy", "add", policyName, "--all", "--copies", "1", "--every", fiveMinutes))
		return
	}
	to, _ := pick(s, s.grantors(s.at))
	for _, share := range s.disks.shares(s.at) {
		s.must(s.run(s.at, addTaskCommand(share.Path, place{to, Pool})...))
	}
}

// trustGrantors lets the policies of the episode's appliance choose the appliances that grant it a pool.
func (s *sim) trustGrantors() {
	for _, n := range s.grantors(s.at) {
		s.must(s.run(s.at, "appliance", "trust", n.Name()))
	}
}

// grantors returns the running appliances that let n write to Pool.
func (s *sim) grantors(n *node) []*node {
	return filter(s.others(n), func(holder *node) bool {
		_, grants := holder.grants[grantID{Pool, n.Name()}]
		return grants
	})
}

// outermost makes the episode about the outermost share around its name, and returns that share if it is replicated.
func (s *sim) outermost() (volume, bool) {
	s.name, _, _ = strings.Cut(s.name, "/")
	share, exists := s.share()
	return share, exists && len(s.homes[share.UUID]) > 0
}

func (s *sim) mustPickTask() control.Task {
	t, ok := pick(s, filter(s.episodeTasks(), func(t control.Task) bool { return t.Enabled }))
	if !ok {
		s.fail("%q on %s has no task: %s", s.name, s.at.Name(), describe(s.status(s.at)))
	}
	return t
}

// pickPeerTask returns a task that sends the episode's share to another appliance.
func (s *sim) pickPeerTask() (control.Task, bool) {
	return pick(s, filter(s.episodeTasks(), func(t control.Task) bool { return t.Enabled && !isVault(t.TargetPool) }))
}

// saveWork writes to the episode's share and waits for its copies.
func (s *sim) saveWork() {
	s.update()
	s.expectOrder()
}

// complete runs a command that creates the named share, if any. Sometimes a kill interrupts it, and the owner repeats it.
func (s *sim) complete(n *node, creates string, words ...string) {
	if !s.oneIn(4) {
		s.must(s.run(n, words...))
		return
	}
	victim, _ := pick(s, append(s.running(), n, n))
	if s.interrupt(victim, n, words...) == nil {
		return
	}
	s.settle()
	share, finished := s.disks.share(n, creates)
	err := s.run(n, words...)
	if finished && (hasCode(err, problem.CodeShareExists) || hasCode(err, problem.CodeReplicaPromoted)) {
		for _, v := range s.disks.tree(share) {
			s.spare[v.UUID] = true
			s.forsake(v.family)
		}
		s.replaceLostFiles(share)
		return
	}
	s.must(err)
}

// addSecondCopy lets the policy ask for two copies.
func (s *sim) addSecondCopy() bool {
	if s.at.policy == nil || len(s.grantors(s.at)) < 2 {
		return false
	}
	s.trustGrantors()
	s.must(s.run(s.at, "policy", "edit", policyName, "--copies", "2"))
	return true
}

// leaveToSchedule expects new work to be replicated without a command.
func (s *sim) leaveToSchedule() bool {
	if _, ok := s.outermost(); !ok || !s.Virtual || !s.write() {
		return false
	}
	s.hibernate(day)
	return true
}

// writeDuringOutage expects every snapshot that was taken during an outage to arrive after it.
func (s *sim) writeDuringOutage() bool {
	share, ok := s.outermost()
	if !ok {
		return false
	}
	t, ok := s.pickPeerTask()
	if !ok {
		return false
	}
	target := s.node(t.Target)
	s.must(s.run(target, "service", "off"))
	s.must(s.run(s.at, "task", "edit", t.Name, "--keep-target", "last=3"))
	var written []content
	for range 2 {
		s.writeFile(share, labelFile)
		written = append(written, s.contents[share.UUID])
		if s.Virtual && s.oneIn(2) {
			s.hibernate(2 * time.Hour)
		} else {
			s.must(s.run(s.at, "snapshot", "create", t.Name))
		}
		s.settle()
	}
	s.must(s.run(target, "service", "on"))
	s.runTasks()
	s.await(func(map[*node]control.Status) error {
		for _, c := range written {
			if !slices.ContainsFunc(s.replicaOf(t), func(v volume) bool { return v.content == c }) {
				return fmt.Errorf("version %v did not reach the replica of %s", c, t.Name)
			}
		}
		return nil
	})
	return true
}

// interruptRun cuts the power of either end shortly after a run has started. The run has to resume by itself.
func (s *sim) interruptRun() bool {
	t, ok := s.pickTask()
	victim, _ := pick(s, filter(s.running(), func(n *node) bool { return n == s.at || n.Name() == t.Target }))
	if !ok || !s.update() {
		return false
	}
	s.sleep(s.moment())
	s.kill(victim)
	s.start(victim)
	s.settle()
	s.runTasks()
	return true
}
