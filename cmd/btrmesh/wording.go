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

// answeredBy notes the appliance that has answered, whose vaults then go by their names.
func (s *session) answeredBy(h control.Head) {
	if !s.json && h.Appliance != "" {
		s.Self = h.Appliance
		s.names.Self = h.Appliance
	}
}

// named returns the daemon's sentences with the owner's names for vaults.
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

// places returns the owner's names for the addresses of places.
func (s *session) places(addresses ...string) []string { return glossary.Addresses(s.Self, addresses) }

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
	if e, isExplained := errors.AsType[*problem.Error](err); isExplained {
		e.Msg = s.named(e.Msg)
		e.Facts = each(e.Facts, s.named)
	}
	return err
}

// namedFacts gives vaults their names in the labels of a plan's facts.
func (s *session) namedFacts(facts []control.Fact) []control.Fact {
	facts = slices.Clone(facts)
	for i, f := range facts {
		facts[i].Name = glossary.Address(s.Self, f.Name)
	}
	return facts
}
