package say

import (
	"fmt"
	"slices"

	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
)

// maxListedCopies is the number of new copies above which only their total is shown.
const maxListedCopies = 12

// Protected describes a policy and the effects of creating or extending it.
func (s Style) Protected(p control.Protected) []control.Fact {
	selected, _ := s.Selected(p.Policy)
	facts := []control.Fact{
		{Name: "shares", Text: fmt.Sprintf("%s (%s now)", Selection(p.Policy), control.Count(selected, "share"))},
		{Name: "copies", Text: s.Targets(p.Policy) + ", " + Schedule(p.Policy.TaskSettings)},
		{Name: "keep", Text: Retention(p.Policy.TaskSettings, false)},
	}
	change := p.PolicyChange
	if len(change.Placed) > maxListedCopies {
		facts = append(facts, s.placementTotals(change.Placed)...)
		change.Placed = nil
	}
	facts = append(facts, s.PolicyChange(change)...)
	if len(p.OtherTasks) > 0 {
		facts = append(facts, control.Fact{Name: "warning", Text: "these tasks keep their own settings: " + firstNames(p.OtherTasks)})
	}
	for _, vault := range p.UnconfirmedVaults {
		text := shell.Command("the vault counts once you have entered its key: sudo btrmesh vault confirm %s", vault)
		facts = append(facts, control.Fact{Name: "warning", Text: text})
	}
	return facts
}

// placementTotals sums up the new copies in each place.
func (s Style) placementTotals(list []control.Placement) []control.Fact {
	var places []string
	shares := map[string][]string{}
	bytes := map[string]int64{}
	for _, p := range list {
		if !slices.Contains(places, p.Target) {
			places = append(places, p.Target)
		}
		shares[p.Target] = append(shares[p.Target], p.Share)
		bytes[p.Target] += p.EstimateBytes
	}
	var facts []control.Fact
	for _, place := range places {
		text := fmt.Sprintf("%s → %s, ~%s", s.CountShares(shares[place]), place, s.Units.Size(bytes[place]))
		facts = append(facts, control.Fact{Name: "copy", Text: text})
	}
	return facts
}
