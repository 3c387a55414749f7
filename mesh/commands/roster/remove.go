package roster

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// Removal is the result of Remove.
type Removal struct {
	Also        []certs.Member // removed with the appliance
	Stay        []certs.Member // admitted by it, and not removed
	StoppedRuns int

	// Only a dry run sets these.
	Members  []certs.Member  // that remain
	Tasks    []state.Task    // that send to a removed appliance
	Replicas []state.Replica // that come from one
}

// Remove permanently removes a member, which may be this appliance, from the mesh. also has the names or
// IDs of members that it admitted and that are removed with it.
func (svc *Service) Remove(p state.Peer, also []string, lost, dry bool) (Removal, error) {
	now := svc.Members.Snapshot()
	if !now.Has(p.ID) {
		return Removal{}, problem.Errorf(problem.CodePeerRemoved, "%s is not a member of a mesh.", p.Name)
	}
	gone := []certs.ID{p.ID}
	removal := Removal{Stay: now.AdmittedBy(p.ID)}
	for _, name := range also {
		i := slices.IndexFunc(removal.Stay, func(m certs.Member) bool { return m.Name == name || m.ID.String() == name })
		if i < 0 {
			return Removal{}, fail.NotAdmitted(name, p.Name, NamesOf(now.AdmittedBy(p.ID)))
		}
		if removal.Stay[i].ID == svc.Me {
			return Removal{}, problem.Usage("%s cannot remove itself together with another appliance.", svc.Name())
		}
		gone = append(gone, removal.Stay[i].ID)
		removal.Also = append(removal.Also, removal.Stay[i])
		removal.Stay = slices.Delete(removal.Stay, i, i+1)
	}
	if dry {
		return svc.withEffects(removal, gone)
	}
	removal.StoppedRuns = len(seq.Filter(svc.Runs.All(), func(r *runs.Run) bool { return slices.Contains(gone, r.Record().Peer) }))
	event.ApplianceRemoved(p.Name, p.ID.Short(), lost, NamesOf(removal.Also)).Publish(svc.Log)
	if err := svc.Members.Remove(lost, gone...); err != nil {
		return Removal{}, err
	}
	return removal, nil
}

// withEffects adds what the removal of some appliances affects.
func (svc *Service) withEffects(removal Removal, gone []certs.ID) (Removal, error) {
	u, err := state.Read(svc.Store, inventory.ReadUsage)
	if err != nil {
		return Removal{}, err
	}
	for id, m := range svc.Members.Snapshot().Members {
		if !slices.Contains(gone, id) {
			removal.Members = append(removal.Members, m)
		}
	}
	removal.Tasks = seq.Filter(u.Tasks, func(t state.Task) bool { return slices.Contains(gone, t.Target) })
	removal.Replicas = seq.Filter(u.Replicas, func(r state.Replica) bool { return slices.Contains(gone, r.Source) })
	return removal, nil
}

// Keep overrides the removal of a peer. For this appliance, it resolves a duplicated key. It reports
// whether that is a change.
func (svc *Service) Keep(p state.Peer, dry bool) (changed bool, err error) {
	if p.ID == svc.Me {
		_, duplicated := svc.Members.Duplicate()
		if dry || !duplicated {
			return duplicated, nil
		}
		return true, svc.Members.SettleDuplicate()
	}
	changed = !svc.Members.Snapshot().Keeps(p.ID)
	if dry {
		return changed, nil
	}
	event.ApplianceKept(p.Name, p.ID.Short()).Publish(svc.Log)
	return changed, svc.Members.Keep(p.ID)
}
