package ownersim

import (
	"maps"
	"slices"

	"btrmesh/mesh/core/control"
)

// relocation is a move of shares from an appliance to a stand-in and back.
type relocation struct {
	home, standIn *node
	shares        volumes  // the outermost ones, as they are at home
	selection     []string // the arguments that name them
}

// planRelocation selects the episode's share, or all shares of its appliance, and a holder that can stand in.
func (s *sim) planRelocation() (m relocation, ok bool) {
	share, ok := s.outermost()
	if !ok {
		return m, false
	}
	replica, ok := pick(s, s.homesInPools(share))
	if !ok {
		return m, false
	}
	m = relocation{home: s.at, standIn: replica.on, shares: volumes{share}, selection: []string{s.name}}
	canMove := func(share volume) bool {
		leftOver, isTaken := s.disks.share(m.standIn, share.Path)
		isAway := func(v volume) bool {
			return !slices.ContainsFunc(s.homes[v.UUID], func(id replicaID) bool { return id.place == place{m.standIn, Pool} })
		}
		isFree := !isTaken || (leftOver.ReadOnly && s.shareOf(s.promotions[leftOver.UUID]) == share.UUID)
		return isFree && !slices.ContainsFunc(s.disks.tree(share), isAway)
	}
	all := filter(s.disks.shares(m.home), func(v volume) bool { return !s.disks.isNested(v) })
	if !s.oneIn(3) && len(filter(all, canMove)) == len(all) {
		m.shares = all
		m.selection = []string{"--all"}
	}
	return m, canMove(share)
}

func (m relocation) command(verb, option string, peer *node) []string {
	return slices.Concat([]string{verb}, m.selection, []string{option, peer.Name()})
}

// failOverAndBackInPlace moves shares to a holder, works there and moves them back, once or twice.
func (s *sim) failOverAndBackInPlace() bool {
	m, ok := s.planRelocation()
	if !ok {
		return false
	}
	tasks := s.taskSettings(m.home)
	for range 1 + s.random.IntN(2) {
		s.failOverTo(m)
		s.failBackFrom(m)
		s.expectOrder()
		if now := s.taskSettings(m.home); !maps.Equal(now, tasks) {
			s.fail("after a failback, %s has the tasks %+v, want %+v", m.home.Name(), now, tasks)
		}
		s.widenGrants()
		s.saveWork()
	}
	if s.oneIn(2) {
		s.cleanUpAfter(m)
	}
	return true
}

// ownedSettings is what a failback must preserve of a task.
type ownedSettings struct {
	control.TaskSettings
	share, target, policy string
}

// taskSettings returns the enabled tasks of an appliance by name.
func (s *sim) taskSettings(n *node) map[string]ownedSettings {
	tasks := map[string]ownedSettings{}
	for _, t := range filter(s.listTasks(n), func(t control.Task) bool { return t.Enabled }) {
		tasks[t.Name] = ownedSettings{t.TaskSettings, t.Share, t.Target, t.Policy}
	}
	return tasks
}

// failOverTo makes shares live on the stand-in, after a handover or a power failure, and works there.
func (s *sim) failOverTo(m relocation) {
	isHolderOfStandIn := slices.ContainsFunc(s.wanted(), func(v volume) bool { return v.on == m.standIn })
	if s.oneIn(2) {
		s.must(s.run(m.home, "pool", "allow", Pool, m.standIn.Name()))
	} else if !isHolderOfStandIn && slices.Contains(s.grantors(m.standIn), m.home) {
		s.must(s.run(m.home, "pool", "deny", Pool, m.standIn.Name()))
	}
	want := s.state()
	hasUnsentWork := !s.oneIn(3) && s.write()
	if s.oneIn(3) {
		want = s.state()
		s.must(s.attempt(m.home, m.command("handover", "--to", m.standIn)...))
	} else {
		s.kill(m.home)
		if hasUnsentWork {
			want = nil // a scheduled run may have sent it
		}
	}
	s.at = m.standIn
	s.pause()
	s.must(s.attempt(m.standIn, m.command("failover", "--from", m.home)...))
	if want != nil {
		s.expectState(want)
	}
	s.pause()
	s.update()
	s.powerOn()
	s.pause()
	s.expectSplitReported(m.home)
	s.write()
}

