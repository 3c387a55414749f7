package main

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
)

// answeredBy notes the appliance that has answered, whose vaults then go by their names.
func (s *session) answeredBy(h control.Head) {
	if !s.json && h.Appliance != "" {
		s.Self = h.Appliance
	}
}

// places returns the owner's names for the addresses of places.
func (s *session) places(addresses ...string) []string { return glossary.Addresses(s.Self, addresses) }

// place is like places, for one address.
func (s *session) place(address string) string { return glossary.Address(s.Self, address) }

// placeCell returns a cell for the addresses of places.
func (s *session) placeCell(addresses ...string) cell {
	c := textCell(strings.Join(addresses, ", "))
	c.text = cmp.Or(strings.Join(s.places(addresses...), ", "), c.text)
	return c
}

// namedFacts gives vaults their names in the labels of a plan's facts.
func (s *session) namedFacts(facts []control.Fact) []control.Fact {
	facts = slices.Clone(facts)
	for i, f := range facts {
		facts[i].Name = glossary.Address(s.Self, f.Name)
	}
	return facts
}
