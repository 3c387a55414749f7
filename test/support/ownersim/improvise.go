package ownersim

import (
	"slices"
	"strings"
)

// improvise chooses a history while playing it, because each choice depends on the state of the mesh.
func (s *sim) improvise() {
	if s.Edits {
		s.improviseEdits()
		return
	}
	if s.Previews {
		s.improvisePreviews()
		return
	}
	if s.Script.Seed%4 == 3 { // every fourth history has related shares from the start
		s.play([]operation{cloneShare}, s.running())
	}
	for s.steps < s.Steps {
		s.playNext()
		if !s.inOrder() && s.oneIn(2) {
			s.playNew(tidying{})
		}
	}
	if !s.inOrder() {
		s.playNew(tidying{})
	}
}

// playNext plays one episode. Every fifth history gets a vault whenever it is in order without one. Half of those
// vaults ignore files.
func (s *sim) playNext() {
	owner, hasVault := s.vaultOwner()
	switch {
	case s.Script.Seed%5 == 2 && !hasVault && s.inOrder():
		episode, _ := pick(s, vaultStarts)
		s.play(episode, s.running())
		if owner, hasVault = s.vaultOwner(); hasVault {
			if s.Script.Seed%10 == 7 {
				s.play(ignoreEpisode, []*node{owner})
			}
			episode, _ = pick(s, vaultRoutines)
			s.play(episode, []*node{owner})
		}
	case s.outsider != nil && s.inOrder() && s.oneIn(3):
		episode, _ := pick(s, outsiderRoutines)
		on := s.running()
		if hasVault {
			on = []*node{owner}
		}
		s.play(episode, on)
	case hasVault && !owner.down && s.oneIn(2):
		s.play(s.chooseEpisode(vaultRoutines, vaultMishaps), []*node{owner})
	default:
		s.play(s.chooseEpisode(slices.Concat(routines, inPlaceRoutines), slices.Concat(mishaps, inPlaceMishaps)), s.running())
	}
}

// chooseEpisode favours the procedures of the manual while they are possible.
func (s *sim) chooseEpisode(routines, mishaps [][]operation) []operation {
	choices := mishaps
	if s.inOrder() && s.oneIn(2) {
		choices = routines
	}
	episode, _ := pick(s, choices)
	return episode
}

// play applies the operations of an episode to one share on one of the appliances.
func (s *sim) play(episode []operation, on []*node) {
	s.playNew(s.chooseShare(on))
	for _, op := range episode {
		s.playNew(op)
	}
	s.endEpisode()
}

// playNew appends an action to the script and plays it. The action does not use up the random numbers of the caller.
func (s *sim) playNew(a action) {
	l := line{uint64(len(s.Script.lines) + 1), a}
	s.Script.lines = append(s.Script.lines, l)
	random := s.random
	s.playLine(l)
	s.random = random
}

// chooseShare selects the subject of an episode. It favours outermost shares with a task.
func (s *sim) chooseShare(on []*node) episodeStart {
	choices := []episodeStart{{on[0].Name(), firstShare}}
	for _, n := range on {
		for _, share := range s.disks.shares(n) {
			choices = append(choices, episodeStart{n.Name(), share.Path})
		}
		for _, t := range filter(s.listTasks(n), sendsShare) {
			weight := 6
			if strings.Contains(t.Share, "/") {
				weight = 1
			}
			choices = append(choices, slices.Repeat([]episodeStart{{n.Name(), t.Share}}, weight)...)
		}
	}
	chosen, _ := pick(s, choices)
	return chosen
}
