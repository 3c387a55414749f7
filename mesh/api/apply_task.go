package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/manifest"
	"btrmesh/mesh/internal/usage"
	"btrmesh/state"
	"btrmesh/state/task"
)

// planTask adds the task that a table describes, or edits the one with the same share and target.
func (a *API) planTask(ctx context.Context, t manifest.Task) (applyStep, error) {
	step := applyStep{line: t.Line}
	req := control.AddTask{
		Share: t.Share, To: t.To, Pool: t.Pool, Name: t.Name, LocalOnly: t.LocalOnly,
		TaskSettings: t.Set.Apply(task.Settings{}), NoVerify: t.Set.DisablesVerify(),
	}
	ends, unresolved := a.resolveEnds(ctx, &req) // an existing task may have lost its share or target
	usage, err := state.Read(a.Store, usage.Read)
	if err != nil {
		return step, err
	}
	for _, old := range usage.Tasks {
		sameShare := old.Share == t.Share || old.PoolName+":"+old.Share == t.Share || (unresolved == nil && old.ShareUUID == ends.Origin)
		sameAppliance := old.LocalOnly || old.Target == ends.Target.ID || a.Peers.NameOf(old.Target) == t.To
		same := sameShare && old.LocalOnly == t.LocalOnly && sameAppliance && (t.Pool == "" || t.Pool == old.TargetPool)
		if same && (t.Name == "" || t.Name == old.Name) {
			return a.planTaskEdit(ctx, t, old)
		}
	}
	if unresolved != nil {
		return step, unresolved
	}
	ends.Offline = !t.LocalOnly && ends.Target.ID != a.Me && !a.reachable(ctx, ends.Target)
	var added state.Task
	ends.Adjust = func(stored *state.Task) {
		if t.Enabled != nil && !*t.Enabled {
			lifecycle.Record(stored, lifecycle.Disable, a.Now())
		}
		added = *stored
	}
	dry := req
	dry.DryRun = true
	_, _, err = a.svc.Tasks.Add(ctx, dry, ends, false)
	step.claims = []string{"task " + added.Name, fmt.Sprint(added.ShareUUID, added.Target, added.TargetPool)}
	step.change = control.Fact{Name: "task " + added.Name, Text: "add"}
	step.execute = func() error {
		_, _, err := a.svc.Tasks.Add(ctx, req, ends, false)
		return err
	}
	return step, err
}

func (a *API) reachable(ctx context.Context, peer state.Peer) bool {
	if !a.Peers.Get(peer.ID).Online && !a.Peers.Connected(peer.ID) {
		return false
	}
	_, err := a.svc.Contact.Ping(ctx, peer)
	return err == nil
}

func (a *API) planTaskEdit(ctx context.Context, t manifest.Task, old state.Task) (applyStep, error) {
	run := func(dry control.Dry) (changes []string, err error) {
		if t.Set != (task.Patch{}) {
			patch, err := json.Marshal(t.Set)
			if err != nil {
				return nil, err
			}
			edit, err := a.svc.Tasks.Edit(ctx, old, control.EditTask{Set: patch, Dry: dry})
			if err != nil {
				return nil, err
			}
			for _, f := range cmp.Or(edit.Plan, new(control.Plan)).Facts {
				changes = append(changes, f.Name+" "+f.Text)
			}
		}
		switch {
		case t.Enabled == nil || *t.Enabled == old.Enabled:
			return changes, nil
		case *t.Enabled:
			_, err = a.svc.Tasks.Enable(old.Name, dry)
			return append(changes, "enable"), err
		default:
			_, err = a.svc.Tasks.Disable(ctx, old, control.DisableTask{Dry: dry})
			return append(changes, "disable"), err
		}
	}
	changes, err := run(control.Dry{DryRun: true})
	return applyStep{
		line: t.Line, claims: []string{"task " + old.Name},
		change: control.Fact{Name: "task " + old.Name, Text: strings.Join(changes, "; ")},
		execute: func() error {
			_, err := run(control.Dry{})
			return err
		},
	}, err
}
