package say

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/text/glossary"
	"btrmesh/mesh/control"
)

// shares returns the names of the subvolumes that count as shares. For an owner, the nested ones do not.
func (s Style) shares(subvolumes []string) []string {
	if s.Owner == "" {
		return subvolumes
	}
	return glossary.Shares(subvolumes)
}

// CountShares formats the number of shares that some subvolumes make up, such as "2 shares".
func (s Style) CountShares(subvolumes []string) string {
	return control.Count(int64(len(s.shares(subvolumes))), "share")
}

// Selected counts the shares of a policy, and those that have all their copies.
func (s Style) Selected(p control.Policy) (all, complete int64) {
	shares := slices.Collect(slices.Chunk(p.Selected, 1))
	if s.Owner != "" {
		shares = glossary.ByShare(p.Selected, func(share control.PolicyShare) (string, string) { return share.Pool, share.Share })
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
	return cmp.Or(strings.Join(glossary.Addresses(s.Owner, p.To), ", "), control.Count(p.Copies, "other appliance"))
}

// Holders is like the function Holders, with the label that an owner knows from "appliance trust".
func (s Style) Holders(p control.Policy, accepted []string) []control.Fact {
	facts := Holders(p, accepted)
	if s.Owner != "" && len(facts) > 0 {
		facts[0].Name = "trusted"
	}
	return facts
}
