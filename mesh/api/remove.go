package api

import (
	"context"
	"slices"

	"btrmesh/mesh/commands/roster"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// RemoveAppliance permanently removes a member, which may be this appliance, from the mesh.
func (a *API) RemoveAppliance(ctx context.Context, req control.RemoveAppliance) (control.MemberChange, error) {
	if req.Forget {
		return a.forgetAppliance(ctx, req)
	}
	p, err := a.resolvePeer(req.Appliance)
	if err != nil {
		return control.MemberChange{}, err
	}
	return a.removeAppliance(p, req)
}

func (a *API) removeAppliance(p state.Peer, req control.RemoveAppliance) (control.MemberChange, error) {
	decided := a.HeldAgainst(p.Name)
	removal, err := a.svc.Roster.Remove(p, req.Also, req.Lost, req.DryRun)
	if err != nil {
		return control.MemberChange{}, err
	}
	change := control.MemberChange{
		Appliance: p.Name, ID: p.ID.String(), Self: p.ID == a.Me, Decided: decided, Also: roster.NamesOf(removal.Also),
		Stay: roster.NamesOf(removal.Stay), StoppedRuns: int64(removal.StoppedRuns), Plan: req.Would("remove %s from the mesh", p.Name),
	}
	if req.DryRun {
		change.Plan.Removal = a.previewRemoval(change, removal)
	}
	return change, nil
}

func (a *API) previewRemoval(change control.MemberChange, removal roster.Removal) *control.RemovalPreview {
	preview := &control.RemovalPreview{
		Appliance: change.Appliance, ID: change.ID, Self: change.Self, Admitted: change.Stay, Also: change.Also,
		Held: change.Decided, Members: roster.NamesOf(removal.Members),
	}
	for _, t := range removal.Tasks {
		preview.Tasks = append(preview.Tasks, t.Name)
	}
	for _, r := range removal.Replicas {
		preview.Replicas = append(preview.Replicas, r.Share+"@"+a.Peers.NameOf(r.Source))
	}
	return preview
}

// HeldAgainst returns the issuers of the removals of the named appliance that await the operator's
// decision.
func (a *API) HeldAgainst(name string) []string {
	var issuers []string
	for _, h := range a.svc.View.HeldRemovals() {
		if slices.Contains(h.Subjects, name) {
			issuers = append(issuers, h.By)
		}
	}
	return issuers
}

// KeepAppliance keeps a peer as a member locally, even if other members remove it. If req names
// this appliance, it marks this machine as the rightful owner of a duplicated key.
func (a *API) KeepAppliance(_ context.Context, req control.KeepAppliance) (control.MemberChange, error) {
	p, err := a.resolvePeer(req.Appliance)
	if err != nil {
		gone, id, isRemoved := a.resolveRemoved(req.Appliance)
		if !isRemoved {
			return control.MemberChange{}, err
		}
		p = state.Peer{ID: id, Name: gone.Name}
	}
	change := control.MemberChange{Appliance: p.Name, ID: p.ID.String(), Self: p.ID == a.Me, Decided: a.HeldAgainst(p.Name)}
	changed, err := a.svc.Roster.Keep(p, req.DryRun)
	if err != nil {
		return control.MemberChange{}, err
	}
	if !req.DryRun {
		if err := a.svc.Warnings.SetForgotten(p.ID, false); err != nil {
			return control.MemberChange{}, err
		}
	}
	change.Unchanged = !changed
	change.Plan = req.Would("keep %s as a member on this appliance", p.Name)
	if change.Self {
		change.Duplicate = changed
		change.Plan = req.Would("confirm this machine as the real %s", p.Name)
	}
	return change, nil
}
