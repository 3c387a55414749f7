package roster

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/usage"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// Remove permanently removes a member, which may be this appliance, from the mesh.
func (svc *Service) Remove(p state.Peer, req control.RemoveAppliance) (change control.MemberChange, err error) {
	now := svc.Members.Snapshot()
	if !now.Has(p.ID) {
		return change, control.Errorf(control.CodePeerRemoved, "%s is not a member of a mesh.", p.Name)
	}
	gone, stay := []certs.ID{p.ID}, now.AdmittedBy(p.ID)
	change = control.MemberChange{Appliance: p.Name, ID: p.ID.String(), Self: p.ID == svc.Me, Decided: svc.HeldAgainst(p.Name)}
	for _, name := range req.Also {
		i := slices.IndexFunc(stay, func(m certs.Member) bool { return m.Name == name || m.ID.String() == name })
		if i < 0 {
			return change, fail.NotAdmitted(name, p.Name, NamesOf(now.AdmittedBy(p.ID)))
		}
		if stay[i].ID == svc.Me {
			return change, control.Usage("%s cannot remove itself together with another appliance.", svc.Name())
		}
		gone, change.Also = append(gone, stay[i].ID), append(change.Also, stay[i].Name)
		stay = slices.Delete(stay, i, i+1)
	}
	slices.Sort(change.Also)
	change.Stay = NamesOf(stay)
	change.Plan = req.Would("remove %s from the mesh", p.Name)
	if req.DryRun {
		change.Plan.Removal, err = svc.removalPreview(gone, change)
		return change, err
	}
	change.StoppedRuns = int64(len(seq.Filter(svc.Runs.All(), func(r *runs.Run) bool {
		return slices.Contains(gone, r.Record().Peer)
	})))
	event.ApplianceRemoved(p.Name, p.ID.Short(), req.Lost, change.Also).Publish(svc.Log)
	return change, svc.Members.Remove(req.Lost, gone...)
}

// HeldAgainst returns the issuers of the removals of the named appliance that await the operator's
// decision.
func (svc *Service) HeldAgainst(name string) []string {
	var list []string
	for _, h := range svc.View.HeldRemovals() {
		if slices.Contains(h.Subjects, name) {
			list = append(list, h.By)
		}
	}
	return list
}

func (svc *Service) removalPreview(gone []certs.ID, change control.MemberChange) (*control.RemovalPreview, error) {
	p := &control.RemovalPreview{
		Appliance: change.Appliance, ID: change.ID, Self: change.Self, Admitted: change.Stay, Also: change.Also,
		Held: change.Decided,
	}
	now := svc.Members.Snapshot()
	for id, m := range now.Members {
		if !slices.Contains(gone, id) {
			p.Members = append(p.Members, m.Name)
		}
	}
	slices.Sort(p.Members)
	u, err := state.Read(svc.Store, usage.Read)
	for _, t := range u.Tasks {
		if slices.Contains(gone, t.Target) {
			p.Tasks = append(p.Tasks, t.Name)
		}
	}
	for _, r := range u.Replicas {
		if slices.Contains(gone, r.Source) {
			p.Replicas = append(p.Replicas, r.Share+"@"+now.Name(r.Source))
		}
	}
	return p, err
}

// Keep overrides the removal of a peer. For this appliance, it resolves a duplicated key.
func (svc *Service) Keep(p state.Peer, req control.Dry) (control.MemberChange, error) {
	change := control.MemberChange{Appliance: p.Name, ID: p.ID.String(), Self: p.ID == svc.Me, Decided: svc.HeldAgainst(p.Name)}
	if change.Self {
		_, change.Duplicate = svc.Members.Duplicate()
		change.Unchanged = !change.Duplicate
		change.Plan = req.Would("confirm this machine as the real %s", p.Name)
		if req.DryRun || change.Unchanged {
			return change, nil
		}
		return change, svc.Members.SettleDuplicate()
	}
	change.Unchanged = svc.Members.Snapshot().Keeps(p.ID)
	change.Plan = req.Would("keep %s as a member on this appliance", p.Name)
	if req.DryRun {
		return change, nil
	}
	event.ApplianceKept(p.Name, p.ID.Short()).Publish(svc.Log)
	return change, svc.Members.Keep(p.ID)
}
