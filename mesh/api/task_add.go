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
	var omitted []string
	for _, rel := range share.Nested {
		isOfPart := func(t state.Task) bool {
			return t.Enabled && t.Pool == all[i].Pool && t.Share == share.Name+"/"+rel && t.Place() == all[i].Place()
		}
		if n := slices.IndexFunc(all, isOfPart); n >= 0 {
			change.Nested = append(change.Nested, a.svc.View.Task(all[n]))
		} else {
			omitted = append(omitted, rel)
		}
	}
	aboutAll := phrase.Of(btrfs.NestedWarning(share.Nested))
	change.Warnings = slices.DeleteFunc(change.Warnings, func(w phrase.Text) bool { return w == aboutAll })
	if len(omitted) > 0 {
		change.Warnings = append(change.Warnings, phrase.Of(btrfs.NestedWarning(omitted)))
	}
	return change, nil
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
	if req.DryRun {
		would, err := a.previewWithParts(ctx, req, added, ends)
		if err != nil {
			return control.TaskChange{}, err
		}
		return a.withIgnored(ctx, control.TaskChange{Plan: would, Caveats: caveats}, added.Task), nil
	}
	change := control.TaskChange{
		Task: new(a.svc.View.Task(added.Task)), Base: foreignBase(added), Warnings: phrase.Each(added.Warnings), Resumed: added.Resumed,
		Caveats: caveats,
	}
	for _, part := range added.Parts {
		change.Nested = append(change.Nested, a.svc.View.Task(part))
	}
	if req.LocalOnly {
		change.Warnings = append(change.Warnings, "local snapshots are lost with their disk; they are not a backup")
	}
	if ends.Target.Draining && ends.From.IsZero() {
		keep := hint.ApplianceDrain.For(ends.Target.Name).Switch("--undo")
		change.Warnings = append(change.Warnings,
			phrase.Sprintf("%s is being drained, so this task will be replaced and archived%s", ends.Target.Name, keep.After(". To keep it: ")))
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

// previewWithParts returns the plan of a dry run, whose sizes include the parts that get a task. It omits a size that it cannot
// complete.
func (a *API) previewWithParts(ctx context.Context, req control.AddTask, added tasks.Added, ends tasks.Ends) (*control.Plan, error) {
	if !bringsParts(req, ends) {
		return a.previewTask(added, ends), nil
	}
	byTask, err := a.svc.Policies.NewParts(ctx, added.Task)
	if err != nil {
		return nil, err
	}
	parts := byTask[added.Task.Name]
	var paths []string
	for _, part := range parts {
		paths = append(paths, strings.TrimPrefix(part.Name, ends.Share.Name+"/"))
		if min(ends.Share.Referenced, part.Referenced) < 0 {
			ends.Share.Referenced = -1
		} else {
			ends.Share.Referenced += part.Referenced
		}
	}
	isComplete := true
	if !req.LocalOnly {
		var bytes int64
		bytes, isComplete = a.svc.Tasks.EstimateParts(ctx, added.Task, parts)
		isComplete = isComplete && (added.First.Bytes > 0 || added.First.Kind == state.Incremental)
		added.First.Bytes += bytes
	}
	would := a.previewTask(added, ends)
	if !isComplete {
		would.Task.EstimateBytes = nil
	}
	if len(paths) > 0 {
		would.Facts = append(would.Facts, control.Fact{Name: "nested", Text: nestedTasksText(paths)})
	}
	return would, nil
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
