package ownersim

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// replay plays the lines of the script.
func (s *sim) replay() {
	for _, l := range s.Script.lines {
		s.playLine(l)
	}
	s.endEpisode()
}

func (s *sim) playLine(l line) {
	if _, inEpisode := l.action.(operation); !inEpisode {
		s.endEpisode()
	}
	s.beginLine(l.number)
	l.action.perform(s)
}

// namesPerLine is more than any line needs.
const namesPerLine = 100

// beginLine makes the following choices and names depend only on the seed and the number of a line. The set-up is line 0.
func (s *sim) beginLine(number uint64) {
	s.line = number
	s.random = rand.New(rand.NewPCG(s.Script.Seed, number))
	s.newNames = 0
}

// uniqueName returns prefix followed by a number that no other name has.
func (s *sim) uniqueName(prefix string) string {
	s.newNames++
	return fmt.Sprint(prefix, s.line*namesPerLine+s.newNames)
}

func (s *sim) newName() string { return s.uniqueName("share ") }

// episodeStart selects the subject of the following operations.
type episodeStart struct{ appliance, share string }

func (e episodeStart) String() string { return fmt.Sprintf(episodeFormat, e.appliance, e.share) }

func (e episodeStart) perform(s *sim) {
	s.at = s.node(e.appliance)
	s.name = e.share
}

// endEpisode checks the order of the mesh, unless no step was taken since the last call.
func (s *sim) endEpisode() {
	if !s.available() || slices.ContainsFunc(s.members(), func(n *node) bool { return n.wrongClock }) {
		s.disturb("an unfinished episode")
	}
	if s.steps > s.checkedSteps {
		s.checkedSteps = s.steps
		s.expectOrder()
	}
}

// tidying brings the mesh back into order.
type tidying struct{}

func (tidying) String() string { return "tidy up" }

func (tidying) perform(s *sim) {
	if !s.inOrder() {
		s.tidy()
	}
}

func (op operation) String() string { return op.name }

// perform applies the operation, if it is possible, and checks the result.
func (op operation) perform(s *sim) {
	s.refusal = nil
	s.observe()
	if s.at.down || (op.kind.needsOrder() && !s.inOrder()) || !op.apply(s) {
		return
	}
	if op.kind.endsOrder() {
		s.disturb(op.name)
	}
	s.Tally.add(op.name)
	s.pause()
	if r := s.refusal; r != nil && !s.inOrder() && s.oneIn(2) {
		s.pasteRefusal(*r)
		s.settle()
	}
}
