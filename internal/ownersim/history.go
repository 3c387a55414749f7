package ownersim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// This file has the operations on single snapshots and schedules.

// pickSnapshot returns a snapshot of the episode's share on either side, and the name that selects its list.
func (s *sim) pickSnapshot() (v volume, subject string, ok bool) {
	t, ok := s.pickTask()
	if !ok {
		return v, "", false
	}
	all := slices.Concat(s.disks.heldBy(s.at, t.Name), s.replicaOf(t))
	v, ok = pick(s, filter(all, func(v volume) bool {
		namesakes := filter(s.disks, func(other volume) bool { return other.on == v.on && other.snapshotName() == v.snapshotName() })
		return !v.on.down && len(namesakes) == 1
	}))
	return v, cmp.Or(v.Replica, t.Name), ok
}

// onShare returns a route with the share in its query.
func onShare[Req, Resp any](route control.Route[Req, Resp]) control.Route[Req, Resp] {
	route.Path += "?share={share}"
	return route
}

func (s *sim) pin() bool {
	v, subject, ok := s.pickSnapshot()
	if ok {
		s.note(v.on, "pin %s", v)
		s.must(errorOf(call(s.t.Context(), v.on, onShare(control.RouteSnapshotPin), subject,
			control.PinSnapshot{Snapshot: v.snapshotName()})))
		s.pinned[v.UUID] = subject
	}
	return ok
}

func (s *sim) unpinAll() bool {
	for _, v := range filter(s.disks, func(v volume) bool { return s.pinned[v.UUID] != "" && !v.on.down }) {
		s.note(v.on, "unpin %s", v)
		req := control.UnpinSnapshot{Snapshot: v.snapshotName()}
		s.must(errorOf(call(s.t.Context(), v.on, onShare(control.RouteSnapshotUnpin), s.pinned[v.UUID], req)))
		delete(s.pinned, v.UUID)
	}
	return true
}

// checkUnpinned fails if btrmesh deleted a pinned snapshot.
func (s *sim) checkUnpinned(deleted volume) {
	if s.pinned[deleted.UUID] != "" {
		s.fail("a pinned snapshot was deleted: %s", deleted)
	}
}

// deleteSnapshot expects a deletion to be refused, or to announce the loss of a last copy.
func (s *sim) deleteSnapshot() bool {
	v, subject, ok := s.pickSnapshot()
	if !ok {
		return false
	}
	done, err := call(s.t.Context(), v.on, onShare(control.RouteSnapshotDelete), subject,
		control.DeleteSnapshots{Snapshot: v.snapshotName()})
	s.note(v.on, "delete %s: %v", v, err)
	if hasCode(err, control.CodeSnapshotProtected) {
		return true
	}
	s.must(err)
	s.checkUnpinned(v)
	s.condemned[v.UUID] = true
	s.observe()
	if v.good() && !s.survives(v.family) && len(done.Warnings) == 0 {
		s.fail("the last copy was deleted without notice: %s", v)
	}
	return true
}

// workingTask returns a task of the episode's share that is up to date.
func (s *sim) workingTask() (control.Task, bool) {
	t, ok := s.pickTask()
	share, exists := s.share()
	return t, ok && exists && s.available() && t.Phase == task.Active && t.Code == "" &&
		share.UUID == t.ShareUUID && !share.ReadOnly && s.upToDate(t)
}

// awaitContents waits until the replica of t has each of the given states.
func (s *sim) awaitContents(t control.Task, wanted ...content) {
	s.await(func() error {
		for _, c := range wanted {
			if !slices.ContainsFunc(s.replicaOf(t), func(v volume) bool { return v.content == c }) {
				return fmt.Errorf("version %d did not reach the replica of %s", c.version, t.Name)
			}
		}
		return nil
	})
}

func (s *sim) createSnapshot() bool {
	t, ok := s.workingTask()
	if !ok || !s.write() {
		return false
	}
	s.note(s.at, "create a snapshot for %s", t.Name)
	s.must(errorOf(call(s.t.Context(), s.at, onShare(control.RouteSnapshotCreate), t.Name, control.CreateSnapshot{})))
	s.awaitContents(t, s.contents[t.ShareUUID])
	return true
}

// writeDuringOutage expects the states that a calendar schedule saw during an outage to arrive after it.
func (s *sim) writeDuringOutage() bool {
	t, ok := s.workingTask()
	if !ok || !s.Virtual {
		return false
	}
	target := s.node(t.Target)
	s.must(s.run(target, "service", "off"))
	s.must(s.run(s.at, "task", "edit", t.Name, "--keep-target", "last=2"))
	s.must(errorOf(call(s.t.Context(), s.at, control.RouteTaskEdit, t.Name, control.EditTask{Set: []byte(`{"schedule":"* * * * *"}`)})))
	var written []content
	for range 2 {
		s.write()
		written = append(written, s.contents[t.ShareUUID])
		s.sleep(time.Minute + 5*time.Second)
	}
	s.must(s.run(s.at, "task", "edit", t.Name, "--every", hourly))
	s.must(s.run(target, "service", "on"))
	s.awaitContents(t, written...)
	return true
}
