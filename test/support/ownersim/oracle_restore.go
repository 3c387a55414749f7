package ownersim

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
)

// restoration is a request for a share that btrmesh has to create.
type restoration struct {
	candidates   volumes // the snapshots that it may come from
	newest       bool    // no snapshot was named
	allowMissing bool
}

// checkShare checks that only the owner changes a share, and that a new one holds the requested data.
func (s *sim) checkShare(v volume) {
	s.names[v.Path] = true
	if s.followReversion(v) {
		return
	}
	if want, known := s.contents[v.UUID]; known {
		if v.content != want {
			s.fail("live data was overwritten: %s held %v", v, want)
		}
		return
	}
	request, requested := v.on.restores[v.Path]
	if !requested && s.hasNewOuterShare(v) {
		return // checked with that share
	}
	if !requested && v.on.recovering {
		copies := slices.Concat(v.on.recoverable, s.disks) // the first run of a recovered share may have pruned its origin
		request = restoration{candidates: filter(copies, func(v volume) bool { return v.Replica != "" }), newest: true}
	}
	delete(v.on.restores, v.Path)
	s.checkTree(v, request)
	for _, part := range s.disks.tree(v) {
		s.record(part.UUID, part.content)
	}
}

func (s *sim) hasNewOuterShare(v volume) bool {
	isNew := func(share volume) bool { return s.history[share.UUID] == nil }
	return filter(s.disks.shares(v.on), isNew).isNested(v)
}

// checkTree checks a restored share and its nested subvolumes as soon as the share is visible.
func (s *sim) checkTree(share volume, request restoration) {
	got := s.layoutOf(s.disks, share)
	var wanted []string
	for _, from := range request.candidates {
		for _, want := range s.moments[from.Origin()].layouts {
			if from.content == share.content && s.matches(got, want, request) {
				s.Tally.add(fmt.Sprintf("checked: restored share with %d parts", len(got)))
				return
			}
			wanted = append(wanted, fmt.Sprint(from.content, want))
		}
	}
	s.fail("a restore returned the wrong data: %s with %v, want one of %v", share, got, slices.Compact(wanted))
}

// matches reports whether the parts of a restored share are those that its snapshot had.
func (s *sim) matches(got, want layout, request restoration) bool {
	for name := range got {
		_, expected := want[name]
		inNewerPart := request.newest && strings.Contains(name, "/")
		if !expected && !inNewerPart {
			return false
		}
	}
	for name, original := range want {
		restored := got[name].content // zero for an empty subvolume or directory
		mayBeEmpty := request.allowMissing || original.private || s.waived[original.family]
		isNewer := request.newest && s.follows(restored, original.content)
		if restored != original.content && !isNewer && (restored != content{} || !mayBeEmpty) {
			return false
		}
	}
	return true
}

// candidates returns the snapshots from which a restore may come. history holds the snapshots of the
// requested task or replica. Without a name, no candidate is older than the newest one that is usable.
func (s *sim) candidates(history volumes, share btrfs.UUID, name string) volumes {
	if name != "" {
		return filter(history, func(v volume) bool { return v.snapshotName() == name })
	}
	if s.reverted[share] || s.wasRevertedUnseen(share) {
		return s.newestAfterReversion(history, share)
	}
	var newest int
	for _, v := range history {
		if s.shareOf(v) == share && s.trusted(v) && v.reachable() {
			newest = max(newest, v.version)
		}
	}
	if newest == 0 {
		return history
	}
	continuing := s.continuationsOf(share)
	return filter(s.disks, func(v volume) bool { return !v.isShare() && continuing[s.shareOf(v)] && v.version >= newest })
}

// wasRevertedUnseen reports whether a restarted daemon has finished a reversion that the owner has not repeated yet.
func (s *sim) wasRevertedUnseen(share btrfs.UUID) bool {
	live, exists := s.disks.find(share)
	return exists && !live.torn && live.on.reversion != nil && live.on.reversion.isChanged(live)
}

// continuationsOf returns a share and its relatives that were sent to one of its replicas.
func (s *sim) continuationsOf(share btrfs.UUID) map[btrfs.UUID]bool {
	families := map[replicaID]int{}
	for _, v := range s.disks {
		if v.Replica != "" && s.shareOf(v) == share {
			families[v.replicaID()] = v.family
		}
	}
	shares := map[btrfs.UUID]bool{share: true}
	for _, v := range s.disks {
		if family, found := families[v.replicaID()]; found && v.family == family {
			shares[s.shareOf(v)] = true
		}
	}
	return shares
}

// historyOfTask returns every snapshot that a restore through a task could use, in any place.
func (s *sim) historyOfTask(id taskID) volumes {
	share := s.lastHeld[id]
	replicas := map[replicaID]bool{}
	for _, v := range s.disks {
		if v.Replica != "" && s.shareOf(v) == share {
			replicas[v.replicaID()] = true
		}
	}
	return filter(s.disks, func(v volume) bool {
		isHeld := v.on == id.on && slices.Contains(v.Tasks, id.name)
		isRelative := s.shareOf(v) == share || v.family == s.contents[share].family
		return !v.isShare() && (isHeld || isRelative || replicas[v.replicaID()])
	})
}

// checkRestored checks that a restore that reported success has created a share, and returns that share.
func (s *sim) checkRestored(n *node, name string, before volumes) volume {
	s.observe()
	share, created := last(filter(s.disks.shares(n), func(v volume) bool {
		_, existed := before.find(v.UUID)
		return v.Path == name && !existed
	}))
	if !created {
		s.fail("a restore reported success without creating %q", name)
	}
	return share
}
