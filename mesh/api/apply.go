package api

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/manifest"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Export returns the settings of this appliance as TOML, without secrets.
func (a *API) Export(ctx context.Context, _ control.None) (string, error) {
	if err := a.svc.Tasks.FollowPatterns(ctx); err != nil { // a share may just have been renamed
		a.Log.Warn("paths of patterns not updated", "err", err)
	}
	if err := a.svc.Tasks.FollowSubvolumes(ctx); err != nil {
		a.Log.Warn("excluded parts not updated", "err", err)
	}
	if err := a.svc.Policies.FollowRenames(ctx); err != nil {
		a.Log.Warn("names in policies not updated", "err", err)
	}
	return a.svc.Apply.Export(ctx, a.options())
}

// Apply validates a whole document and then makes the changes that it describes. It leaves alone the
// objects and settings that the document does not mention.
func (a *API) Apply(ctx context.Context, req control.Apply) (control.Applied, error) {
	m, err := manifest.Parse(req.TOML)
	if err != nil {
		return control.Applied{}, err
	}
	if err := a.bindIgnoredIn(ctx, &m); err != nil {
		return control.Applied{}, err
	}
	for i, t := range m.Tasks {
		if v, err := a.findVault(t.To); err == nil && t.Pool == "" {
			m.Tasks[i].To, m.Tasks[i].Pool = a.Name(), v.PoolName()
		}
	}
	names := manifest.Names{Pool: a.GrantPool, OtherPeer: a.otherPeer, Ends: a.resolveEnds, Targets: a.resolveTargets, Options: a.options()}
	result, err := a.svc.Apply.Apply(ctx, m, names, req.DryRun)
	if partial, ok := errors.AsType[*manifest.PartialError](err); ok {
		done := quantity.Count(int64(partial.Done), "earlier change")
		return control.Applied{}, problem.AsError(partial.Err).Fact("%s applied; it is safe to apply the file again", done)
	}
	if err != nil {
		return control.Applied{}, err
	}
	applied := control.Applied{Changed: len(result.Changes) > 0, Changes: []control.Fact{}, Warnings: m.Warnings}
	applied.Placed = a.showPlaced(result.Placed)
	applied.History = a.svc.View.History(result.Loss)
	for _, table := range result.Unmatched {
		applied.Warnings = append(applied.Warnings,
			phrase.Sprintf("line %d: ignored, because policy %s has no such copy of %.64q; apply the file again once it has",
				table.Line, table.Policy, table.Share))
	}
	for _, table := range result.Absent {
		applied.Warnings = append(applied.Warnings,
			phrase.Sprintf("line %d: ignored, because there is no %s %.64q; apply the file again once there is", table.Line, table.Kind, table.Name))
	}
	for _, table := range result.Strangers {
		applied.Warnings = append(applied.Warnings,
			phrase.Sprintf("line %d: ignored, because %.64q with the ID %s is not another member", table.Line, table.Name, table.ID.Short()))
	}
	for _, c := range result.Changes {
		applied.Changes = append(applied.Changes, a.describeApplied(c, result.Loss))
		applied.Warnings = append(applied.Warnings, a.appliedIgnoreCaveats(ctx, c, req.DryRun)...)
	}
	return applied, nil
}

func (a *API) describeApplied(c manifest.Change, account loss.Account) control.Fact {
	switch {
	case c.Grant != nil:
		shown := a.svc.View.Grant(*c.Grant, nil)
		return control.Fact{Name: "grant " + c.Grant.PoolName + " " + shown.Appliance, Text: phrase.Of(new(say.Style).Terms(&shown))}
	case c.Holder != nil:
		return control.Fact{Name: "appliance " + a.Peers.NameOf(c.Holder.Appliance), Text: phrase.Of(holderActions[c.Holder.Action])}
	case c.Option != nil:
		return a.describeAppliedOption(*c.Option)
	case c.Place != nil:
		return control.Fact{
			Name: "place " + a.svc.View.Target(c.Place.Place), Text: phrase.Sprintf("edit%s", a.describePruning(c.Place.Edits, account)),
		}
	case c.Task != nil:
		return control.Fact{Name: "task " + c.Task.Name, Text: a.describeAppliedTask(*c.Task, account)}
	default:
		return control.Fact{Name: "policy " + c.Policy.Name, Text: phrase.Of(a.describeAppliedPolicy(*c.Policy, account))}
	}
}

