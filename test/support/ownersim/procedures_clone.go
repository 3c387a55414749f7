package ownersim

import "slices"

// cloneShare makes one or two writable snapshots of the episode's share or of a local snapshot of it, and
// replicates them as shares of their own. Their first copies can build on a related share. The episode continues
// with the last clone.
func (s *sim) cloneShare() bool {
	share, ok := s.outermost()
	if !ok || s.rotten[share.family] {
		return false
	}
	var names []string
	for range 1 + s.random.IntN(2) {
		names = append(names, s.clone(share))
	}
	if s.oneIn(2) {
		s.update()
	}
	if s.at.policy == nil {
		for _, name := range names {
			for _, home := range s.homesInPools(share) {
				s.must(s.run(s.at, addTaskCommand(name, home.place)...))
			}
		}
	}
	for _, name := range names {
		s.awaitTask(name)
		s.name = name
		s.runTasks()
	}
	s.saveWork()
	s.tallyRelatedCopies()
	return true
}

// clone returns the name of a new clone, which may have been written to.
func (s *sim) clone(share volume) string {
	s.observe()
	from, _ := pick(s, filter(s.disks, func(v volume) bool {
		return v.UUID == share.UUID || (v.place == share.place && v.Replica == "" && v.good() && s.shareOf(v) == share.UUID)
	}))
	name := s.newName()
	s.note(s.at, "clone %s as %q", from, name)
	s.must(share.disk().CloneSubvolume(from.Path, name))
	clone := s.register(name)
	if s.oneIn(2) {
		s.writeFile(clone, labelFile)
	}
	s.observe()
	return name
}

// tallyRelatedCopies counts the replicas of the episode's share that descend from another replica.
func (s *sim) tallyRelatedCopies() {
	share, _ := s.share()
	for _, head := range s.headsOf(share.UUID) {
		buildsOnRelative := slices.ContainsFunc(s.disks.replica(head.replicaID()), func(v volume) bool {
			parent, exists := s.disks.find(v.ParentUUID)
			return exists && parent.Replica != v.Replica
		})
		if buildsOnRelative {
			s.Tally.add("checked: first copy on a relative")
		}
	}
}
