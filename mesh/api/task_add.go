package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// AddTask adds a task after checking that it can run.
func (a *API) AddTask(ctx context.Context, req control.AddTask) (control.TaskChange, error) {
	to, pool := a.splitTarget(req.To)
	req.Pool = cmp.Or(req.Pool, pool)
	ends, err := a.resolveEnds(ctx, req.Share, to, req.Pool, req.LocalOnly)
	if err != nil {
		return control.TaskChange{}, err
	}
	if pool != "" && pool != req.Pool {
		return control.TaskChange{}, problem.Usage("two target pools were given: %s and %s.", pool, req.Pool)
	}
	bound, err := a.bindIgnoredOf(ctx, &req.TaskSettings)
	if err != nil {
		return control.TaskChange{}, err
	}
	placed, err := a.placedByNaming(ctx, ends)
	if err != nil {
		return control.TaskChange{}, err
	}
	change, err := a.addTask(ctx, req, ends)
	if err == nil && !req.DryRun && bringsParts(req, ends) {
		change, err = a.withParts(ctx, change, ends.Share)
	}
	if err != nil {
		return control.TaskChange{}, err
	}
	change.Caveats = append(bound, change.Caveats...)
	return a.withPlaced(change, placed, ends.Target.Name), nil
}

// bringsParts reports whether a new task brings further ones at once.
func bringsParts(req control.AddTask, ends tasks.Ends) bool {
	return req.IsRecursive() && ends.From.IsZero() && len(ends.Share.Nested) > 0
}

// withParts adds the tasks for the nested subvolumes of a new task's share. Its warning then names only those that got none.
func (a *API) withParts(ctx context.Context, change control.TaskChange, share btrfs.Share) (control.TaskChange, error) {
	if err := a.svc.Policies.Reconcile(ctx); err != nil {
		return control.TaskChange{}, err
	}
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return control.TaskChange{}, err
	}
	i := slices.IndexFunc(all, func(t state.Task) bool { return t.Name == change.Task.Name })
	if i < 0 {
		return change, nil
	}
	parts, err := a.partTasks(ctx, all, all[i], share)
	if err != nil {
		return control.TaskChange{}, err
	}
	var covered []string
	for _, part := range parts {
		change.Nested = append(change.Nested, a.svc.View.Task(part))
		covered = append(covered, part.Share)
	}
	change.Warnings = narrowNestedWarning(change.Warnings, share, covered)
	return change, nil
}

// partTasks returns the enabled tasks that copy the nested subvolumes of a share to the place of outer. They have the present
// names of those subvolumes, which are stored only with the next run.
func (a *API) partTasks(ctx context.Context, all []state.Task, outer state.Task, share btrfs.Share) (parts []state.Task, _ error) {
	pool, leave, err := a.Engine.Pools.Look(ctx, a.Engine.Pools.Of(outer.Pool, outer.PoolName))
	if err != nil {
		return nil, err
	}
	defer leave()
	for _, rel := range share.Nested {
		part, err := pool.Share(ctx, share.Name+"/"+rel)
		if err != nil { // the warning then names it as uncopied
			a.Log.Warn("nested subvolume not read", "share", share.Name, "err", err)
			continue
		}
		isOfPart := func(t state.Task) bool { return t.Enabled && t.ShareUUID == part.UUID && t.Place() == outer.Place() }
		if n := slices.IndexFunc(all, isOfPart); n >= 0 {
			found := all[n]
			found.Share = part.Name
			parts = append(parts, found)
		}
	}
	return parts, nil
}

// narrowNestedWarning removes subvolumes from the warning about those nested in share. covered has their names as shares.
func narrowNestedWarning(warnings []phrase.Text, share btrfs.Share, covered []string) []phrase.Text {
	aboutAll := phrase.Of(btrfs.NestedWarning(share.Nested))
	warnings = slices.DeleteFunc(warnings, func(w phrase.Text) bool { return w == aboutAll })
	omitted := seq.Filter(share.Nested, func(rel string) bool { return !slices.Contains(covered, share.Name+"/"+rel) })
	if len(omitted) == 0 {
		return warnings
	}
	return append(warnings, phrase.Of(btrfs.NestedWarning(omitted)))
}

