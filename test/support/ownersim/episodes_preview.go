package ownersim

import (
	"btrmesh/mesh/core/control"
)

// This file has the episodes in which the owner changes or deletes history after reading a preview or a hint.

var (
	addDisk       = operation{"protect to the USB disk", mishap, (*sim).addDisk}
	buildHistory  = operation{"build up a history", mishap, (*sim).buildHistory}
	makeException = operation{"give one copy its own history", mishap, (*sim).makeException}
	hidePlace     = operation{"take a place away", mishap, (*sim).hidePlace}
	outgrow       = operation{"outgrow a place", mishap, (*sim).outgrow}
	followRemedy  = operation{"follow a hint that costs history", mishap, (*sim).followRemedy}

	previewThinning = operation{"preview thinning", mishap, (*sim).previewThinning}
	previewForget   = operation{"preview share forget", mishap, (*sim).previewForget}

	previews = []operation{
		{"preview policy edit", mishap, (*sim).previewPolicyEdit},
		{"preview task edit", mishap, (*sim).previewTaskEdit},
		{"preview protect --to", mishap, (*sim).previewProtect},
		{"preview apply", mishap, (*sim).previewApply},
		{"preview snapshot delete", mishap, (*sim).previewSnapshotDelete},
		{"preview replica delete", mishap, (*sim).previewReplicaDelete},
	}
)

func previewOperations() []operation {
	own := []operation{addDisk, buildHistory, makeException, hidePlace, outgrow, followRemedy, previewThinning, previewForget}
	return append(own, previews...)
}

// improvisePreviews plays three episodes on the first share, and at times forgets it in the end.
func (s *sim) improvisePreviews() {
	s.playNew(episodeStart{s.nodes[0].Name(), firstShare})
	if !s.oneIn(3) {
		s.playNew(addDisk)
	}
	for range 3 {
		s.playNew(buildHistory)
		if s.oneIn(2) {
			s.playNew(makeException)
		}
		for _, op := range s.choosePreviewEpisode() {
			s.playNew(op)
		}
	}
	if s.oneIn(6) {
		s.playNew(hidePlace)
	}
	if !s.available() || s.oneIn(6) {
		s.playNew(previewForget)
	}
}

func (s *sim) choosePreviewEpisode() []operation {
	command, _ := pick(s, previews)
	episode, _ := pick(s, [][]operation{
		{command}, {command}, {hidePlace, command}, {hidePlace, command}, {outgrow, followRemedy}, {outgrow, previewThinning},
	})
	return episode
}

// historyRules are the retentions that the owner chooses from.
var historyRules = []string{"last=1", "last=2", "last=4", "last=30", "yearly=10", "1y", "5y"}

func (s *sim) pickRules() string {
	rules, _ := pick(s, historyRules)
	return rules
}

func (s *sim) addDisk() bool {
	req := control.Protect{To: []string{s.at.Name() + ":" + USB}}
	req.Set.AwaySeconds = new(int64(14 * 24 * 3600))
	s.note(s.at, "protect --to %s", req.To)
	s.must(errorOf(call(s.t.Context(), s.at, control.RouteProtect, "", req)))
	return true
}

// buildHistory gives each place some snapshots, each with an album of its own.
func (s *sim) buildHistory() bool {
	s.bringBack()
	if len(s.episodeTasks()) == 0 {
		return false
	}
	for range 2 + s.random.IntN(3) {
		s.writeEverywhere(albumFile)
		s.must(s.run(s.at, "sync"))
	}
	return true
}

// writeEverywhere rewrites a file of the episode's share, and the label of each of its parts.
func (s *sim) writeEverywhere(file string) {
	s.sleep(reportReuse) // the next snapshot gets another name
	s.observe()
	share, _ := s.share()
	s.writeFile(share, file)
	for _, part := range s.disks.parts(share) {
		s.writeFile(part, labelFile)
	}
	s.note(s.at, "write %v to the %s of %q", s.contents[share.UUID], file, share.Path)
	s.observe()
}

// makeException gives one task of the episode's share rules that keep at least its present snapshots.
func (s *sim) makeException() bool {
	t, ok := s.pickTask()
	if !ok {
		return false
	}
	rules, _ := pick(s, []string{"last=40", "5y"})
	s.must(s.run(s.at, "task", "edit", t.Name, "--keep-target", rules))
	delete(s.at.tasks, t.Name) // checkPreview follows its settings from now on
	s.noteOwnRules(t)
	return true
}

// hidePlace unplugs the disk, or switches off the appliance, that has a copy of the episode's share.
func (s *sim) hidePlace() bool {
	t, ok := s.pickTask()
	switch {
	case !ok:
		return false
	case t.Target == s.at.Name():
		s.plugUSB(s.at, false)
		s.awaitPool(s.at, control.PoolAbsent)
	default:
		s.kill(s.node(t.Target))
	}
	return true
}

// bringBack makes every place available again.
func (s *sim) bringBack() {
	for _, n := range filter(s.members(), func(n *node) bool { return n.down }) {
		s.start(n)
		s.eventually(func() error {
			return errorOf(call(s.t.Context(), s.at, control.RoutePing, n.Name(), control.ApplianceRequest{}))
		})
	}
	if s.plugUSB(s.at, true) {
		s.awaitPool(s.at, control.PoolOpen)
	}
	s.settle()
}
