package api

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// ReplaceAppliance authorises the successor of a lost appliance, on all of the owner's appliances once it is known.
func (a *API) ReplaceAppliance(ctx context.Context, req control.ReplaceAppliance) (control.Replacement, error) {
	if req.Successor == "" {
		return a.replaceLocally(ctx, req, state.Peer{})
	}
	successor, err := a.resolvePeer(req.Successor)
	if err != nil {
		return control.Replacement{}, err
	}
	done, localErr := a.replaceLocally(ctx, req, successor)
	if localErr != nil && !isAbsent(localErr) {
		return control.Replacement{}, localErr
	}
	theirs := control.ReplaceAppliance{Appliance: cmp.Or(done.ApplianceID, req.Appliance), Successor: successor.ID.String(), Dry: req.Dry}
	parts, err := a.replaceOnOthers(ctx, theirs)
	if err != nil {
		return control.Replacement{}, err
	}
	if localErr != nil {
		found := firstResult(parts)
		if found == nil {
			return control.Replacement{}, localErr
		}
		done = control.Replacement{Appliance: found.Appliance, ApplianceID: found.ApplianceID, Successor: successor.Name, Shares: []string{}}
	}
	done.Others = parts
	done.Plan = withPlansOf(done.Plan, req.Dry, parts, func(r control.Replacement) *control.Plan { return r.Plan })
	return done, nil
}

func (a *API) replaceOnOthers(ctx context.Context, req control.ReplaceAppliance) ([]control.Part[control.Replacement], error) {
	others, err := a.ownersOthers(ctx)
	if err != nil {
		return nil, err
	}
	others = slices.DeleteFunc(others, func(p state.Peer) bool { return p.ID.String() == req.Appliance || p.ID.String() == req.Successor })
	return onEach(others, func(p state.Peer) control.Part[control.Replacement] {
		return callOther(ctx, p, control.RouteApplianceReplace, req)
	}), nil
}

// succeedEverywhere puts this appliance in the place of its lost predecessor, if it has joined with the invite for a successor.
// Only the inviter has named that predecessor, so a member is never replaced.
func (a *API) succeedEverywhere(ctx context.Context, passphrase string) ([]control.Part[control.Replacement], error) {
	me, err := state.Read(a.Store, (*state.Tx).Appliance)
	if err != nil || me.Predecessor.IsZero() || a.Members.Has(me.Predecessor) {
		return nil, err
	}
	key, err := a.Owner.Unlock(passphrase)
	if err != nil {
		return nil, err
	}
	defer key.Close()
	return a.replaceOnOthers(owner.WithKey(ctx, key), control.ReplaceAppliance{Appliance: me.Predecessor.String(), Successor: a.Me.String()})
}
