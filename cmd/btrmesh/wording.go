package main

import (
	"errors"
	"slices"

	"btrmesh/internal/wording"
	"btrmesh/mesh/control"
)

// answeredBy notes the appliance that has answered. A terminal then gets the words of its owner.
func (s *session) answeredBy(h control.Head) {
	if s.out.terminal && !s.json && h.Appliance != "" {
		s.Owner = h.Appliance
	}
}

// named returns text with the owner's names for places, if the output is a terminal.
func (s *session) named(text string) string { return wording.Places(s.Owner, text) }

// placeCell returns a cell for a text that has the addresses of places.
func (s *session) placeCell(text string) cell {
	c := textCell(text)
	c.text = s.named(c.text)
	return c
}

// namedError applies named to the sentences of an error.
func (s *session) namedError(err error) error {
	if e, isExplained := errors.AsType[*control.Error](err); isExplained && s.Owner != "" && s.err.terminal {
		e.Msg = s.named(e.Msg)
		e.Facts = each(e.Facts, s.named)
	}
	return err
}

// namedFacts gives the facts of the daemon's plans the labels that say.Style uses for an owner.
func (s *session) namedFacts(facts []control.Fact) []control.Fact {
	facts = slices.Clone(facts)
	for i, f := range facts {
		if s.Owner != "" && f.Name == "holders" {
			facts[i].Name = "trusted"
		}
	}
	return facts
}
