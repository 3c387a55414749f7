package say

import (
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
)

// maxGivenUp limits the names in one fact of GivingUp.
const maxGivenUp = 5

// GivingUp describes the effects of giving up a place, for previews and results alike. g may be nil.
func GivingUp(g *control.GivenUp) (facts []control.Fact) {
	if g == nil {
		return nil
	}
	add := func(name, format string, list []phrase.Text) {
		if len(list) == 0 {
			return
		}
		names := phrase.Join(list[:min(len(list), maxGivenUp)], ", ")
		if more := len(list) - maxGivenUp; more > 0 {
			names += phrase.Sprintf(" and %d more", more)
		}
		facts = append(facts, control.Fact{Name: name, Text: phrase.Sprintf(format, names)})
	}
	add("archived", "%s; no snapshot is deleted", phrase.Each(g.Archived))
	add("policies", "%s: only the other places remain", phrase.Each(g.EditedPolicies))
	add("policies", "%s: removed, because no other place remains", phrase.Each(g.RemovedPolicies))
	add("access", "ends for %s", phrase.Each(g.Denied))
	var placed []phrase.Text
	for _, p := range g.Placed {
		placed = append(placed, phrase.Sprintf("%s → %s", p.Share, phrase.PlaceAt(p.Target)))
	}
	add("instead", "%s", placed)
	add("others", "copies from %s go there too; remove the place there as well", phrase.Each(g.OtherSources))
	add("at risk", "no other task copies %s", phrase.Each(g.Uncopied))
	return facts
}
