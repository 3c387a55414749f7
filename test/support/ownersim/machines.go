package ownersim

import "time"

// This file has the accidents of whole appliances and disks.

func (s *sim) setFull(n *node, full bool) bool {
	if n.full == full {
		return false
	}
	s.note(n, "set the pool full: %t", full)
	n.full = full
	s.must(n.Disk(Pool).SetFull(full))
	return true
}

func (s *sim) fillSource() bool { return s.setFull(s.at, true) }

func (s *sim) fillTarget() bool {
	head, ok := s.pickReplica()
	return ok && s.setFull(head.on, true)
}

func (s *sim) freeSpace() bool {
	full := filter(s.members(), func(n *node) bool { return n.full })
	for _, n := range full {
		s.setFull(n, false)
	}
	return len(full) > 0
}

func (s *sim) plugUSB(n *node, attached bool) bool {
	if n.unplugged != attached || n.down {
		return false
	}
	s.note(n, "attach the USB disk: %t", attached)
	n.unplugged = !attached
	n.PlugUSB(attached)
	s.poweredAt = time.Now()
	return true
}

// setClock changes the wall clock of an appliance, either while its daemon runs or across a restart.
func (s *sim) setClock(n *node, offset time.Duration) {
	restart := !n.down && s.oneIn(2)
	if restart {
		s.kill(n)
	}
	s.note(n, "set the clock off by %d days", offset/day)
	clock, ok := n.Appliance.(Clock)
	if !ok {
		s.fail("%s has no clock to set, although time is virtual", n.Name())
	}
	clock.SetClock(offset)
	n.wrongClock = offset != 0
	if restart {
		s.start(n)
	}
}

// breakClock puts the clock of the source or of a holder years into the future or the past.
func (s *sim) breakClock() bool {
	if !s.Virtual {
		return false
	}
	n := s.at
	if head, ok := s.pickReplica(); ok && s.oneIn(2) {
		n = head.on
	}
	const year = 365 * day
	offset, _ := pick(s, []time.Duration{-20 * year, -3 * year, 2 * year, 16 * year})
	s.setClock(n, offset)
	return true
}

func (s *sim) correctClocks() bool {
	wrong := filter(s.members(), func(n *node) bool { return n.wrongClock })
	for _, n := range wrong {
		s.setClock(n, 0)
	}
	return len(wrong) > 0
}

func (s *sim) kill(n *node) {
	s.note(n, "power off")
	n.Kill()
	n.down = true
	s.poweredAt = time.Now()
	s.observe()
}

func (s *sim) start(n *node) {
	s.note(n, "power on")
	n.Start()
	n.down = false
	s.poweredAt = time.Now()
}

// powerOff stops a holder of the episode's share, or else any other appliance.
func (s *sim) powerOff() bool {
	n, ok := pick(s, s.others(s.at))
	if head, found := s.pickReplica(); found && head.on != s.at {
		n = head.on
	}
	if ok {
		s.kill(n)
	}
	return ok
}

func (s *sim) powerOn() bool {
	stopped := filter(s.members(), func(n *node) bool { return n.down })
	for _, n := range stopped {
		s.start(n)
	}
	return len(stopped) > 0
}

// loseDatabase relies on the checks after each step: no replica, base, setting or known damage may be lost.
func (s *sim) loseDatabase() bool {
	n, _ := pick(s, s.running())
	if head, ok := s.pickReplica(); ok && s.oneIn(2) {
		n = head.on
	}
	s.note(n, "lose the database")
	n.LoseDatabase()
	s.poweredAt = time.Now()
	return true
}

// removeDisk tells the oracle that a disk of a stopped appliance is out of reach.
func (s *sim) removeDisk(p place) {
	for _, v := range filter(s.disks, func(v volume) bool { return v.place == p }) {
		delete(s.guarded, v.content)
		delete(s.pinned, v.UUID)
	}
	clear(s.protected)
	s.disks = filter(s.disks, func(v volume) bool { return v.place != p })
}

func (s *sim) swapDisk() bool {
	n, _ := pick(s, s.running())
	s.setFull(n, false)
	s.kill(n)
	s.note(n, "swap the disk")
	s.removeDisk(place{n, Pool})
	n.SwapDisk()
	s.powerOn()
	s.eventually(func() error { return s.run(n, "pool", "adopt", Pool) })
	s.refusal = nil
	return true
}

// destroy ends an appliance with its disks.
func (s *sim) destroy(n *node) {
	s.kill(n)
	s.note(n, "is lost")
	s.removeDisk(place{n, Pool})
	s.removeDisk(place{n, USB})
	n.lost = true
	if s.at == n {
		s.at, _ = pick(s, s.running())
	}
}

// lose destroys an appliance and removes it from the mesh, as long as two others remain.
func (s *sim) lose() bool {
	n, _ := pick(s, s.running())
	if len(s.others(n)) < 2 {
		return false
	}
	s.destroy(n)
	s.must(s.run(s.at, "appliance", "remove", n.Name(), "--lost"))
	return true
}
