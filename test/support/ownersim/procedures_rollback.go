package ownersim

import (
	"maps"
	"slices"
	"syscall"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
)

// attempt runs a command that may be refused. Sometimes a kill interrupts it, and the owner repeats it.
func (s *sim) attempt(n *node, words ...string) error {
	if s.oneIn(4) {
		victim, _ := pick(s, append(s.running(), n, n))
		if s.interrupt(victim, n, words...) == nil {
			return nil
		}
		s.settle()
	}
	err := s.run(n, words...)
	if n.reversion != nil {
		s.fail("a change in place stopped half-way: %v", err)
	}
	return err
}

// shareArgument returns one of the names of the episode's share.
func (s *sim) shareArgument() string {
	name, _ := pick(s, []string{s.name, s.name, Pool + ":" + s.name})
	return name
}

// state returns the contents of the episode's share and its parts.
func (s *sim) state() layout {
	s.observe()
	share, _ := s.share()
	return s.wholeLayout(s.disks, share)
}

func (s *sim) expectState(want layout) {
	if got := s.state(); !maps.Equal(got, want) {
		s.fail("%q on %s has the state %v, want %v", s.name, s.at.Name(), got, want)
	}
}

// pinPresentState replicates new work and pins its snapshot on a holder, because retention may be short.
func (s *sim) pinPresentState() volume {
	share, _ := s.share()
	s.writeFile(share, labelFile)
	s.runTasks()
	s.expectOrder()
	share, _ = s.share()
	good := s.currentCopies(share)[0]
	s.must(s.run(good.on, "snapshot", "pin", s.disks.address(good), good.snapshotName()))
	return good
}

// rollBackInPlace returns a share with unsent work to an earlier snapshot, and perhaps undoes that.
func (s *sim) rollBackInPlace() bool {
	if _, ok := s.outermost(); !ok {
		return false
	}
	good := s.pinPresentState()
	earlier := s.state()
	for range s.random.IntN(3) {
		s.saveWork()
	}
	s.write()
	previous := s.state()
	s.must(s.attempt(s.at, "rollback", s.shareArgument(), "--to", good.snapshotName()))
	s.expectState(earlier)
	s.pause()
	s.expectOrder()
	if s.oneIn(2) {
		s.saveWork()
		s.saveWork()
		s.must(s.attempt(s.at, "rollback", s.shareArgument(), "--undo"))
		s.expectState(previous)
		s.pause()
	}
	return true
}

// rollBackDeleted deletes a share or a part by accident, and gets it back with a rollback.
func (s *sim) rollBackDeleted() bool {
	share, ok := s.outermost()
	if !ok {
		return false
	}
	want := s.state()
	original := s.disks.tree(share)
	lost, _ := pick(s, original)
	s.eraseTree(lost)
	s.pause()
	s.must(s.attempt(s.at, "rollback", s.shareArgument(), "--to", "latest"))
	s.expectState(want)
	restored, _ := s.disks.share(s.at, lost.Path)
	s.succeed(original.tree(lost), restored)
	s.pause()
	s.runTasks()
	return true
}

// injector is implemented by disks that can fail on request.
type injector interface{ Inject(btrfstest.Fault) }

// stopRollbackHalfWay lets a rollback fail after its first file. The owner finishes it later, or gives it up.
func (s *sim) stopRollbackHalfWay() bool {
	share, ok := s.outermost()
	if !ok || !s.canStopHalfWay(share) {
		return false
	}
	good := s.pinPresentState()
	want := s.state()
	s.saveWork()
	s.writeTwoFiles(share)
	previous := s.state()
	words := []string{"rollback", s.shareArgument(), "--to", good.snapshotName()}
	s.stopHalfWay(words...)
	if s.oneIn(2) {
		s.inspectRestore()
	} else if s.oneIn(2) {
		s.wait(6 * time.Minute)
	}
	if s.oneIn(4) && s.isHalfRestored() {
		words = []string{"rollback", s.shareArgument(), "--undo"}
		want = previous
	}
	s.finishHalfWay(words...)
	s.expectState(want)
	s.pause()
	return true
}

func (s *sim) isHalfRestored() bool {
	share, _ := s.share()
	return share.torn
}

func (s *sim) canStopHalfWay(share volume) bool {
	_, canFail := s.at.Disk(Pool).(injector)
	return canFail && share.Files[documentName(0)] != ""
}

// writeTwoFiles changes a share so that reverting only its first file gives a state that it never had.
func (s *sim) writeTwoFiles(share volume) {
	s.writeFile(share, documentName(0))
	s.writeFile(share, labelFile)
}