// resolveEnds finds the share and the target of a new task.
func (a *API) resolveEnds(ctx context.Context, share, to, pool string, localOnly bool) (tasks.Ends, error) {
	ends, err := a.findSendable(ctx, share)
	if err != nil {
		return tasks.Ends{}, err
	}
	ends.Settings = setting.Defaults(localOnly)
	if localOnly && (to != "" || pool != "" || !ends.From.IsZero()) {
		return tasks.Ends{}, problem.Usage("a local-only task takes a share and no target.")
	}
	if localOnly {
		return ends, nil
	}
	if ends.Target, err = a.resolvePeer(to); err != nil {
		return tasks.Ends{}, err
	}
	return ends, nil
}

// addTask adds a task between resolved ends. With mustPreview, it fails unless it can return the first run.
func (a *API) addTask(ctx context.Context, req control.AddTask, ends tasks.Ends) (control.TaskChange, error) {
	added, err := a.svc.Tasks.Add(ctx, tasks.Request{
		Name: req.Name, Pool: req.Pool, Settings: req.TaskSettings, NoVerify: req.NoVerify, LocalOnly: req.LocalOnly,
		Recursive: req.IsRecursive(),
	}, ends, req.DryRun)
	if err != nil {
		return control.TaskChange{}, err
	}
	caveats := unmetByTask(added.Task, req.TaskSettings)
	if added.Shortens != "" {
		caveats = append(caveats, phrase.Sprintf("the existing copy has kept %s. From now on, it keeps only %s",
			added.Shortens, added.Task.KeepTarget))
	}
	change := control.TaskChange{Warnings: phrase.Each(added.Warnings), Caveats: caveats}
	if req.LocalOnly {
		change.Warnings = append(change.Warnings, "local snapshots are lost with their disk; they are not a backup")
	}
	if ends.Target.Draining && ends.From.IsZero() {
		keep := hint.ApplianceDrain.For(ends.Target.Name).Switch("--undo")
		change.Warnings = append(change.Warnings,
			phrase.Sprintf("%s is being drained, so this task will be replaced and archived%s", ends.Target.Name, keep.After(". To keep it: ")))
	}
	switch {
	case req.DryRun && bringsParts(req, ends):
		if change, err = a.previewWithParts(ctx, change, added, ends); err != nil {
			return control.TaskChange{}, err
		}
	case req.DryRun:
		change.Plan = a.previewTask(added, ends)
	default:
		change.Task = new(a.svc.View.Task(added.Task))
		change.Base = foreignBase(added)
		change.Resumed = added.Resumed
		for _, part := range added.Parts {
			change.Nested = append(change.Nested, a.svc.View.Task(part))
		}
	}
	return a.withIgnored(ctx, change, added.Task), nil
}

func nestedTasksText(nested []string) phrase.Text {
	return phrase.Sprintf("a task like it for each of %s", btrfs.Some(nested))
}

// foreignBase names another tool's snapshot that serves as the first parent, if any.
func foreignBase(added tasks.Added) string {
	if !added.ForeignBase {
		return ""
	}
	return added.First.Base
}

