package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/manifest"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/usage"
	"btrmesh/mesh/say"
	"btrmesh/state"
)

// Export returns the policies, tasks and grants of this appliance as TOML.
func (a *API) Export(context.Context, control.None) (string, error) {
	usage, usageErr := state.Read(a.Store, usage.Read)
	policies, err := state.Read(a.Store, (*state.Tx).Policies)
	if err := errors.Join(usageErr, err); err != nil {
		return "", err
	}
	grants := seq.Filter(usage.Grants, func(g state.Grant) bool { return a.Members.Has(g.Peer) })
	return manifest.Format(policies, usage.Tasks, grants, a.Peers.NameOf)
}

// applyStep is one validated table of a document.
type applyStep struct {
	line    int
	claims  []string     // the objects that it defines; no two steps may share one
	change  control.Fact // Text is empty if nothing changes
	execute func() error
}

// Apply validates a whole document and then makes the changes that it describes. It leaves alone the
// objects and settings that the document does not mention.
func (a *API) Apply(ctx context.Context, req control.Apply) (control.Applied, error) {
	m, err := manifest.Parse(req.TOML)
	if err != nil {
		return control.Applied{}, err
	}
	steps, err := a.planApply(context.WithoutCancel(ctx), m)
	if err != nil || ctx.Err() != nil {
		return control.Applied{}, cmp.Or(err, ctx.Err())
	}
	applied := control.Applied{Changes: []control.Fact{}, Warnings: m.Warnings}
	for _, step := range steps {
		if step.change.Text == "" {
			continue
		}
		if !req.DryRun {
			if err := step.execute(); err != nil {
				done := control.Count(int64(len(applied.Changes)), "earlier change")
				return applied, control.AsError(manifest.At(step.line, err)).Fact("%s applied; it is safe to apply the file again", done)
			}
		}
		applied.Changed, applied.Changes = true, append(applied.Changes, step.change)
	}
	return applied, nil
}

// planApply orders tasks before policies, which count them as copies.
func (a *API) planApply(ctx context.Context, m manifest.Manifest) (steps []applyStep, err error) {
	claimed := map[string]int{}
	add := func(step applyStep, err error) error {
		for _, claim := range step.claims {
			if line, taken := claimed[claim]; taken && err == nil {
				err = control.Usage("this repeats or conflicts with line %d.", line)
			}
			claimed[claim] = step.line
		}
		if err != nil {
			return manifest.At(step.line, err)
		}
		steps = append(steps, step)
		return nil
	}
	for _, g := range m.Grants {
		if err := add(a.planGrant(ctx, g)); err != nil {
			return nil, err
		}
	}
	for _, t := range m.Tasks {
		if err := add(a.planTask(ctx, t)); err != nil {
			return nil, err
		}
	}
	for _, p := range m.Policies {
		if err := add(a.planPolicy(ctx, p)); err != nil {
			return nil, err
		}
	}
	return steps, nil
}

func (a *API) planGrant(ctx context.Context, g manifest.Grant) (applyStep, error) {
	dry := g.AllowPool
	dry.DryRun = true
	would, err := a.AllowPool(ctx, dry)
	name := "grant " + would.Pool + " " + would.Appliance
	step := applyStep{line: g.Line, claims: []string{name}, execute: func() error {
		_, err := a.AllowPool(ctx, g.AllowPool)
		return err
	}}
	if err == nil && !would.Unchanged {
		step.change = control.Fact{Name: name, Text: new(say.Style).Terms(would.Grant)}
	}
	return step, err
}

func (a *API) planPolicy(ctx context.Context, p manifest.Policy) (applyStep, error) {
	stored, err := state.Read(a.Store, (*state.Tx).Policies)
	if err != nil {
		return applyStep{line: p.Line}, err
	}
	set, text := a.AddPolicy, "add"
	if slices.ContainsFunc(stored, func(other state.Policy) bool { return other.Name == p.Name }) {
		set, text = a.EditPolicy, "edit"
	}
	dry := p.SetPolicy
	dry.DryRun = true
	would, err := set(ctx, dry)
	step := applyStep{line: p.Line, claims: []string{"policy " + p.Name}, execute: func() error {
		_, err := set(ctx, p.SetPolicy)
		return err
	}}
	if !would.Unchanged {
		text += say.Prefixed("; trust ", strings.Join(would.Accepted, ", "))
		text += say.Prefixed("; archive ", strings.Join(would.Archived, ", ")) + pruningText(would.Prunes)
		step.change = control.Fact{Name: "policy " + p.Name, Text: text}
	}
	return step, err
}

func pruningText(p *control.Pruning) string {
	if !p.MayDelete() {
		return ""
	}
	return ". " + say.Pruning(*p)
}