// failBackFrom returns the shares to their original subvolumes.
func (s *sim) failBackFrom(m relocation) {
	standIn, _ := s.share()
	stops := len(m.shares) == 1 && s.canStopHalfWay(standIn) && s.oneIn(4)
	if stops {
		s.writeTwoFiles(standIn)
	}
	want := s.state()
	s.must(s.attempt(m.standIn, m.command("handover", "--to", m.home)...))
	s.at = m.home
	s.pause()
	failback := m.command("failback", "--from", m.standIn)
	if stops {
		s.stopHalfWay(failback...)
		s.finishHalfWay(failback...)
	} else {
		s.must(s.attempt(m.home, failback...))
	}
	s.expectState(want)
	s.expectFrozenStandIns(m)
	s.pause()
	s.runTasks() // for the other holders
}

func (s *sim) expectFrozenStandIns(m relocation) {
	for _, share := range m.shares {
		leftOver, _ := s.disks.share(m.standIn, share.Path)
		for _, v := range s.disks.tree(leftOver) {
			s.spare[v.UUID] = true
			if !v.ReadOnly {
				s.fail("after the end of a failover, the stand-in is still writable: %s", v)
			}
		}
	}
}

// cleanUpAfter deletes the read-only shares on the stand-in, and the replicas that carried them back.
func (s *sim) cleanUpAfter(m relocation) {
	for _, share := range m.shares {
		leftOver, _ := s.disks.share(m.standIn, share.Path)
		tree := s.disks.tree(leftOver)
		s.eraseTree(leftOver)
		s.pause()
		for _, v := range tree {
			for _, head := range s.headsOf(v.UUID) {
				s.eventually(func() error { return s.run(head.on, "replica", "delete", s.disks.address(head)) })
			}
		}
	}
}

// anySelection returns the arguments for the episode's share or for all.
func (s *sim) anySelection() string {
	selection, _ := pick(s, []string{s.name, "--all"})
	return selection
}

func (s *sim) handOverAnyhow() bool {
	t, ok := s.pickTask()
	if !ok || t.Target == s.at.Name() {
		return false
	}
	return s.tryTwice(s.at, "handover", s.anySelection(), "--to", t.Target)
}

// takeOverAnyhow returns an operation that takes the episode's share over on one of its holders, where the
// episode then continues.
func takeOverAnyhow(verb string) func(*sim) bool {
	return func(s *sim) bool {
		source := s.at
		holders := s.others(source)
		if t, found := s.pickTask(); found {
			holders = filter(holders, func(n *node) bool { return n.Name() == t.Target })
		}
		holder, ok := pick(s, holders)
		if !ok {
			return false
		}
		s.at = holder
		return s.tryTwice(holder, verb, s.anySelection(), "--from", source.Name())
	}
}

// failOverWithoutCause takes over a share that is still in use. Its appliance has to say so.
func (s *sim) failOverWithoutCause() bool {
	m, ok := s.planRelocation()
	if ok {
		s.disturb("a failover without a cause")
		s.at = m.standIn
		s.must(s.attempt(m.standIn, m.command("failover", "--from", m.home)...))
		s.expectSplitReported(m.home)
	}
	return ok
}

// failOverAndUndo tries a failover while the clients stay at home. Afterwards the home must have its tasks back.
func (s *sim) failOverAndUndo() bool {
	m, ok := s.planRelocation()
	if !ok {
		return false
	}
	tasks := s.taskSettings(m.home)
	s.must(s.attempt(m.standIn, m.command("failover", "--from", m.home)...))
	s.pause()
	s.expectSplitReported(m.home)
	s.write()
	s.must(s.attempt(m.standIn, append(m.command("failover", "--from", m.home), "--undo")...))
	s.expectFrozenStandIns(m)
	s.pause()
	s.eventually(func() error { return s.run(m.home, "sync") })
	s.expectOrder()
	if now := s.taskSettings(m.home); !maps.Equal(now, tasks) {
		s.fail("after an undo, %s has the tasks %+v, want %+v", m.home.Name(), now, tasks)
	}
	return true
}

// undoFailoverAnyhow undoes a failover of the episode's share, if there was one.
func (s *sim) undoFailoverAnyhow() bool {
	t, ok := s.pickTask()
	return ok && s.tryTwice(s.at, "failover", s.anySelection(), "--from", t.Target, "--undo")
}

// leaveAnyhow has the target of the episode's share end its failover for good, if there was one.
func (s *sim) leaveAnyhow() bool {
	t, ok := s.pickTask()
	home, isRunning := pick(s, filter(s.running(), func(n *node) bool { return n.Name() == t.Target && n != s.at }))
	return ok && isRunning && s.tryTwice(home, "handover", s.anySelection(), "--to", s.at.Name(), "--for-good")
}
