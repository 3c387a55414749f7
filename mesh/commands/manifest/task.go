package manifest

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// TaskChange is the effect of a [[task]] table.
type TaskChange struct {
	Name    string
	Added   bool
	New     state.Task    // zero unless Added
	Nested  []string      // the subvolumes that New includes
	Edit    *tasks.Edited // nil unless settings change
	Enabled *bool         // nil unless the task is switched on or off
}

// existingTasks finds stored tasks by their share.
type existingTasks struct {
	byName map[string][]state.Task // SHARE and POOL:SHARE
	byUUID map[btrfs.UUID][]state.Task
}

func indexTasks(all []state.Task) existingTasks {
	e := existingTasks{byName: map[string][]state.Task{}, byUUID: map[btrfs.UUID][]state.Task{}}
	for _, t := range all {
		for _, name := range []string{t.Share, t.PoolName + ":" + t.Share} {
			e.byName[name] = append(e.byName[name], t)
		}
		e.byUUID[t.ShareUUID] = append(e.byUUID[t.ShareUUID], t)
	}
	return e
}

// candidates returns the tasks that match either the name or the UUID of a share, by name.
func (e existingTasks) candidates(share string, origin btrfs.UUID) []state.Task {
	found := slices.Concat(e.byName[share], e.byUUID[origin])
	slices.SortFunc(found, func(a, b state.Task) int { return cmp.Compare(a.Name, b.Name) })
	return found
}

// planTask adds the task that a table describes, or edits the one with the same share and target.
func (p *planner) planTask(ctx context.Context, t Task) (step, error) {
	ends, unresolved := p.names.Ends(ctx, t.Share, t.To, t.Pool, t.LocalOnly) // an existing task may have lost its share or target
	for _, old := range p.existing.candidates(t.Share, ends.Origin) {
		if p.describes(t, ends, old) {
			return p.planTaskEdit(ctx, t, old)
		}
	}
	if unresolved != nil {
		return step{}, unresolved
	}
	ends.Offline = !t.LocalOnly && ends.Target.ID != p.Me && !p.reachable(ctx, ends.Target)
	ends.Batch = p.batch
	if t.Enabled != nil && !*t.Enabled {
		ends.Adjust = func(stored *state.Task) { lifecycle.Record(stored, lifecycle.Disable, p.Now()) }
	}
	req := tasks.Request{
		Name: t.Name, Pool: t.Pool, LocalOnly: t.LocalOnly, Settings: t.Set.Apply(task.Settings{}), NoVerify: t.Set.DisablesVerify(),
		Recursive: t.Recursive == nil || *t.Recursive,
	}
	would, err := p.Tasks.Add(ctx, req, ends, true)
	if err != nil {
		return step{}, err
	}
	added := would.Task
	change := TaskChange{Name: added.Name, Added: true, New: added}
	if added.Scope == task.WithParts {
		change.Nested = ends.Share.Nested
	}
	return step{
		claims: []claim{
			{kind: "task", name: added.Name},
			{kind: "copy", name: added.TargetPool, subvolume: added.ShareUUID, appliance: added.Target},
		},
		change: Change{Task: &change},
		execute: func() error {
			ends.Batch = p.batch
			_, err := p.Tasks.Add(ctx, req, ends, false)
			return err
		},
	}, nil
}

// describes reports whether a table is about an existing task. ends is zero if the table's names no longer resolve.
func (p *planner) describes(t Task, ends tasks.Ends, old state.Task) bool {
	sameName := t.Name == "" || t.Name == old.Name
	sameShare := old.Share == t.Share || old.PoolName+":"+old.Share == t.Share || (!ends.Origin.IsZero() && old.ShareUUID == ends.Origin)
	sameAppliance := old.LocalOnly || old.Target == ends.Target.ID || p.Peers.NameOf(old.Target) == t.To
	samePool := t.Pool == "" || t.Pool == old.TargetPool
	return sameName && sameShare && old.LocalOnly == t.LocalOnly && sameAppliance && samePool
}

func (p *planner) reachable(ctx context.Context, peer state.Peer) bool {
	if !p.Peers.Get(peer.ID).Online && !p.Peers.Connected(peer.ID) {
		return false
	}
	if _, wasAsked := p.answers[peer.ID]; !wasAsked {
		_, err := p.Contact.Ping(ctx, peer)
		p.answers[peer.ID] = err == nil
	}
	return p.answers[peer.ID]
}

func (p *planner) planTaskEdit(ctx context.Context, t Task, old state.Task) (step, error) {
	would, err := p.editTask(ctx, t, old, true)
	if err != nil {
		return step{}, err
	}
	var edits []snapshots.Edit
	if would.Edit != nil {
		if edits, err = p.Tasks.PlanEdit(old, t.Set); err != nil {
			return step{}, err
		}
	}
	return step{
		claims: []claim{{kind: "task", name: old.Name}}, edits: edits,
		unchanged: would.Edit == nil && would.Enabled == nil, change: Change{Task: &would},
		execute: func() error {
			_, err := p.editTask(ctx, t, old, false)
			return err
		},
	}, nil
}

func (p *planner) editTask(ctx context.Context, t Task, old state.Task, dry bool) (TaskChange, error) {
	change := TaskChange{Name: old.Name}
	if t.Set != (task.Patch{}) {
		edited, err := p.Tasks.StoreEdit(old, t.Set, dry)
		if err != nil {
			return TaskChange{}, err
		}
		if !edited.Unchanged {
			change.Edit = &edited
		}
	}
	var err error
	switch {
	case t.Enabled == nil || *t.Enabled == old.Enabled:
		return change, nil
	case *t.Enabled:
		_, err = p.Tasks.Enable(ctx, old.Name, dry)
	default:
		_, err = p.Tasks.Disable(ctx, old.Name, dry)
	}
	if err != nil {
		return TaskChange{}, err
	}
	change.Enabled = t.Enabled
	return change, nil
}
