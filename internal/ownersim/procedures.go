package ownersim

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/mesh/control"
)

// This file has the procedures of the manual. Each starts with the mesh in order, lets random time
// pass between its commands, and has to leave the mesh in order.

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

	s.create("photos")
	if !s.oneIn(4) {
		s.create("photos/raw")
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
		s.must(s.run(s.at, "policy", "add", policyName, "--all", "--copies", "1", "--every", fiveMinutes))
		return
	}
	to, _ := pick(s, s.grantors(s.at))
	for _, share := range s.disks.shares(s.at) {
		s.must(s.run(s.at, addTaskCommand(share.Path, place{to, Pool})...))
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

// saveWork writes to the episode's share and waits for its copies.
func (s *sim) saveWork() {
	s.update()
	s.expectOrder()
}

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
	if s.at.policy == nil {
		for _, home := range s.homes[share.UUID] {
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

// inspectRestore restores the newest snapshot beside the share, on either side, and deletes the result.
func (s *sim) inspectRestore() bool {
	share, ok := s.outermost()
	if !ok {
		return false
	}
	name := s.newName()
	n := s.at
	words := []string{"task", "restore", s.mustPickTask().Name, "--as", name}
	if home, _ := pick(s, s.homes[share.UUID]); s.oneIn(2) {
		n = home.on
		words = []string{"replica", "restore", home.name, "--as", name}
	}
	s.complete(n, name, words...)
	s.pause()
	restored, _ := s.disks.share(n, name)
	return s.eraseTree(restored)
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
	if finished && (hasCode(err, control.CodeShareExists) || hasCode(err, control.CodeReplicaPromoted)) {
		for _, v := range s.disks.tree(share) {
			s.spare[v.UUID] = true
			s.forsake(v.family)
		}
		s.replaceLostFiles(share)
		return
	}
	s.must(err)
}

// succeed notes that a restored tree takes the place of the original one.
func (s *sim) succeed(original volumes, restored volume) {
	for _, v := range original {
		s.spare[v.UUID] = true
		delete(s.protected, v.UUID)
	}
	for _, v := range s.disks.tree(restored) {
		delete(s.spare, v.UUID)
		for _, old := range original {
			if old.family == v.family && old.on == v.on {
				s.homes[v.UUID] = s.homes[old.UUID]
			}
		}
	}
}

// rollBack restores an earlier snapshot and swaps it with the share.
func (s *sim) rollBack() bool {
	share, ok := s.outermost()
	if !ok || len(s.currentCopies(share)) == 0 {
		return false
	}
	s.saveWork()
	share, _ = s.share()
	good := s.currentCopies(share)[0]
	s.must(s.run(good.on, "snapshot", "pin", s.disks.address(good), good.snapshotName())) // retention may be short
	s.saveWork()
	return s.rollBackTo(good)
}

func (s *sim) rollBackTo(good volume) bool {
	share, _ := s.share()
	original := s.disks.tree(share)
	name := s.newName()
	aside := s.newName()
	s.complete(s.at, name, "task", "restore", s.mustPickTask().Name, "--snapshot", good.snapshotName(), "--as", name)
	s.unpinAll()
	restored, _ := s.disks.share(s.at, name)
	if got, want := s.layoutOf(s.disks, restored), s.layoutOf(s.disks, share); !maps.EqualFunc(got, want, sameFamily) {
		s.disturb("a rollback changed the nested subvolumes")
	}
	s.succeed(original, restored)
	s.pause()
	s.move(s.at, s.name, aside)
	s.pause()
	s.move(s.at, name, s.name)
	s.pause()
	s.runTasks()
	if s.guarded[good.content] {
		s.acknowledgeAlarms()
	}
	s.expectOrder()
	old, _ := s.disks.share(s.at, aside)
	return s.eraseTree(old)
}

func sameFamily(a, b part) bool { return a.family == b.family }

// surviveRansomware replicates a mass change, rolls back and acknowledges the alarm.
func (s *sim) surviveRansomware() bool {
	share, ok := s.outermost()
	if !ok || !s.massChange() {
		return false
	}
	good := s.currentCopies(share)[0]
	s.runTasks()
	s.pause()
	for range 2 {
		s.update()
		s.pause()
	}
	return s.rollBackTo(good)
}

// restoreDeleted deletes a share by accident, perhaps with unsent work, and restores it under its name.
func (s *sim) restoreDeleted() bool {
	share, ok := s.outermost()
	if !ok {
		return false
	}
	t := s.mustPickTask()
	if !s.oneIn(3) {
		s.powerOff()
		s.write()
		s.must(s.run(s.at, "snapshot", "create", t.Name))
		s.pause()
	}
	original := s.disks.tree(share)
	s.eraseTree(share)
	s.powerOn()
	s.pause()
	s.complete(s.at, s.name, "task", "restore", t.Name, "--as", s.name)
	restored, _ := s.share()
	s.succeed(original, restored)
	s.pause()
	s.runTasks()
	return true
}

// failOverAndBack moves a share to its only holder, planned or not, works there, and moves it back.
func (s *sim) failOverAndBack() bool {
	share, ok := s.outermost()
	if !ok || len(s.headsOf(share.UUID)) != 1 {
		return false
	}
	source := s.at
	home := s.homes[share.UUID][0]
	_, taken := s.disks.share(home.on, s.name)
	if taken || home.name != s.name+"@"+source.Name() {
		return false
	}
	original := s.disks.tree(share)
	clear(s.protected)
	s.must(s.run(home.on, "pool", "allow", Pool, source.Name()))
	s.must(s.run(source, "pool", "allow", Pool, home.on.Name()))
	if s.oneIn(2) {
		s.handOver()
	} else {
		s.kill(source)
	}
	s.takeOver(home)
	s.write()
	s.handOver()

	aside := s.newName()
	s.move(source, s.name, aside)
	s.pause()
	interim, _ := s.share()
	back := replicaID{place{source, Pool}, s.name + "@" + home.on.Name()}
	s.takeOver(back)
	returned, _ := s.share()
	s.succeed(original, returned)
	s.update()
	s.pause()

	old, _ := s.disks.share(source, aside)
	s.eraseTree(old)
	s.eraseTree(interim)
	s.pause()
	for _, head := range s.disks.heads() {
		if head.place == back.place && (head.Replica == back.name || isInside(head.Replica, s.name)) {
			s.eventually(func() error { return s.run(source, "replica", "delete", head.Replica) })
		}
	}
	return true
}

// handOver freezes the episode's share and waits until its holder has all of it.
func (s *sim) handOver() {
	s.complete(s.at, "", "task", "handover", s.mustPickTask().Name, "--wait")
	s.observe()
	share, _ := s.share()
	for _, v := range s.disks.tree(share) {
		if !v.ReadOnly || len(s.currentCopies(v)) == 0 {
			s.fail("the handover did not freeze and deliver %s", v)
		}
	}
	s.pause()
}

// takeOver promotes a replica and replicates it back. The episode continues on its appliance.
func (s *sim) takeOver(replica replicaID) {
	s.at = replica.on
	s.complete(s.at, s.name, "replica", "promote", replica.name)
	share, _ := s.share()
	s.promotions[share.UUID], _ = last(s.disks.replica(replica))
	s.pause()
	s.powerOn()
	s.settle()
	s.complete(s.at, "", "replica", "reverse", replica.name, "--every", fiveMinutes)
	s.pause()
}

// addSecondCopy lets the policy ask for two copies.
func (s *sim) addSecondCopy() bool {
	if s.at.policy == nil || len(s.grantors(s.at)) < 2 {
		return false
	}
	s.must(s.run(s.at, "policy", "edit", policyName, "--copies", "2"))
	return true
}

// leaveToSchedule expects new work to be replicated without a command.
func (s *sim) leaveToSchedule() bool {
	if _, ok := s.outermost(); !ok || !s.Virtual || !s.write() {
		return false
	}
	s.hibernate(day)
	s.settle()
	share, _ := s.share()
	if slices.ContainsFunc(s.disks.tree(share), func(v volume) bool { return s.checkReplicated(v) != nil }) {
		s.wait(5 * time.Minute) // the first run of a set may only deliver a snapshot from before the pause
	}
	return true
}

// writeDuringOutage expects every snapshot that was taken during an outage to arrive after it.
func (s *sim) writeDuringOutage() bool {
	share, ok := s.outermost()
	if !ok {
		return false
	}
	t := s.mustPickTask()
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

// restoreFile expects the newest version of a file, also after a wrong clock.
func (s *sim) restoreFile() bool {
	share, ok := s.outermost()
	v, _ := pick(s, s.disks.tree(share))
	if ok {
		s.expectOrder()
		s.must(s.run(s.at, "file", "restore", path.Join(v.Path, labelFile)))
	}
	return ok
}

// replaceSource destroys the episode's appliance and recovers its shares on another one. A second
// holder may be off meanwhile, and have newer work.
func (s *sim) replaceSource() bool {
	lost := s.at
	successor, _ := pick(s, s.others(lost))
	if _, ok := s.share(); !ok || len(s.others(lost)) < 2 {
		return false
	}
	absent, _ := pick(s, s.others(successor))
	if absent != lost {
		s.kill(successor)
		s.update()
		s.settle()
		s.start(successor)
		s.destroy(lost)
		s.kill(absent)
	} else {
		s.destroy(lost)
	}
	s.at = successor
	for range 2 {
		s.settle()
		for _, n := range s.running() {
			s.try(n, "appliance", "replace", lost.Name(), successor.Name())
		}
		s.pause()
		s.try(successor, "recover")
		if !s.powerOn() {
			break
		}
	}
	return true
}
