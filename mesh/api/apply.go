package api

import (
	"context"
	"errors"
	"strings"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/apply"
	"btrmesh/mesh/internal/manifest"
	"btrmesh/mesh/say"
)

// Export returns the policies, tasks and grants of this appliance as TOML.
func (a *API) Export(context.Context, control.None) (string, error) { return a.svc.Apply.Export() }

// Apply validates a whole document and then makes the changes that it describes. It leaves alone the
// objects and settings that the document does not mention.
func (a *API) Apply(ctx context.Context, req control.Apply) (control.Applied, error) {
	m, err := manifest.Parse(req.TOML)
	if err != nil {
		return control.Applied{}, err
	}
	names := apply.Names{Pool: a.GrantPool, OtherPeer: a.otherPeer, Ends: a.resolveEnds, Targets: a.resolveTargets}
	changes, err := a.svc.Apply.Apply(ctx, m, names, req.DryRun)
	if partial, ok := errors.AsType[*apply.PartialError](err); ok {
		done := control.Count(int64(partial.Done), "earlier change")
		return control.Applied{}, control.AsError(partial.Err).Fact("%s applied; it is safe to apply the file again", done)
	}
	if err != nil {
		return control.Applied{}, err
	}
	applied := control.Applied{Changed: len(changes) > 0, Changes: []control.Fact{}, Warnings: m.Warnings}
	for _, c := range changes {
		applied.Changes = append(applied.Changes, a.describeApplied(c))
	}
	return applied, nil
}

func (a *API) describeApplied(c apply.Change) control.Fact {
	switch {
	case c.Grant != nil:
		shown := a.svc.View.Grant(*c.Grant, nil)
		return control.Fact{Name: "grant " + c.Grant.PoolName + " " + shown.Appliance, Text: new(say.Style).Terms(&shown)}
	case c.Task != nil:
		return control.Fact{Name: "task " + c.Task.Name, Text: describeAppliedTask(*c.Task)}
	default:
		return control.Fact{Name: "policy " + c.Policy.Name, Text: a.describeAppliedPolicy(*c.Policy)}
	}
}

func describeAppliedTask(c apply.TaskChange) string {
	if c.Added {
		return "add"
	}
	var parts []string
	if c.Edit != nil {
		for _, f := range editFacts(*c.Edit) {
			parts = append(parts, f.Name+" "+f.Text)
		}
	}
	switch {
	case c.Enabled == nil:
	case *c.Enabled:
		parts = append(parts, "enable")
	default:
		parts = append(parts, "disable")
	}
	return strings.Join(parts, "; ")
}

func (a *API) describeAppliedPolicy(c apply.PolicyChange) string {
	text := "edit"
	if c.Added {
		text = "add"
	}
	text += say.Prefixed("; trust ", strings.Join(a.sortedNames(c.Accepted), ", "))
	text += say.Prefixed("; archive ", strings.Join(c.Archived, ", "))
	if prunes := (*control.Pruning)(c.Prunes); prunes.MayDelete() {
		text += ". " + say.Pruning(*prunes)
	}
	return text
}
