package api

import (
	"context"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/roster"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// RemoveAppliance permanently removes a member, which may be this appliance, from the mesh, and removes it as a place. For a
// former member, it does only the latter.
func (a *API) RemoveAppliance(ctx context.Context, req control.RemoveAppliance) (control.MemberChange, error) {
	p, isFormer, err := a.resolveAnyMember(req.Appliance)
	if err != nil {
		return control.MemberChange{}, err
	}
	if p.ID == a.Me {
		return a.removeMember(ctx, p, req)
	}
	places, err := a.placesLeavingWith(ctx, p, isFormer, req)
	if err != nil {
		return control.MemberChange{}, err
	}
	change := control.MemberChange{Appliance: p.Name, ID: p.ID.String(), Plan: req.Would("stop waiting for %s", p.Name)}
	removal, err := a.removePlaces(ctx, places, func() (_ policy.GivenUp, err error) {
		if !isFormer { // this comes first, so that no policy chooses it again
			if change, err = a.removeMember(ctx, p, req); err != nil {
				return policy.GivenUp{}, err
			}
		}
		return a.svc.Policies.GiveUp(ctx, places, req.Forget, req.DryRun)
	})
	if err != nil {
		return control.MemberChange{}, err
	}
	if isFormer && removal.ended.IsZero() && !req.Forget {
		return control.MemberChange{Appliance: p.Name, ID: p.ID.String(), Unchanged: true}, nil
	}
	change.GivenUp = removal.shown
	change.History = removal.history
	a.addRemoval(change.Plan, removal)
	switch {
	case !req.Forget:
		return change, nil
	case !req.DryRun:
		return change, a.svc.Warnings.SetForgotten(p.ID, true)
	}
	change.Plan.Facts = append(change.Plan.Facts,
		control.Fact{Name: "its shares", Text: "their copies stay, but status no longer reports them as lost"})
	return change, nil
}

// resolveAnyMember is like resolvePeer, and also accepts the whole name or the ID of a former member.
func (a *API) resolveAnyMember(given string) (p state.Peer, isFormer bool, err error) {
	p, err = a.resolvePeer(given)
	gone, id, wasRemoved := a.resolveRemoved(given)
	isNameOfMember := slices.Contains(append(roster.NamesOf(a.Peers.Others()), a.Name()), given)
	if wasRemoved && !isNameOfMember && id != a.Me && !a.Members.Has(id) { // its name may be the start of a member's
		return state.Peer{ID: id, Name: gone.Name}, true, nil
	}
	return p, false, err
}

// placesLeavingWith returns an appliance and those that a request removes with it.
func (a *API) placesLeavingWith(
	ctx context.Context, p state.Peer, isFormer bool, req control.RemoveAppliance,
) ([]state.PolicyTarget, error) {
	places := []state.PolicyTarget{{Appliance: p.ID}}
	if !isFormer {
		removal, err := a.svc.Roster.Remove(ctx, p, req.Also, req.Lost, true)
		for _, m := range removal.Also {
			places = append(places, state.PolicyTarget{Appliance: m.ID})
		}
		return places, err
	}
	for _, name := range req.Also {
		also, isGone, err := a.resolveAnyMember(name)
		if err != nil {
			return nil, err
		}
		if !isGone {
			return nil, problem.Usage("%s was removed already, without %s.", p.Name, also.Name).
				Hint(hint.ApplianceRemove.For(also.Name))
		}
		places = append(places, state.PolicyTarget{Appliance: also.ID})
	}
	return places, nil
}

func (a *API) removeMember(ctx context.Context, p state.Peer, req control.RemoveAppliance) (control.MemberChange, error) {
	decided := a.HeldAgainst(p.Name)
	removal, err := a.svc.Roster.Remove(ctx, p, req.Also, req.Lost, req.DryRun)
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
