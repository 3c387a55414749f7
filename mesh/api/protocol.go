package api

import (
	"context"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/view"
)

// checkReach is the doctor's check that each appliance answers. A protocol mismatch is an
// answer, and checkVersions reports it.
func (a *API) checkReach(ctx context.Context, others []control.Appliance) []control.Condition {
	return probeEach(others, func(p control.Appliance) *control.Condition {
		failures := a.pingPeers(ctx, []control.Appliance{p})
		if len(failures) == 0 || a.svc.View.WithProtocol(p).State == control.Incompatible {
			return nil
		}
		return &failures[0]
	})
}

// checkVersions is the doctor's check for appliances that need an upgrade.
func (a *API) checkVersions(ctx context.Context, others []control.Appliance) (list []control.Condition) {
	for _, p := range others {
		p = a.svc.View.WithProtocol(p) // checkReach may just have found a mismatch
		if view.IsCompatible(p) {
			list = append(list, versionConditions(a, ctx, []control.Appliance{p})...)
			continue
		}
		failure := view.IncompatibleCondition(p)
		failure.Level = control.Critical
		list = append(list, failure)
	}
	return list
}
