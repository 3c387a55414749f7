package ownersim

import (
	"errors"
	"slices"
	"syscall"
	"time"
)

// This file has the operations that bypass the daemon.

func (s *sim) share() (volume, bool) { return s.disks.share(s.at, s.name) }

func (s *sim) write() bool {
	share, ok := s.share()
	if !ok {
		return false
	}
	c := content{share.family, s.next()}
	err := s.at.Disk().WriteFile(share.Path, labelFile, c.label())
	if errors.Is(err, syscall.EROFS) { // it was handed over
		return false
	}
	s.must(err)
	s.note(s.at, "write %v to %q", c, share.Path)
	s.record(share.UUID, c)
	return true
}

func (s *sim) createShare() bool {
	if _, exists := s.share(); exists {
		return false
	}
	s.note(s.at, "create %q", s.name)
	disk, draft, c := s.at.Disk(), s.newName(), content{family: s.next()}
	s.must(disk.CreateShare(draft))
	s.must(disk.WriteFile(draft, labelFile, c.label()))
	s.must(disk.WriteFile(draft, payloadFile, c.payload()))
	s.install(draft, c)
	return true
}

// install gives a prepared share the name that the episode is about.
func (s *sim) install(draft string, c content) {
	s.must(s.at.Disk().RenameShare(draft, s.name))
	s.at.restores[s.name] = []content{c}
	s.observe()
}

func (s *sim) renameShare() bool {
	share, ok := s.share()
	if ok {
		to := s.newName()
		s.note(s.at, "rename %q to %q", s.name, to)
		s.must(s.at.Disk().RenameShare(s.name, to))
		s.formerName[share.UUID] = s.name
	}
	return ok
}

func (s *sim) deleteShare() bool {
	share, ok := s.share()
	return ok && s.erase(share)
}

// rollBack replaces a share with a writable snapshot of itself or of an earlier state.
func (s *sim) rollBack() bool {
	s.observe() // a write may have come just before
	share, _ := s.share()
	from, ok := pick(s, filter(s.disks, func(v volume) bool { return v.on == s.at && v.family == share.family && v.good() }))
	if !ok {
		return false
	}
	s.note(s.at, "roll %q back to %s", s.name, from)
	draft := s.newName()
	s.must(s.at.Disk().CloneSubvolume(from.Path, draft))
	if s.random.IntN(2) == 0 {
		s.renameShare()
	} else {
		s.deleteShare()
	}
	s.install(draft, from.content)
	return true
}

func (s *sim) erase(list ...volume) bool {
	for _, v := range list {
		s.note(v.on, "erase %s", v.Path)
		s.condemned[v.UUID] = true
		s.must(v.on.Disk().DeleteSubvolume(v.Path))
	}
	return len(list) > 0
}

func (s *sim) eraseReplica() bool {
	head, ok := s.pickReplica()
	return ok && s.erase(s.disks.replica(head.on, head.Replica)...)
}

func (s *sim) eraseNewest() bool {
	head, ok := s.pickReplica()
	return ok && s.erase(head)
}

func (s *sim) eraseLocal() bool {
	t, _ := s.pickTask()
	snapshot, ok := pick(s, s.disks.heldBy(s.at, t.Name))
	return ok && s.erase(snapshot)
}

func (s *sim) unprotect() bool {
	head, ok := s.pickReplica()
	if ok {
		s.note(head.on, "make %s writable", head.Path)
		s.must(head.on.Disk().MakeWritable(head.Path))
		s.observe()
	}
	return ok
}

// corrupt damages a block of a replica, unless other subvolumes may share that block.
func (s *sim) corrupt() bool {
	head, ok := s.pickReplica()
	related := func(v volume) bool { return v.on == head.on && v.family == head.family && v.Replica != head.Replica }
	if !ok || head.corrupt || slices.ContainsFunc(s.disks, related) {
		return false
	}
	s.note(head.on, "corrupt %s", head.Path)
	s.must(head.on.Disk().CorruptFile(head.Path, payloadFile))
	s.corrupted = true
	return true
}

func (s *sim) kill(n *node) {
	s.note(n, "power off")
	n.Kill()
	n.down, s.poweredAt = true, time.Now()
	s.observe()
}

// removeDisk tells the oracle that the disk of a stopped appliance is out of reach.
func (s *sim) removeDisk(n *node) {
	s.disks = filter(s.disks, func(v volume) bool { return v.on != n })
}

func (s *sim) powerOff() bool {
	n, ok := pick(s, s.others(s.at))
	if ok {
		s.kill(n)
	}
	return ok
}

func (s *sim) powerOn() bool {
	stopped := filter(s.nodes, func(n *node) bool { return n.down && !n.lost })
	for _, n := range stopped {
		s.note(n, "power on")
		n.Start()
		n.down, s.poweredAt = false, time.Now()
	}
	return len(stopped) > 0
}

func (s *sim) swapDisk() bool {
	n, _ := pick(s, s.running())
	s.kill(n)
	s.note(n, "swap the disk")
	s.removeDisk(n)
	n.SwapDisk()
	s.powerOn()
	s.eventually(func() error { return s.run(n, "pool", "adopt", Pool) })
	s.refusal = nil
	return true
}

// lose destroys an appliance with its disk, as long as two others remain.
func (s *sim) lose() bool {
	n, _ := pick(s, s.running())
	if len(s.others(n)) < 2 {
		return false
	}
	s.kill(n)
	s.removeDisk(n)
	n.lost = true
	s.at, _ = pick(s, s.running())
	s.must(s.run(s.at, "appliance", "remove", n.Name(), "--lost"))
	return true
}

// interruptRun cuts the power of either end shortly after a run has started.
func (s *sim) interruptRun() bool {
	t, ok := s.pickTask()
	victim, _ := pick(s, filter(s.running(), func(n *node) bool { return n == s.at || n.Name() == t.Target }))
	if !ok || !s.write() {
		return false
	}
	s.try(s.at, "task", "run", t.Name)
	s.sleep(s.moment())
	s.kill(victim)
	return s.powerOn()
}

// moment returns a time within which a small transfer may or may not finish.
func (s *sim) moment() time.Duration {
	return time.Millisecond << s.random.IntN(7)
}