func (a *API) describeAppliedOption(c manifest.OptionChange) control.Fact {
	if id, err := certs.ParseID(c.Name); err == nil && c.Kind == manifest.OfMember {
		c.Name = a.Peers.NameOf(id)
	}
	text := c.Key + " " + c.Old + " → " + c.New
	return control.Fact{Name: string(c.Kind) + say.Prefixed(" ", c.Name), Text: phrase.Of(strings.ReplaceAll(text, "\n", ", "))}
}

var holderActions = map[manifest.HolderAction]string{
	manifest.GiveTrust:     "trust; its administrator can then read your files",
	manifest.WithdrawTrust: "stop trusting, and archive the tasks that policies chose for it",
	manifest.StartDrain:    "drain",
	manifest.EndDrain:      "end the drain",
	manifest.MarkRecovered: "send nothing until it is trusted",
}

func (a *API) describeAppliedTask(c manifest.TaskChange, account loss.Account) phrase.Text {
	var parts []phrase.Text
	if c.Added {
		parts = append(parts, "add")
	}
	if c.Parts != nil {
		parts = append(parts, describeSelection(*c.Parts)...)
	}
	if len(c.Nested) > 0 {
		parts = append(parts, nestedTasksText(c.Nested))
	}
	if c.Edit != nil {
		prunes := a.svc.View.History(account).PruningOf(func(task string) bool { return task == c.Name })
		for _, f := range editFacts(*c.Edit, prunes) {
			parts = append(parts, phrase.Sprintf("%s %s", f.Name, f.Text))
		}
	}
	switch {
	case c.Enabled == nil:
	case *c.Enabled:
		parts = append(parts, "enable")
	default:
		parts = append(parts, "disable")
	}
	return phrase.Join(parts, "; ")
}

// describeSelection lists what changes when a task includes other parts.
func describeSelection(c tasks.PartsChange) (list []phrase.Text) {
	if isRecursive := c.New.Scope != task.Alone; isRecursive != (c.Old.Scope != task.Alone) {
		list = append(list, phrase.Sprintf("recursive %t → %t", !isRecursive, isRecursive))
	}
	excluded := func(t state.Task) string { return cmp.Or(strings.Join(t.Exclusions.Paths(), ", "), "nothing") }
	if excluded(c.Old) != excluded(c.New) {
		list = append(list, phrase.Sprintf("exclude %s → %s", excluded(c.Old), excluded(c.New)))
	}
	if len(c.Archived) > 0 {
		list = append(list, phrase.Sprintf("archive %s", strings.Join(c.Archived, ", ")))
	}
	return list
}

func (a *API) describeAppliedPolicy(c manifest.PolicyChange, account loss.Account) string {
	text := "edit"
	if c.Added {
		text = "add"
	}
	text += say.Prefixed("; archive ", strings.Join(c.Archived, ", "))
	return text + a.describePruning(c.Edits, account)
}

// describePruning returns a further sentence about the snapshots that some edits delete, or "".
func (a *API) describePruning(edits []snapshots.Edit, account loss.Account) string {
	isEdited := map[string]bool{}
	for _, e := range edits {
		isEdited[e.Task.Name] = true
	}
	if prunes := a.svc.View.History(account).PruningOf(func(task string) bool { return isEdited[task] }); prunes.MayDelete() {
		return ". " + say.Pruning(*prunes)
	}
	return ""
}