// previewWithParts is like withParts for a dry run. The sizes of its plan include the parts that get a task. It omits a size that
// it cannot complete.
func (a *API) previewWithParts(
	ctx context.Context, change control.TaskChange, added tasks.Added, ends tasks.Ends,
) (control.TaskChange, error) {
	byTask, err := a.svc.Policies.NewParts(ctx, added.Task)
	if err != nil {
		return control.TaskChange{}, err
	}
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return control.TaskChange{}, err
	}
	parts := byTask[added.Task.Name]
	existing, err := a.partTasks(ctx, all, added.Task, ends.Share)
	if err != nil {
		return control.TaskChange{}, err
	}
	var names, paths, covered []string
	for _, part := range existing {
		covered = append(covered, part.Share)
	}
	for _, part := range parts {
		names = append(names, part.Name)
		paths = append(paths, strings.TrimPrefix(part.Name, ends.Share.Name+"/"))
		if min(ends.Share.Referenced, part.Referenced) < 0 {
			ends.Share.Referenced = -1
		} else {
			ends.Share.Referenced += part.Referenced
		}
	}
	isComplete := true
	if !added.Task.LocalOnly {
		var bytes int64
		bytes, isComplete = a.svc.Tasks.EstimateParts(ctx, added.Task, parts)
		isComplete = isComplete && (added.First.Bytes > 0 || added.First.Kind == state.Incremental)
		added.First.Bytes += bytes
	}
	would := a.previewTask(added, ends)
	if !isComplete {
		would.Task.EstimateBytes = nil
	}
	if !added.Task.LocalOnly {
		would.Task.Nested = names
	}
	if len(paths) > 0 {
		would.Facts = append(would.Facts, control.Fact{Name: "nested", Text: nestedTasksText(paths)})
	}
	change.Plan = would
	change.Warnings = narrowNestedWarning(change.Warnings, ends.Share, slices.Concat(covered, names))
	return change, nil
}

// previewTask returns the plan for one task.
func (a *API) previewTask(added tasks.Added, ends tasks.Ends) *control.Plan {
	t := added.Task
	first := added.First
	remote := added.TargetPool
	if t.LocalOnly {
		would := &control.Plan{Would: phrase.Sprintf("add task %s", t.Name)}
		for _, s := range seq.Filter(setting.All, func(s setting.Setting) bool { return s.Local }) {
			would.Facts = append(would.Facts, control.Fact{Name: s.Name, Text: phrase.Of(s.Show(t.Settings, quantity.IEC))})
		}
		return would
	}
	preview := control.TaskPreview{
		Name: t.Name, Share: t.Share, Pool: t.PoolName, Source: a.Name(), Target: ends.Target.Name, TargetPool: t.TargetPool,
		FreeBytes: apiview.Bytes(remote.Free), Granted: remote.Grant.Granted, QuotaBytes: apiview.UnlessZero(remote.Grant.Quota),
		TaskSettings: t.Settings, FirstKind: "full", Starts: "at once", Base: foreignBase(added),
		EstimateBytes: apiview.UnlessZero(uint64(first.Bytes)),
	}
	if hours := plan.HoursOf(t.Settings).At(a.Now(), a.Zone()); !hours.Run {
		preview.Starts = "at " + hours.Until.In(a.Zone()).Format("15:04")
	}
	if ends.Share.Referenced >= 0 {
		preview.ReferencedBytes = &ends.Share.Referenced
	}
	would := &control.Plan{Would: phrase.Sprintf("add task %s", t.Name), Task: &preview, Actions: []control.Action{
		{Do: control.ActionCreate, Kind: "snapshot", Subject: fmt.Sprintf("%s on %s", t.Share, a.Name())},
		{
			Do: control.ActionFull, Kind: "replica",
			Subject: fmt.Sprintf("%s@%s on %s", t.Replica(), a.Name(), ends.Target.Name), Note: "read-only, visible after the first run",
		},
	}}
	if first.Kind == state.Incremental {
		preview.FirstKind = "incremental"
		would.Actions[1].Do = control.ActionIncremental
	}
	there := pools.Room{
		Space: btrfs.Space{Total: remote.Size, Free: remote.Free}, Quota: remote.Grant.Quota,
		Used: remote.Grant.Used,
	}
	if no := there.Refuse(first.Bytes); no != nil && !model.IsVault(t.TargetPool) { // a vault compresses and deduplicates
		would.Refused = a.svc.Contact.Explainer(ends.Target.ID, t).Explain(no)
	}
	return would
}
