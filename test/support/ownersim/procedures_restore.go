package ownersim

import (
	"maps"
	"path"
	"strings"

	"btrmesh/mesh/core/control"
)

// inspectRestore restores the newest snapshot beside the share, on either side, and deletes the result.
func (s *sim) inspectRestore() bool {
	share, ok := s.outermost()
	if !ok {
		return false
	}
	name := s.newName()
	n := s.at
	words := []string{"restore", s.mustPickTask().Name, "--as", name}
	if home, _ := pick(s, s.homes[share.UUID]); s.oneIn(2) && !home.isVault() { // only a task restores from a vault
		n = home.on
		words = []string{"restore", home.name, "--as", name}
	}
	s.complete(n, name, words...)
	s.pause()
	restored, _ := s.disks.share(n, name)
	return s.eraseTree(restored)
}

// succeed notes that a restored tree takes the place of the original one.
func (s *sim) succeed(original volumes, restored volume) {
	for _, v := range original {
		s.spare[v.UUID] = true
		delete(s.protected, v.UUID)
	}
	for _, v := range s.disks.tree(restored) {
		delete(s.spare, v.UUID)
		related := filter(original, func(old volume) bool { return old.family == v.family && old.on == v.on })
		for _, old := range related {
			isSamePart := strings.TrimPrefix(old.Path, original[0].Path) == strings.TrimPrefix(v.Path, restored.Path)
			if isSamePart || len(related) == 1 { // a part may be a restored copy of another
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
	return s.rollBackTo(good, s.guarded[good.content])
}

// rollBackTo restores a snapshot and gives it the name of the share. If isAlarmed, the owner then ends the alarms.
func (s *sim) rollBackTo(good volume, isAlarmed bool) bool {
	share, _ := s.share()
	original := s.disks.tree(share)
	name := s.newName()
	aside := s.newName()
	s.complete(s.at, name, "restore", s.mustPickTask().Name, "--at", good.snapshotName(), "--as", name)
	s.unpinAll()
	restored, _ := s.disks.share(s.at, name)
	if got, want := s.layoutOf(s.disks, restored), s.layoutOf(s.disks, share); !maps.EqualFunc(got, want, sameFamily) {
		s.disturb("a rollback changed the nested subvolumes")
	}
	s.succeed(original, restored)
	s.pause()
	alarms := s.countAlarms()
	s.move(s.at, s.name, aside)
	s.pause()
	s.move(s.at, name, s.name)
	s.pause()
	s.runTasks()
	if isAlarmed {
		if now := s.countAlarms(); now > alarms {
			s.fail("the restored share raised the number of alarms from %d to %d: %s", alarms, now, describe(s.status(s.at)))
		}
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
	s.await(func(map[*node]control.Status) error { return s.checkArrived(share) })
	return s.rollBackTo(good, true)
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
	s.complete(s.at, s.name, "restore", t.Name, "--as", s.name)
	restored, _ := s.share()
	s.succeed(original, restored)
	s.pause()
	s.runTasks()
	return true
}

// restoreFile expects the newest version of a file, also after a wrong clock.
func (s *sim) restoreFile() bool {
	share, ok := s.outermost()
	v, _ := pick(s, s.disks.tree(share))
	if ok {
		s.expectOrder()
		s.must(s.run(s.at, "restore", path.Join(v.Path, labelFile)))
	}
	return ok
}
