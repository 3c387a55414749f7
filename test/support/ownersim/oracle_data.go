package ownersim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/test/support/btrfstest"
)

// observe reads the disks and checks every change since the last call. It reports
// whether a subvolume appeared or disappeared.
func (s *sim) observe() (changed bool) {
	before := s.disks
	s.disks = s.read()
	for _, v := range s.disks {
		if v.isShare() {
			s.checkShare(v)
		}
	}
	for _, v := range s.disks {
		if !v.isShare() && !v.torn {
			s.checkSnapshot(v, before)
		}
	}
	if sameVolumes(before, s.disks) {
		return false
	}
	for _, head := range s.disks.heads() {
		if previous, ok := last(before.replica(head.replicaID())); ok && previous.ID < head.ID {
			s.checkSuccession(previous, head)
		}
	}
	before = filter(before, func(v volume) bool { return !s.condemned[v.UUID] })
	for _, v := range before {
		if _, exists := s.disks.find(v.UUID); !exists {
			s.checkDeletion(v)
		}
	}
	s.checkBases(before)
	return true
}

// identify finds the content of a subvolume. It fails unless the files are exactly those that some share had.
func (s *sim) identify(d btrfstest.Dumped, p place) volume {
	v := volume{Dumped: d, place: p, corrupt: d.Files[payloadFile] == btrfstest.Unreadable}
	for _, data := range d.Files {
		if c := s.writes[data]; c.version > v.version {
			v.content = c
		}
	}
	err := s.checkFiles(v)
	if err != nil && s.mayBeTorn(v) {
		s.torn[v.UUID] = !v.isShare()
		return volume{Dumped: d, place: p, torn: true}
	}
	if err != nil {
		s.fail("%v", err)
	}
	return v
}

// checkFiles returns an error unless the files of v are those of its content.
func (s *sim) checkFiles(v volume) error {
	want := s.revisions[v.content].files
	for name, data := range v.Files {
		if _, expected := want[name]; !expected && data != "" { // a new file is empty at first
			return fmt.Errorf("%s has the unexpected file %q: %.40q", v, name, data)
		}
	}
	for name, data := range want {
		got := v.Files[name]
		lostToRot := name == payloadFile && s.rotten[v.family] && (v.corrupt || got == "")
		if got != data && !lostToRot {
			return fmt.Errorf("%s is incomplete: %q has %.40q, want %.40q", v, name, got, data)
		}
	}
	return nil
}

// checkSnapshot checks that a snapshot is a state of its own share, equal on all disks and for ever.
func (s *sim) checkSnapshot(v volume, before volumes) {
	if _, seen := s.seenAt[v.UUID]; !seen {
		s.checkNewSnapshot(v, before)
	}
	if want := s.moments[v.Origin()].content; v.content != want {
		s.fail("a snapshot differs from its original: %s, want %v", v, want)
	}
	for _, task := range v.Tasks {
		s.lastHeld[taskID{v.on, task}] = s.shareOf(v)
	}
}

func (s *sim) checkNewSnapshot(v volume, before volumes) {
	s.seenAt[v.UUID] = time.Now()
	s.knownBad[v.UUID] = v.corrupt && s.knownBad[v.ParentUUID]
	s.suspect[v.UUID] = s.suspect[v.ParentUUID]
	if !v.ReadOnly {
		s.fail("a new snapshot is writable: %s", v)
	}
	if _, known := s.moments[v.Origin()]; !known {
		s.moments[v.Origin()] = s.momentOf(v, before)
	}
	if _, had := s.history[s.shareOf(v)][v.content]; !had {
		s.fail("a snapshot holds data that its share never had: %s", v)
	}
	if v.Replica != "" {
		s.checkConsent(v)
	}
}

// momentOf describes the share of a snapshot that was taken since the disks were as in before.
func (s *sim) momentOf(v volume, before volumes) moment {
	m := moment{share: cmp.Or(v.ShareUUID, v.ParentUUID), content: v.content, order: 1}
	if original, exists := s.disks.find(v.Origin()); exists {
		m.order = original.ID
	} else { // it was sent and deleted since the last look, so it follows all that were there
		for _, earlier := range before {
			if s.shareOf(earlier) == m.share {
				m.order = max(m.order, s.moments[earlier.Origin()].order)
			}
		}
	}
	for _, disks := range []volumes{before, s.disks} {
		if share, exists := disks.find(m.share); exists {
			m.layouts = append(m.layouts, s.layoutOf(disks, share))
		}
	}
	return m
}

// inTransit reports whether v was sent back to its source for a restore.
func (s *sim) inTransit(v volume) bool {
	hops := strings.Split(v.Replica, "@")
	if len(hops) < 3 {
		return false
	}
	isOwn := func(name string) bool { return name == v.on.Name() || s.node(name).lost }
	return slices.ContainsFunc(hops[1:len(hops)-1], isOwn) && v.pool == Pool && !s.relays[v.replicaID()]
}

