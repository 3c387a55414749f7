package manifest

import (
	"cmp"
	"context"
	"slices"
	"strings"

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
	New     state.Task         // zero unless Added
	Nested  []string           // the paths of the parts that get a task
	Parts   *tasks.PartsChange // nil unless it includes other parts
	Edit    *tasks.Edited      // nil unless settings change
	Enabled *bool              // nil unless the task is switched on or off

	hasNested bool // the share of New has nested subvolumes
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

// resolvedTask is a [[task]] table with the objects that it names.
type resolvedTask struct {
	Task
	ends       tasks.Ends
	unresolved error       // an existing task may have lost its share or target
	old        *state.Task // with the same share and target, or nil
}

// planTasks resolves all tables first, because one may concern the task of a part that a later one describes.
func (p *planner) planTasks(ctx context.Context, tables []Task) error {
	p.hasTable = map[string]bool{}
	resolved := make([]resolvedTask, len(tables))
	for i, t := range tables {
		r := resolvedTask{Task: t}
		r.ends, r.unresolved = p.names.Ends(ctx, t.Share, t.To, t.Pool, t.LocalOnly)
		for _, old := range p.existing.candidates(t.Share, r.ends.Origin) {
			if p.describes(t, r.ends, old) {
				r.old = &old
				p.hasTable[old.Name] = true
				break
			}
		}
		resolved[i] = r
	}
	for _, r := range resolved {
		if err := p.add(r.Line, func() (step, error) { return p.planTask(ctx, r) }); err != nil {
			return err
		}
	}
	return p.findNewParts(ctx)
}

// findNewParts sets Nested in the planned changes of tasks.
func (p *planner) findNewParts(ctx context.Context) error {
	var planned []state.Task
	for _, s := range p.steps {
		planned = append(planned, s.change.Task.changed()...)
	}
	if !slices.ContainsFunc(p.steps, step.mayAddParts) { // finding them reads the pools
		return nil
	}
	parts, err := p.Policies.NewParts(ctx, planned...)
	if err != nil {
		return err
	}
	for _, s := range p.steps {
		changed := s.change.Task.changed()
		for _, t := range changed {
			for _, part := range parts[t.Name] {
				s.change.Task.Nested = append(s.change.Task.Nested, strings.TrimPrefix(part.Name, changed[0].Share+"/"))
			}
		}
	}
	return nil
}

// mayAddParts reports whether s makes a task include nested subvolumes.
func (s step) mayAddParts() bool {
	c := s.change.Task
	if c != nil && c.Added {
		return c.hasNested && c.New.Scope != task.Alone
	}
	return c != nil && c.Parts != nil && c.Parts.New.Scope != task.Alone
}

// changed returns the tasks that c adds or gives other parts, the outermost first. c may be nil.
func (c *TaskChange) changed() []state.Task {
	switch {
	case c != nil && c.Added:
		return []state.Task{c.New}
	case c != nil && c.Parts != nil:
		return append([]state.Task{c.Parts.New}, c.Parts.Followers...)
	}
	return nil
}

// changesParts reports whether s adds the tasks of parts, or leaves some out.
func (s step) changesParts() bool {
	c := s.change.Task
	return c != nil && (len(c.Nested) > 0 || c.New.Exclusions != "" || c.Parts != nil)
}

// planTask adds the task that a table describes, or edits the existing one.
func (p *planner) planTask(ctx context.Context, r resolvedTask) (step, error) {
	t := r.Task
	ends := r.ends
	if r.old != nil {
		return p.planTaskEdit(ctx, t, *r.old)
	}
	if r.unresolved != nil {
		return step{}, r.unresolved
	}
	ends.Offline = !t.LocalOnly && ends.Target.ID != p.Me && !p.reachable(ctx, ends.Target)
	ends.Batch = p.batch
	if t.Enabled != nil && !*t.Enabled {
		ends.Adjust = func(stored *state.Task) { lifecycle.Record(stored, lifecycle.Disable, p.Now()) }
	}
	req := tasks.Request{
		Name: t.Name, Pool: t.Pool, LocalOnly: t.LocalOnly, Settings: t.Set.Apply(task.Settings{}), NoVerify: t.Set.DisablesVerify(),
		Recursive: t.Parts.Recursive == nil || *t.Parts.Recursive, Exclude: t.Parts.Exclude,
	}
	would, err := p.Tasks.Add(ctx, req, ends, true)
	if err != nil {
		return step{}, err
	}
	added := would.Task
	if err := t.Parts.Check(added); err != nil {
		return step{}, err
	}
	change := TaskChange{Name: added.Name, Added: true, New: added, hasNested: len(ends.Share.Nested) > 0}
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
	claims := []claim{{kind: "task", name: old.Name}}
	if would.Parts != nil {
		for _, name := range would.Parts.Archived {
			if p.hasTable[name] {
				claims = append(claims, claim{kind: "task", name: name})
			}
		}
	}
	return step{
		claims: claims, edits: edits,
		unchanged: would.Edit == nil && would.Enabled == nil && would.Parts == nil, change: Change{Task: &would},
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
	if change.Parts, err = p.Tasks.SelectParts(old.Name, t.Parts, p.hasTable, dry); err != nil {
		return TaskChange{}, err
	}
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
