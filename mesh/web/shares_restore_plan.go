package web

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// previewOf describes a plan, which may be nil.
func (l locale) previewOf(plan *control.RestorePlan, warnings ...hint.Hint) *form.RestorePreview {
	p := &form.RestorePreview{Cautions: warnings}
	if plan == nil {
		return p
	}
	for _, part := range plan.Parts {
		row := form.RestoreRow{Share: part.Share, Action: say.Capital(say.PartAction(part))}
		row.IsDoubtful = part.Alarm || part.Damage || part.NewerWork || part.Action == control.PartMissing || part.Gap == control.GapPaused
		if appliance, pool, found := strings.Cut(part.From, ":"); found {
			row.From = l.Place(appliance, pool)
			row.AsOf = l.Exactly(part.TakenAt)
		}
		if part.SizeBytes > 0 {
			row.Size = l.Amount(part.SizeBytes)
		}
		p.Rows = append(p.Rows, row)
	}
	for _, space := range plan.Space {
		text := fmt.Sprintf("This needs %s in pool %s, which has %s free.", l.Amount(space.NeedBytes), space.Pool, l.Amount(space.FreeBytes))
		switch {
		case !space.Fits():
			p.Cautions = append(p.Cautions, hint.Say("%s That is not enough.", text))
		case space.NeedBytes > 0:
			p.Steps = append(p.Steps, text)
		}
	}
	for _, gap := range plan.Gaps {
		place := phrase.Place(gap.Appliance, gap.Pool)
		if !slices.ContainsFunc(warnings, func(w hint.Hint) bool { return w.Lead.Mentions(place) }) {
			p.Cautions = append(p.Cautions, hint.Say("%s was not searched: %s", place, gap.Reason))
		}
	}
	return p
}