// checkConsent checks that both the sender and the holder agreed to a received snapshot.
func (s *sim) checkConsent(v volume) {
	sender := s.node(v.sender())
	if sender == v.on || s.inTransit(v) {
		return
	}
	s.Tally.add("checked: consent")
	if !sender.accepted[v.on.Name()] {
		s.fail("%s sent data to a holder that its owner never accepted: %s", sender.Name(), v)
	}
	if !v.on.granted[grantID{v.pool, sender.Name()}] {
		s.fail("%s wrote to a pool without a grant: %s", sender.Name(), v)
	}
	if s.private[s.shareOf(v)] {
		s.fail("a restored share was replicated although nobody asked for it: %s", v)
	}
}

// checkSuccession checks that a newly created share continues the replica of another only on request. A policy
// requests that for the parts of its shares, and the replica must then keep the earlier part.
func (s *sim) checkSuccession(previous, head volume) {
	share, exists := s.disks.find(s.shareOf(head))
	unrelated := head.family != previous.family && head.family != 0 && previous.family != 0
	isRequested := s.sentInFull[share.on] || s.overwritten[previous.family]
	if exists && s.disks.isNested(share) && share.on.policy != nil {
		_, isKept := s.disks.find(previous.UUID)
		isRequested = isRequested || isKept
	}
	if exists && share.ParentUUID.IsZero() && unrelated && !isRequested {
		s.fail("an unrelated share took over a replica: %s", head)
	}
}

// checkDeletion judges a deletion that the owner did not ask for by name.
func (s *sim) checkDeletion(v volume) {
	s.Tally.add("checked: deletion")
	s.checkUnpinned(v)
	if v.isShare() {
		s.fail("a share was deleted: %s", v)
	}
	if v.family == 0 {
		return
	}
	if v.Replica != "" && !s.inTransit(v) {
		s.checkPruning(v)
	}
	if !v.good() {
		return
	}
	hasWork := func(other volume) bool { return s.includes(other.content, v.content) }
	isEqual := func(other volume) bool { return other.content == v.content && !other.isShare() }
	switch {
	case !s.survives(v.family) && !s.overwritten[v.family]:
		s.fail("the last good copy was deleted: %s", v)
	case v.version > s.forsaken[v.family] && !slices.ContainsFunc(s.copiesOf(v.family), hasWork):
		s.fail("the only copy of newer work was deleted: %s", v)
	case s.guarded[v.content] && !slices.ContainsFunc(s.copiesOf(v.family), isEqual):
		s.fail("the last snapshot before a mass change was deleted: %s", v)
	}
}

// checkPruning judges the deletion of a received snapshot by retention.
func (s *sim) checkPruning(v volume) {
	head, _ := last(s.disks.replica(v.replicaID()))
	if head.family != v.family && head.family != 0 && !s.overwritten[v.family] {
		s.fail("the history of an earlier share was pruned: %s", v)
	}
	terms, _ := v.on.grantOf(grantID{v.pool, v.sender()})
	if age := time.Since(s.seenAt[v.UUID]); age < terms.minKeep() {
		s.fail("a snapshot was pruned before its minimum age, after %s: %s", age, v)
	}
}

// checkUnpinned fails if btrmesh deleted a pinned snapshot.
func (s *sim) checkUnpinned(deleted volume) {
	if s.pinned[deleted.UUID] != "" && !s.hasPinExpired(deleted) {
		s.fail("a pinned snapshot was deleted: %s", deleted)
	}
}

// checkAnnounced judges snapshots that the owner deleted by name. announced tells whether the command warned.
func (s *sim) checkAnnounced(deleted volumes, announced bool) {
	for _, v := range deleted {
		s.checkUnpinned(v)
		s.condemn(v)
	}
	s.observe()
	for _, v := range deleted {
		if v.good() && v.family != 0 && !s.survives(v.family) && !announced {
			s.fail("the last copy was deleted without notice: %s", v)
		}
	}
}

// copiesOf returns the shares and intact snapshots of a family.
func (s *sim) copiesOf(family int) volumes {
	return filter(s.disks, func(v volume) bool { return v.family == family && (v.isShare() || s.intact(v)) })
}

func (s *sim) survives(family int) bool { return len(s.copiesOf(family)) > 0 }

// checkBases checks that a replica keeps a snapshot in common with its sender.
func (s *sim) checkBases(before volumes) {
	for _, head := range before.heads() {
		isExpendable := s.inTransit(head) || s.released[head.Origin()] || s.hasRottenOriginal(before, head)
		if isExpendable || !s.isBase(before, head) {
			continue
		}
		stillCommon := func(v volume) bool { return s.isBase(s.disks, v) }
		if !slices.ContainsFunc(s.disks.replica(head.replicaID()), stillCommon) {
			s.fail("the last common snapshot was deleted: %s", head)
		}
	}
}

// isBase reports whether a received snapshot is trustworthy and a task of its sender holds the original.
func (s *sim) isBase(disks volumes, received volume) bool {
	isOriginal := func(v volume) bool {
		return len(v.Tasks) > 0 && v.Origin() == received.Origin() && v.on.Name() == received.sender()
	}
	return received.ReadOnly && !s.suspect[received.UUID] && slices.ContainsFunc(disks, isOriginal)
}
