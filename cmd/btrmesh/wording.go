package main

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
)

// answeredBy notes the appliance that has answered. A terminal then gets the words of its owner.
func (s *session) answeredBy(h control.Head) {
	if s.out.terminal && !s.json && h.Appliance != "" {
		s.Owner = h.Appliance
		s.names.Self = h.Appliance
	}
}

// named returns the daemon's sentences with the owner's names for vaults, if the output is a terminal.
func (s *session) named(text string) string { return s.names.ForTerminal(text) }

// learnNames lets named recognise the appliances and shares of a status.
func (s *session) learnNames(st control.Status) {
	s.names.Appliances = map[string]glossary.Appliance{}
	for _, a := range st.Appliances {
		s.names.Appliances[a.Name] = glossary.Appliance{}
	}
	shares := each(st.Protection, func(p control.Protection) string { return p.Share })
	s.names.Shares = func() []string { return shares }
}

// places returns the owner's names for the addresses of places, if the output is a terminal.
func (s *session) places(addresses ...string) []string { return glossary.Addresses(s.Owner, addresses) }

// placeCell returns a cell for the addresses of places.
func (s *session) placeCell(addresses ...string) cell {
	c := textCell(strings.Join(addresses, ", "))
	c.text = cmp.Or(strings.Join(s.places(addresses...), ", "), c.text)
	return c
}

// namedCell returns a cell for a text that mentions places.
func (s *session) namedCell(text string) cell {
	c := textCell(text)
	c.text = s.named(c.text)
	return c
}

// namedError applies named to the sentences of an error.
func (s *session) namedError(err error) error {
	if e, isExplained := errors.AsType[*problem.Error](err); isExplained && s.Owner != "" && s.err.terminal {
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
		facts[i].Name = glossary.Address(s.Owner, facts[i].Name)
	}
	return facts
}
