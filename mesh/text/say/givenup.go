package say

import (
	"fmt"
	"strings"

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
	add := func(name, format string, list []string) {
		if len(list) == 0 {
			return
		}
		names := strings.Join(list[:min(len(list), maxGivenUp)], ", ")
		if more := len(list) - maxGivenUp; more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		facts = append(facts, control.Fact{Name: name, Text: phrase.Sprintf(format, names)})
	}
	add("archived", "%s; no snapshot is deleted", g.Archived)
	add("policies", "%s: only the other places remain", g.EditedPolicies)
	add("policies", "%s: removed, because no other place remains", g.RemovedPolicies)
	add("access", "ends for %s", g.Denied)
	var placed []string
	for _, p := range g.Placed {
		placed = append(placed, p.Share+" → "+p.Target)
	}
	add("instead", "%s", placed)
	add("others", "copies from %s go there too; remove the place there as well", g.OtherSources)
	add("at risk", "no other task copies %s", g.Uncopied)
	return facts
}
