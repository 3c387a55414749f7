package api

import (
	"context"

	"btrmesh/mesh/core/control"
)

// Doctor runs the diagnostic checks and returns their results. If req names a peer, that peer also
// runs the checks from its side.
func (a *API) Doctor(ctx context.Context, req control.DoctorRequest) ([]control.Check, error) {
	found, err := a.examine(ctx, req)
	if err != nil || req.Appliance == "" {
		return found, err
	}
	p, err := a.resolvePeer(req.Appliance)
	if err != nil || p.ID == a.Me {
		return found, err
	}
	return append(found, a.svc.Doctor.RunOn(ctx, p, req)...), nil
}

// examine runs the checks on this appliance.
func (a *API) examine(ctx context.Context, req control.DoctorRequest) ([]control.Check, error) {
	a.svc.Doctor.AskVaults(ctx, req)
	st, err := a.Status(ctx, control.StatusRequest{Appliance: req.Appliance, NoFileNames: true})
	if err != nil {
		return nil, err
	}
	return a.svc.Doctor.Run(ctx, req, st)
}