// stopHalfWay lets a command run out of space after it has restored one file. Its repetition may fail too.
func (s *sim) stopHalfWay(words ...string) {
	disk, _ := s.at.Disk(Pool).(injector)
	oneFile := int64(len(content{}.bytes(labelFile)))
	for _, bytes := range []int64{oneFile, 1}[:1+s.random.IntN(2)] {
		disk.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Err: syscall.ENOSPC, Bytes: bytes})
		if err := s.run(s.at, words...); !hasCode(err, problem.CodeRestoreIncomplete) {
			s.fail("a %s that ran out of space ended with %v", words[0], err)
		}
		s.runTasks()
		if t, found := s.pickTask(); found {
			s.try(s.at, "snapshot", "create", t.Name)
		}
		s.settle() // a long pause would restart the daemon, which resumes
	}
}

// finishHalfWay ends a change that has stopped: with the given command, with --resume, or with a restart.
func (s *sim) finishHalfWay(words ...string) {
	switch choice := s.random.IntN(3); {
	case slices.Contains(words, "--undo"):
	case choice == 0:
		s.kill(s.at)
		s.start(s.at)
		s.pause()
		fallthrough
	case choice == 1:
		words = []string{"rollback", s.shareArgument(), "--resume"}
	}
	s.must(s.attempt(s.at, words...))
}

// reverseRansomware replicates a mass change and rolls back to the guard's snapshot, which must raise no new alarm.
func (s *sim) reverseRansomware() bool {
	share, ok := s.outermost()
	if !ok {
		return false
	}
	words, _ := pick(s, [][]string{{"--before-alarm"}, {s.shareArgument(), "--before-alarm"}, {s.name, "--to"}})
	acknowledgeFirst := slices.Contains(words, "--to")
	if acknowledgeFirst || s.shortened || s.oneIn(2) { // otherwise a part may have later snapshots than the share
		s.writeFile(share, labelFile)
		s.runTasks()
		s.expectOrder()
		share, _ = s.share()
	}
	want := s.state()
	if !s.massChange() {
		return false
	}
	good := s.currentCopies(share)[0]
	s.runTasks()
	s.pause()
	for range s.random.IntN(3) {
		s.update()
		s.pause()
	}
	s.await(func(statuses map[*node]control.Status) error { return s.checkArrived(share) })
	if acknowledgeFirst {
		words = append(words, good.snapshotName())
		s.acknowledgeEverywhere()
	}
	alarms := s.countAlarms()
	s.must(s.attempt(s.at, append([]string{"rollback"}, words...)...))
	s.expectState(want)
	s.pause()
	s.await(func(map[*node]control.Status) error { return s.checkArrived(share) })
	if now := s.countAlarms(); now > alarms {
		s.fail("the rollback raised the number of alarms from %d to %d: %s", alarms, now, describe(s.status(s.at)))
	}
	if !acknowledgeFirst {
		s.acknowledgeEverywhere()
	}
	return true
}

// checkArrived returns an error until the present state of a share is in its usual replicas.
func (s *sim) checkArrived(share volume) error {
	share, _ = s.disks.find(share.UUID)
	return s.checkReplicated(share)
}

func (s *sim) countAlarms() (count int) {
	for _, st := range s.settle() {
		count += len(filter(st.Warnings, func(w control.Condition) bool { return w.Code == "guard.mass_change" }))
	}
	return count
}

func (s *sim) acknowledgeEverywhere() {
	for _, n := range s.running() {
		s.must(s.run(n, "acknowledge"))
	}
}

// rollBackAnyhow returns the episode's share to any snapshot of its family, or to the latest.
func (s *sim) rollBackAnyhow() bool {
	words := []string{"rollback", s.shareArgument(), "--to", "latest"}
	share, exists := s.share()
	snapshots := filter(s.disks, func(v volume) bool { return !v.isShare() && !v.torn && (v.family == share.family || !exists) })
	if v, found := pick(s, snapshots); found && !s.oneIn(3) {
		words[3] = v.snapshotName()
	}
	if s.oneIn(4) {
		words = append(words, "--allow-missing")
	}
	return s.tryTwice(s.at, words...)
}

// tryTwice is like try for attempt.
func (s *sim) tryTwice(n *node, words ...string) bool {
	if s.attempt(n, words...) != nil {
		s.Tally.add("checked: refused command")
	}
	return true
}

func rollbackCommand(option string) func(*sim) bool {
	return func(s *sim) bool { return s.tryTwice(s.at, "rollback", s.shareArgument(), option) }
}

// setGuard gives a replica a guard that still detects the rewriting of all documents.
func (s *sim) setGuard() bool {
	head, ok := s.pickCopy()
	setting, _ := pick(s, []string{"50", "default"})
	return ok && s.try(head.on, "replica", "guard", s.disks.address(head), setting)
}
