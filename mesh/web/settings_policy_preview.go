package web

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/sharecount"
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

// describePolicyChange describes a policy that is new, or that further shares join: its effects, and what it then keeps.
func (s *Server) describePolicyChange(change control.PolicyChange) []control.Fact {
	p, l := change.Policy, s.locale()
	if p.Name == "" { // the request failed
		return nil
	}
	effects := l.policyEffects(control.Policy{}, change)
	changes := l.changeFacts(change.History)
	if onlySettings := len(changes) > 0 && len(change.Placed)+len(change.Archived) == 0; onlySettings {
		return slices.Concat(changes, effects, vaultIntervalFacts(p.To, p.TaskSettings))
	}
	return slices.Concat([]control.Fact{l.protectsFact(p)}, effects, skippedFacts(p), l.retentionFacts(p.TaskSettings, false), changes,
		vaultIntervalFacts(p.To, p.TaskSettings))
}

// describePolicyEdit lists only what an edit changes.
func (l locale) describePolicyEdit(before control.Policy, change control.PolicyChange) (facts []control.Fact) {
	after := change.Policy
	if !slices.Equal(selectedNames(before), selectedNames(after)) {
		facts = append(facts, l.protectsFact(after))
	}
	facts = append(facts, l.changedRules(before, after, change.History == nil)...)
	facts = slices.Concat(facts, l.changeFacts(change.History), l.policyEffects(before, change),
		newFacts(skippedFacts(before), skippedFacts(after)),
		newFacts(vaultIntervalFacts(before.To, before.TaskSettings), vaultIntervalFacts(after.To, after.TaskSettings)))
	if len(facts) == 0 {
		return nothingChanges()
	}
	return facts
}

func nothingChanges() []control.Fact { return []control.Fact{{Text: "No changes."}} }

// newFacts returns the facts in after that before lacks.
func newFacts(before, after []control.Fact) []control.Fact {
	return seq.Filter(after, func(f control.Fact) bool { return !slices.Contains(before, f) })
}

// changedRules lists the changes to a policy itself. It includes the settings of its copies only if withSettings is set.
func (l locale) changedRules(before, after control.Policy, withSettings bool) []control.Fact {
	rules := func(p control.Policy) []control.Fact {
		shown := l.showPolicy(p)
		facts := []control.Fact{
			{Name: "shares", Text: phrase.Of(shown.Selection)}, {Name: "places", Text: phrase.Of(shown.Targets)}, replaceAfterFact(p),
		}
		if withSettings {
			facts = slices.Concat(facts, []control.Fact{{Name: "schedule", Text: phrase.Of(l.Every(p.TaskSettings))}},
				describeSettings(p.TaskSettings, false))
		}
		return facts
	}
	return newFacts(rules(before), rules(after))
}

func replaceAfterFact(p control.Policy) control.Fact {
	return control.Fact{Name: "Replace a place after", Text: phrase.Of(spellDuration(input.SecondsText(p.ReplaceAfterSeconds)))}
}

func selectedNames(p control.Policy) []string {
	return slices.Sorted(slices.Values(sharecount.Names(p.Selected, sharecount.OfSelected)))
}

func (l locale) protectsFact(p control.Policy) control.Fact {
	selected := selectedNames(p)
	return control.Fact{
		Name: "protects", Text: phrase.Sprintf("%s%s", l.Count(int64(len(selected)), "share"), say.Prefixed(": ", someNames(selected))),
	}
}

// policyEffects lists the copies that a change starts and stops, and the problems that the policy did not have before.
func (l locale) policyEffects(before control.Policy, change control.PolicyChange) []control.Fact {
	facts := slices.Concat(l.placementFacts(change.Placed), l.loadFacts(change), newFacts(shortageFacts(before), shortageFacts(change.Policy)))
	if len(change.Archived) > 0 {
		facts = append(facts, control.Fact{Name: "stops", Text: phrase.Sprintf("%s. The copies are kept.", someNames(change.Archived))})
	}
	return slices.Concat(facts, say.IgnoredFiles(change.Ignored, l.Amount),
		say.Warnings(change.Caveats))
}

func (l locale) loadFacts(change control.PolicyChange) []control.Fact {
	return say.Loads(change, say.LoadWords{Size: l.Amount, Span: l.Span, Place: l.Target})
}

func shortageFacts(p control.Policy) (facts []control.Fact) {
	for _, s := range shortagesOf(p) {
		facts = append(facts, control.Fact{Name: "too few copies", Text: phrase.Sprintf("%s: %s", s.Shares, s.Reason)})
	}
	return facts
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
		facts = append(facts, control.Fact{Name: "new copies", Text: phrase.Of(text)})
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
		facts = append(facts, control.Fact{Name: "left out", Text: phrase.Sprintf("%s: %s", someNames(shares[reason]), reason)})
	}
	for _, pattern := range p.Unmatched {
		facts = append(facts, control.Fact{Name: "note", Text: phrase.Sprintf("No share matches “%s” at present", pattern)})
	}
	return facts
}
