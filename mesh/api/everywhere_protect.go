package api

import (
	"context"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// ProtectEverywhere calls Protect on this appliance and then on each of the owner's other ones, as protect --on all does.
// One that fails does not stop the rest.
func (a *API) ProtectEverywhere(ctx context.Context, req control.Protect) ([]control.Part[control.Protected], error) {
	others, err := a.ownersOthers(ctx)
	if err != nil {
		return nil, err
	}
	local, err := a.Protect(ctx, req)
	parts := []control.Part[control.Protected]{partOf(state.Peer{ID: a.Me, Name: a.Name()}, local, err)}
	for _, p := range others {
		parts = append(parts, callOther(ctx, p, control.RouteProtect, req))
	}
	return parts, nil
}
