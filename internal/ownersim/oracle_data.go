package ownersim

import (
	"cmp"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
)

// observe reads the disks and checks every change since the last call. It reports
// whether a subvolume appeared or disappeared.
func (s *sim) observe() (changed bool) {
	before := s.disks
	s.disks = s.read()
	for _, v := range filter(s.disks, volume.isShare) {
		s.checkShare(v)
	}
	for _, v := range s.disks {
		if !v.isShare() {
			s.checkSnapshot(v)
		}
	}
	if sameVolumes(before, s.disks) {
		return false
	}
	for _, head := range s.disks.heads() {
		if previous, ok := last(before.replica(head.on, head.Replica)); ok && previous.ID < head.ID {
			s.checkSuccession(previous, head)
		}
	}
	before = filter(before, func(v volume) bool { return !s.condemned[v.UUID] })
	for _, v := range before {
		if _, exists := s.disks.find(v.UUID); !exists {
			s.checkDeletion(v)
		}
	}
	for _, n := range s.running() {
		for _, t := range n.shareTasks() {
			if t.Name != s.releasing && s.hasBase(before, n, t) && !s.hasBase(s.disks, n, t) {
				s.fail("the last common snapshot of %s on %s was deleted", t.Name, n.Name())
			}
		}
	}
	return true
}

// checkShare checks that only the owner changes a share, and that a new one holds the requested data.
func (s *sim) checkShare(v volume) {
	want, known := s.contents[v.UUID]
	switch {
	case known && v.content != want:
		s.fail("live data was overwritten: %s held %v", v, want)
	case known:
	case slices.Contains(v.on.restores[v.Path], v.content):
		delete(v.on.restores, v.Path)
		s.record(v.UUID, v.content)
	default:
		s.fail("a restore returned the wrong data: %s, want one of %v", v, v.on.restores[v.Path])
	}
}

// checkSnapshot checks that a snapshot is a state of its own share, equal on all disks and for ever.
func (s *sim) checkSnapshot(v volume) {
	if _, seen := s.contents[v.UUID]; !seen {
		if !v.ReadOnly {
			s.fail("a new snapshot is writable: %s", v)
		}
		s.knownBad[v.UUID], s.suspect[v.UUID] = v.corrupt && s.knownBad[v.ParentUUID], s.suspect[v.ParentUUID]
	}
	for _, id := range []btrfs.UUID{v.UUID, v.Origin()} {
		if want, seen := s.contents[id]; seen && v.content != want {
			s.fail("a snapshot differs from its original: %s, want %v", v, want)
		}
		s.contents[id] = v.content
	}
	s.delivered[v.ReceivedUUID] = true
	if v.Replica == "" && !v.ReceivedUUID.IsZero() {
		return // a task's copy of a received snapshot does not name its share
	}
	if _, ok := s.history[cmp.Or(v.ShareUUID, v.ParentUUID)][v.content]; !ok {
		s.fail("a snapshot holds data that its share never had: %s", v)
	}
}

// checkSuccession checks that a newly created share continues the replica of another only on request.
func (s *sim) checkSuccession(previous, head volume) {
	share, exists := s.disks.find(head.ShareUUID)
	if exists && share.ParentUUID.IsZero() && head.family != previous.family && !s.sentInFull[head.Replica] {
		s.fail("an unrelated share took over a replica: %s", head)
	}
}

// checkDeletion judges a deletion that the owner did not ask for by name.
func (s *sim) checkDeletion(v volume) {
	s.Tally.add("checked: deletion")
	s.checkUnpinned(v)
	head, _ := last(s.disks.replica(v.on, v.Replica))
	switch {
	case v.isShare():
		s.fail("a share was deleted: %s", v)
	case v.good() && !s.survives(v.family):
		s.fail("the last good copy was deleted: %s", v)
	case v.Replica != "" && !v.inTransit() && head.family != v.family:
		s.fail("the history of an earlier share was pruned: %s", v)
	}
}

// survives reports whether a share or an intact snapshot of a family exists.
func (s *sim) survives(family int) bool {
	return slices.ContainsFunc(s.disks, func(v volume) bool { return v.family == family && (v.isShare() || s.intact(v)) })
}

// hasBase reports whether both ends of a task have a trustworthy snapshot in common.
func (s *sim) hasBase(disks volumes, source *node, t control.Task) bool {
	received := disks.replica(s.node(t.Target), t.Replica)
	return slices.ContainsFunc(disks.heldBy(source, t.Name), func(sent volume) bool {
		return slices.ContainsFunc(received, func(v volume) bool { return v.ReadOnly && !s.suspect[v.UUID] && v.Origin() == sent.Origin() })
	})
}

// grant holds the limits of a grant.
type grant struct{ quotaBytes, minKeepSeconds int64 }

// checkSettings checks that all tasks and grants are as the owner left them.
func (s *sim) checkSettings(n *node, st control.Status) {
	for name, want := range n.settings {
		if got := n.task(name).TaskSettings; got != want {
			s.fail("a setting changed: %s on %s has %+v, want %+v", name, n.Name(), got, want)
		}
	}
	grants := map[string]grant{}
	for _, pool := range filter(st.Pools, func(p control.Pool) bool { return p.Self }) {
		for _, g := range pool.ReceivesFrom {
			grants[g.Appliance] = grant{*cmp.Or(g.QuotaBytes, new(int64)), *cmp.Or(g.MinKeepSeconds, new(int64))}
		}
	}
	for source, want := range n.grants {
		if got, ok := grants[source]; !s.node(source).lost && (!ok || got != want) {
			s.fail("a grant changed: %s has %+v, want %+v for %s", n.Name(), grants, want, source)
		}
	}
}
