package web

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"btrmesh/internal/text/sharecount"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

// maxNamed limits the names in one line of a preview.
const maxNamed = 6

// someNames joins the first names and counts the rest.
func someNames(names []string) string {
	if len(names) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed-1], ", "), len(names)-maxNamed+1)
	}
	return strings.Join(names, ", ")
}

// describePolicyChange lists the effects of a change, and what the policy then keeps.
func (s *Server) describePolicyChange(change control.PolicyChange) []control.Fact {
	p, l := change.Policy, s.locale()
	if p.Name == "" { // the request failed
		return nil
	}
	lacking := map[string][]string{}
	for _, share := range p.Selected {
		if share.Shortage != "" {
			lacking[share.Shortage] = append(lacking[share.Shortage], share.Share)
		}
	}
	selected := slices.Sorted(slices.Values(sharecount.Names(p.Selected, sharecount.OfSelected)))
	protects := l.Count(int64(len(selected)), "share")
	if len(selected) > 0 {
		protects += ": " + someNames(selected)
	}
	facts := append([]control.Fact{{Name: "protects", Text: protects}}, l.placementFacts(change.Placed)...)
	facts = append(facts, say.Loads(change, say.LoadWords{Size: l.Amount, Span: l.Span, Place: l.Target})...)
	for _, reason := range slices.Sorted(maps.Keys(lacking)) {
		facts = append(facts, control.Fact{Name: "too few copies", Text: someNames(lacking[reason]) + ": " + reason})
	}
	if len(change.Accepted) > 0 {
		text := "The administrator of " + strings.Join(change.Accepted, ", ") + " can read the copies there"
		facts = append(facts, control.Fact{Name: "trust", Text: text})
	}
	if len(change.Archived) > 0 {
		facts = append(facts, control.Fact{Name: "stops", Text: someNames(change.Archived) + ". The copies are kept."})
	}
	facts = append(facts, say.IgnoredFiles(change.Ignored, s.locale().Amount)...)
	facts = append(facts, say.Warnings(slices.Concat(p.Warnings, change.Caveats))...)
	changes := l.changeFacts(change.History, change.Prunes)
	if onlySettings := len(changes) > 0 && len(change.Placed)+len(change.Archived) == 0; onlySettings {
		return slices.Concat(changes, facts[1:], vaultIntervalFacts(p.To, p.TaskSettings))
	}
	return slices.Concat(facts, skippedFacts(p), l.retentionFacts(p.TaskSettings, false), changes, vaultIntervalFacts(p.To, p.TaskSettings))
}

// placementFacts lists the new copies by place.
func (l locale) placementFacts(placed []control.Placement) (facts []control.Fact) {
	shares := map[string][]control.Placement{}
	bytes := map[string]int64{}
	for _, p := range placed {
		shares[p.Target] = append(shares[p.Target], p)
		bytes[p.Target] += p.EstimateBytes
	}
	for _, place := range slices.Sorted(maps.Keys(shares)) {
		names := sharecount.Names(shares[place], sharecount.OfPlacement)
		text := fmt.Sprintf("%s to %s, about %s", someNames(names), l.Target(place), l.Amount(bytes[place]))
		facts = append(facts, control.Fact{Name: "new copies", Text: text})
	}
	return facts
}

// skippedFacts lists the shares that a policy leaves out by reason, and its patterns that match nothing.
func skippedFacts(p control.Policy) (facts []control.Fact) {
	shares := map[string][]string{}
	for _, s := range p.Skipped {
		shares[s.Reason] = append(shares[s.Reason], s.Share)
	}
	for _, reason := range slices.Sorted(maps.Keys(shares)) {
		facts = append(facts, control.Fact{Name: "left out", Text: someNames(shares[reason]) + ": " + reason})
	}
	for _, pattern := range p.Unmatched {
		facts = append(facts, control.Fact{Name: "note", Text: fmt.Sprintf("No share matches “%s” at present", pattern)})
	}
	return facts
}
