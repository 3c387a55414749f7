package web

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// previewOf describes a plan, which may be nil. Empty warnings are left out.
func (l locale) previewOf(plan *control.RestorePlan, warnings ...string) *form.RestorePreview {
	p := &form.RestorePreview{Cautions: seq.Filter(warnings, func(w string) bool { return w != "" })}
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
			p.Cautions = append(p.Cautions, text+" That is not enough.")
		case space.NeedBytes > 0:
			p.Steps = append(p.Steps, text)
		}
	}
	for _, gap := range plan.Gaps {
		place := gap.Appliance + say.Prefixed(":", gap.Pool)
		unsearched := place + " was not searched"
		namesIt := func(w string) bool {
			return strings.Contains(w, unsearched) || strings.Contains(w, place+" was searched, but")
		}
		if !slices.ContainsFunc(warnings, namesIt) {
			p.Cautions = append(p.Cautions, unsearched+": "+gap.Reason)
		}
	}
	return p
}
