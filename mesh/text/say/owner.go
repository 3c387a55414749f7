package say

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
	"btrmesh/mesh/text/sharecount"
)

// shareNames returns the names of the rows that count as shares. For an owner, the parts do not.
func shareNames[T any](s Style, rows []T, describe func(T) sharecount.Subvolume) (names []string) {
	if s.Owner != "" {
		return sharecount.Names(rows, describe)
	}
	for _, row := range rows {
		names = append(names, describe(row).Name)
	}
	return names
}

// Selected counts the shares of a policy, and those that have all their copies.
func (s Style) Selected(p control.Policy) (all, complete int64) {
	shares := slices.Collect(slices.Chunk(p.Selected, 1))
	if s.Owner != "" {
		shares = sharecount.Group(p.Selected, sharecount.OfSelected)
	}
	lacksCopy := func(part control.PolicyShare) bool { return part.Copies < p.WantedCopies() || part.Shortage != "" }
	for _, parts := range shares {
		if !slices.ContainsFunc(parts, lacksCopy) {
			complete++
		}
	}
	return int64(len(shares)), complete
}

// Targets is like the function Targets, but spells out "any 2" for an owner.
func (s Style) Targets(p control.Policy) string {
	if s.Owner == "" {
		return Targets(p)
	}
	return cmp.Or(strings.Join(glossary.Addresses(s.Owner, p.To), ", "), quantity.Count(p.Copies, "other appliance"))
}

// Holders is like the function Holders, with the label that an owner knows from "appliance trust".
func (s Style) Holders(p control.Policy) []control.Fact {
	facts := Holders(p)
	if s.Owner != "" && len(facts) > 0 {
		facts[0].Name = "trusted"
	}
	return facts
}
