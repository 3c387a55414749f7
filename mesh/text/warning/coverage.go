package warning

import (
	"slices"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/coverage"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// uncoveredFiles warns wherever clients see files that are not those of a share. A dismissed warning is a notice.
func (svc *Service) uncoveredFiles(me state.Appliance, inv *inventory.Inventory) (list []control.Condition) {
	own, _ := inv.Member(svc.Me)
	for _, f := range own.Findings {
		list = append(list, dismissible(me, apiview.Finding(f)))
	}
	return list
}

// isFindingOf reports whether c is a warning from uncoveredFiles about p.
func isFindingOf(c control.Condition, inv *inventory.Inventory, p health.Protection) bool {
	source, _ := inv.Member(p.Share.Appliance)
	return c.Level != control.Note && slices.ContainsFunc(source.Findings, func(f coverage.Finding) bool {
		return f.Share.UUID == p.Share.Subvolume && SameCondition(c, apiview.Finding(f))
	})
}
