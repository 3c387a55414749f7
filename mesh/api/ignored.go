package api

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/manifest"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/ignored"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
	"btrmesh/state/task"
)

// maxIgnoreCounting limits the time that one request spends on its preview of ignored files.
const maxIgnoreCounting = 10 * time.Second

// ignorePreview is the effect of one list of patterns. The zero value means that there is nothing to show.
type ignorePreview struct {
	files   *control.IgnoredFiles
	caveats []phrase.Text
	bytes   map[btrfs.UUID]int64 // left out of each subvolume
}

func setsIgnored(p task.Patch) bool {
	return p.Ignore != nil || p.EditIgnore != nil || p.IgnoreCaches != nil
}

// previewIgnored counts the files that tasks with the same patterns leave out.
func (a *API) previewIgnored(ctx context.Context, tasks ...state.Task) ignorePreview {
	if len(tasks) == 0 || !tasks[0].IgnoresFiles() {
		return ignorePreview{}
	}
	ctx, cancel := context.WithTimeout(ctx, maxIgnoreCounting)
	defer cancel()
	p := ignorePreview{files: new(control.IgnoredFiles), bytes: map[btrfs.UUID]int64{}}
	var all []countedSubvolume
	endsCopies := false
	for _, t := range tasks {
		if _, isCounted := p.bytes[t.ShareUUID]; isCounted { // it goes to several vaults
			continue
		}
		counted, err := a.countIgnored(ctx, t)
		if err != nil {
			a.Log.Info("ignored files not fully counted", "share", t.Share, "err", err)
			p.files.Incomplete = true
		} else if counted.Files > 0 && counted.KeptFiles == 0 {
			p.caveats = append(p.caveats, phrase.Sprintf("the patterns leave out every file of %s", t.Share))
		}
		p.bytes[t.ShareUUID] = counted.Bytes
		all = append(all, countedSubvolume{counted, t.PoolName})
		mayIgnoreFiles := counted.Files > 0 || err != nil
		endsCopies = endsCopies || (mayIgnoreFiles && a.hasCopyWithOtherRules(t, counted.Filter))
	}
	if endsCopies {
		p.caveats = append(p.caveats,
			"the vault's older copies of newly ignored files expire with their snapshots; pin a snapshot in the vault to keep them")
	}
	patterns := tasks[0].Filter().Patterns.List()
	for i, pattern := range patterns {
		p.files.Rules = append(p.files.Rules, ruleOf(pattern, i, all))
	}
	p.caveats = append(p.caveats, phrase.Each(rootCaveats(patterns, all))...)
	if !p.files.Incomplete {
		p.caveats = append(p.caveats, phrase.Each(idleCaveats(p.files.Rules, all))...)
	}
	if tasks[0].IgnoreCaches {
		p.files.Rules = append(p.files.Rules, ruleOf("", ignore.None, all))
	}
	return p
}

// hasCopyWithOtherRules reports whether t or its policy has made a copy of the share with another filter, or with none.
func (a *API) hasCopyWithOtherRules(t state.Task, filter ignore.Filter) bool {
	inv := a.svc.Inventory.Current()
	return slices.ContainsFunc(inv.CopiesOf(t.ShareUUID), func(c inventory.Copy) bool {
		writer, found := inv.Writer(c.Route())
		isOwn := writer.Name == t.Name || (t.Policy != "" && writer.Policy == t.Policy)
		return found && isOwn && c.Ignored != filter
	})
}

func (a *API) countIgnored(ctx context.Context, t state.Task) (ignored.Counted, error) {
	pool, leave, err := a.Engine.Pools.Look(ctx, a.Engine.Pools.Of(t.Pool, t.PoolName))
	if err != nil {
		return ignored.Counted{}, err
	}
	defer leave()
	return ignored.Count(ctx, a.Store, pool, t)
}

// withIgnored adds the preview for t to its change.
func (a *API) withIgnored(ctx context.Context, change control.TaskChange, t state.Task) control.TaskChange {
	p := a.previewIgnored(ctx, t)
	change.Ignored = p.files
	change.Caveats = append(change.Caveats, p.caveats...)
	if change.Plan != nil {
		change.Plan.Facts = append(change.Plan.Facts, say.IgnoredFiles(p.files, quantity.IEC.Size)...)
	}
	return change
}

// previewIgnoredBy returns the preview for a policy that gets patterns or new tasks. It takes the ignored bytes off the
// estimates in c.
func (a *API) previewIgnoredBy(ctx context.Context, c *policy.Change, set task.Patch) ignorePreview {
	if !setsIgnored(set) && len(c.Demands) == 0 {
		return ignorePreview{}
	}
	p := a.previewIgnored(ctx, tasksOfGoals(*c)...)
	for _, d := range c.Demands {
		for i, share := range d.Shares {
			d.Sizes[i] = max(d.Sizes[i]-p.bytes[share], 0)
		}
	}
	for i, placed := range c.Placed {
		c.Placed[i].Share.Size = max(placed.Share.Size-p.bytes[placed.Share.UUID], 0)
	}
	return p
}

// appliedIgnoreCaveats returns the warnings about the patterns that one table of a manifest changes.
func (a *API) appliedIgnoreCaveats(ctx context.Context, c manifest.Change, dry bool) (caveats []phrase.Text) {
	affected, err := a.tasksWithNewPatterns(ctx, c, dry)
	if err != nil { // in a dry run, a policy may depend on an earlier table
		return []phrase.Text{phrase.Sprintf("the files that policy %s ignores were not counted: %s", c.Policy.Name, problem.AsError(err).Msg)}
	}
	for len(affected) > 0 { // exceptions have their own patterns
		filter := affected[0].Filter()
		hasFilter := func(t state.Task) bool { return t.Filter() == filter }
		caveats = append(caveats, a.previewIgnored(ctx, seq.Filter(affected, hasFilter)...).caveats...)
		affected = slices.DeleteFunc(affected, hasFilter)
	}
	return caveats
}

func (a *API) tasksWithNewPatterns(ctx context.Context, c manifest.Change, dry bool) (affected []state.Task, _ error) {
	switch {
	case c.Task != nil && c.Task.Added:
		return []state.Task{c.Task.New}, nil
	case c.Task != nil && c.Task.Edit != nil && c.Task.Edit.Old.Ignore != c.Task.Edit.Task.Ignore:
		return []state.Task{c.Task.Edit.Task}, nil
	case c.Policy == nil:
		return nil, nil
	case c.Policy.Added && c.Policy.Settings.IgnoresFiles():
		preview := a.svc.Policies.Edit
		if dry {
			preview = a.svc.Policies.Add
		}
		would, err := preview(ctx, c.Policy.Request, true)
		return tasksOfGoals(would), err
	}
	for _, e := range c.Policy.Edits {
		if t := e.Task; t.Ignore != e.After.Ignore {
			t.Settings = e.After
			affected = append(affected, t)
		}
	}
	return affected, nil
}

// tasksOfGoals returns a task with the settings of a policy for each of its subvolumes.
func tasksOfGoals(c policy.Change) (tasks []state.Task) {
	for _, g := range c.Goals {
		s := g.Share
		tasks = append(tasks, state.Task{
			Settings: c.Settings, Policy: g.Policy, Share: s.Name, ShareUUID: s.UUID, Pool: s.Pool, PoolName: s.PoolName,
		})
	}
	return tasks
}
