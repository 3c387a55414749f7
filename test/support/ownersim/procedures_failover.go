package ownersim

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
	for _, head := range s.disks.heads().byName() {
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
	isReplaced := false
	for range 2 {
		s.settle()
		for _, n := range s.running() {
			if s.run(n, "appliance", "replace", lost.Name(), successor.Name()) == nil {
				isReplaced = true
			}
		}
		s.pause()
		s.try(successor, "recover")
		if !s.powerOn() {
			break
		}
	}
	if !isReplaced { // no member had a replica to pass on, so it is still in the mesh
		s.try(successor, "appliance", "remove", lost.Name(), "--lost")
	}
	return true
}
