package api

import (
	"context"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/roster"
)

// RemoveAppliance permanently removes a member, which may be this appliance, from the mesh.
func (a *API) RemoveAppliance(_ context.Context, req control.RemoveAppliance) (control.MemberChange, error) {
	p, err := a.resolvePeer(req.Appliance)
	if err != nil {
		return control.MemberChange{}, err
	}
	return a.svc.Roster.Remove(p, req)
}

// HeldAgainst returns the issuers of the removals of the named appliance that await the operator's
// decision.
func (a *API) HeldAgainst(name string) []string {
	return a.svc.Roster.HeldAgainst(name)
}

// NamesOf returns the sorted names of the members in list.
func NamesOf(list []certs.Member) []string { return roster.NamesOf(list) }

// KeepAppliance keeps a peer as a member locally, even if other members remove it. If req names
// this appliance, it marks this machine as the rightful owner of a duplicated key.
func (a *API) KeepAppliance(_ context.Context, req control.KeepAppliance) (control.MemberChange, error) {
	p, err := a.resolvePeer(req.Appliance)
	if err != nil {
		gone, id, isRemoved := a.resolveRemoved(req.Appliance)
		if !isRemoved {
			return control.MemberChange{}, err
		}
		p.Name, p.ID = gone.Name, id
	}
	return a.svc.Roster.Keep(p, req.Dry)
}
