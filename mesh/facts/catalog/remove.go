package catalog

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Evidence reports whether a share, or an intact copy of it in another place, has just been seen.
type Evidence func(share btrfs.UUID) bool

// PlanReplicaRemoval plans to delete the selected snapshots of a replica for the operator.
func (p *Pool) PlanReplicaRemoval(ctx context.Context, replica receive.Replica, selected func(Entry) bool) (Plan, error) {
	h, err := p.readReplica(ctx, replica)
	if err != nil {
		return Plan{}, err
	}
	candidates := make([]candidate, len(h.entries))
	hasParent := false // for the next run
	for i, e := range slices.Backward(h.entries) {
		candidates[i] = candidate{share: e.Lineage, selected: selected(e), needed: e.IsUnmodified() && !hasParent}
		hasParent = hasParent || e.IsUnmodified()
	}
	removal := newPlan(Removal, h.entries, candidates, h.protections)
	removal.replica = &replica
	return removal, nil
}

// PlanReplicaDeletion plans to delete a whole replica, for DeleteReplica.
func (p *Pool) PlanReplicaDeletion(ctx context.Context, replica receive.Replica, elsewhere Evidence) (Plan, error) {
	h, err := p.readReplica(ctx, replica)
	if err != nil {
		return Plan{}, err
	}
	latest := map[btrfs.UUID]btrfs.UUID{} // a lineage lives on in the subvolume of its newest snapshot
	for _, e := range h.entries {
		latest[e.Lineage] = e.Share
	}
	candidates := make([]candidate, len(h.entries))
	for i, e := range h.entries {
		candidates[i] = candidate{share: e.Lineage, selected: true, redundant: elsewhere(latest[e.Lineage])}
	}
	deletion := newPlan(Removal, h.entries, candidates, h.protections)
	deletion.replica = &replica
	return deletion, nil
}

// PlanSourceRemoval plans to delete the selected snapshots of the tasks of one share for the operator.
func (p *Pool) PlanSourceRemoval(ctx context.Context, tasks []state.Task, selected func(Entry) bool) (Plan, error) {
	h, err := p.readTasks(ctx, tasks...)
	if err != nil {
		return Plan{}, err
	}
	var names []string
	needed := map[btrfs.UUID]bool{} // by origin
	for _, t := range tasks {
		names = append(names, t.Name)
		if !t.LocalOnly && t.Phase != task.Archived {
			needed[t.Base] = true
			needed[t.Begun] = true
		}
	}
	candidates := make([]candidate, len(h.entries))
	for i, e := range h.entries {
		candidates[i] = candidate{
			share: e.Source.ShareUUID, selected: selected(e), needed: needed[e.Origin], redundant: p.exists(e.Source.ShareUUID),
		}
	}
	removal := newPlan(Removal, h.entries, candidates, h.protections)
	removal.tasks = names
	return removal, nil
}

// PlanRelease plans to end all holds of a task. It keeps a snapshot that may be the last copy of its work.
func (p *Pool) PlanRelease(ctx context.Context, t state.Task, elsewhere Evidence) (Plan, error) {
	h, err := p.readTasks(ctx, t)
	if err != nil {
		return Plan{}, err
	}
	live, err := p.disk.Shares.Shares(ctx)
	if err != nil {
		return Plan{}, err
	}
	candidates := make([]candidate, len(h.entries))
	for i, e := range h.entries {
		share := e.Share
		if e.isCopy() || share == shares.Lineage(t) {
			share = t.ShareUUID
		}
		isLive := slices.ContainsFunc(live, func(s btrfs.Share) bool { return s.UUID == share || s.MadeFrom == e.Local })
		isCopied := elsewhere(share) && !hasUnsentWork(t, e, h.entries[:i])
		candidates[i] = candidate{share: share, selected: true, redundant: isLive || isCopied}
	}
	release := newPlan(Release, h.entries, candidates, h.protections)
	release.tasks = []string{t.Name}
	return release, nil
}

// hasUnsentWork reports whether e waits to be sent by t. A handover ends as soon as the target has the final state, so
// the snapshots that still wait behind that one have nothing new.
func hasUnsentWork(t state.Task, e Entry, earlier []Entry) bool {
	isBase := func(sent Entry) bool { return sent.Origin == t.Base && sent.Share == e.Share }
	followsFinalState := t.Phase == task.HandedOver && slices.ContainsFunc(earlier, isBase)
	return InBacklog(e.Source, t.Name) && !followsFinalState
}
