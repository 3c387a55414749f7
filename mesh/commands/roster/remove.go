package roster

import (
	"context"
	"slices"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// lastReportTimeout is how long a member that is being removed has for its last report. Its disks may have to spin up.
const lastReportTimeout = 20 * time.Second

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
func (svc *Service) Remove(ctx context.Context, p state.Peer, also []string, lost, dry bool) (Removal, error) {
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
	reasons := map[certs.ID]certs.Reason{}
	for _, id := range gone {
		reasons[id] = svc.reasonToRemove(ctx, id, lost)
	}
	if err := context.Cause(ctx); err != nil { // a question that was cut short proves nothing
		return Removal{}, err
	}
	removal.StoppedRuns = len(seq.Filter(svc.Runs.All(), func(r *runs.Run) bool { return slices.Contains(gone, r.Record().Peer) }))
	event.ApplianceRemoved(p.Name, p.ID.Short(), lost, NamesOf(removal.Also)).Publish(svc.Log)
	if err := svc.Members.Remove(reasons); err != nil {
		return Removal{}, err
	}
	return removal, nil
}

// reasonToRemove returns the reason that tells all members whether the shares of an appliance need a recovery.
func (svc *Service) reasonToRemove(ctx context.Context, id certs.ID, lost bool) certs.Reason {
	switch {
	case lost && id != svc.Me:
		return certs.Lost
	case !svc.hasItsShares(ctx, id):
		return certs.Removed
	case id == svc.Me:
		return certs.Left
	}
	return certs.Retired
}

// hasItsShares reports whether an appliance confirms now that none of its shares exists only as a copy.
func (svc *Service) hasItsShares(ctx context.Context, id certs.ID) bool {
	if id != svc.Me && svc.Peers.Get(id).IsKnownOffline() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, lastReportTimeout)
	defer cancel()
	report, err := svc.Inventory.Ask(ctx, id)
	if err != nil {
		svc.Log.Info("no last report of the removed appliance", "peer", id.Short(), "err", err)
		return false
	}
	lacksShare := func(t inventory.Task) bool {
		return t.Kind == lifecycle.Replicate && t.Phase != task.Archived && (t.IsGone() || t.Drift == inventory.Unreadable)
	}
	awaitsRecovery := func(c inventory.Copy) bool { return c.ID.Source == id && c.AwaitsRecovery() }
	return !slices.ContainsFunc(report.Tasks, lacksShare) && !slices.ContainsFunc(svc.Inventory.Current().Copies(), awaitsRecovery)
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
