package policy

import (
	"context"
	"slices"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/placement"
	"btrmesh/mesh/internal/tasks"
	"btrmesh/mesh/plan"
	"btrmesh/state"
	"btrmesh/state/task"
)

func (svc *Service) execute(ctx context.Context, r records, o *observation, c placement.Change) (err error) {
	switch c.Action {
	case placement.Add:
		err = svc.addTask(ctx, r, o.shares[c.Task.Share], c)
	case placement.Archive:
		_, err = svc.Tasks.Archive(c.Task.Name, control.Dry{})
	case placement.Regroup:
		err = svc.Store.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(c.Task.Name, func(t *state.Task) { t.Set = c.Task.Set })
		})
	}
	return err
}

// addTask creates the task that c describes, or revives an archived one for the same copy.
func (svc *Service) addTask(ctx context.Context, r records, share localShare, c placement.Change) error {
	wanted := c.Task
	var settings task.Settings
	if i := slices.IndexFunc(r.tasks, func(t state.Task) bool { return t.Name == c.Like }); i >= 0 {
		settings = r.tasks[i].Settings
	} else {
		settings = r.policies[r.indexOf(wanted.Policy)].Settings
	}
	adopt := func(t *state.Task) {
		existing := t.KeepTarget
		t.Policy, t.Set, t.Replaces, t.Settings = wanted.Policy, wanted.Set, wanted.Replaces, settings
		t.KeepTarget = keepBoth(settings.KeepTarget, existing) // a policy must not prune a history that it finds
	}
	for _, t := range r.tasks {
		sameCopy := t.ShareUUID == wanted.Share && t.Target == wanted.Target && t.TargetPool == wanted.TargetPool
		if t.Phase != task.Archived || !sameCopy || lifecycle.KindOf(t) != lifecycle.Replicate {
			continue
		}
		if err := svc.Store.Update(func(tx *state.Tx) error { return tx.ChangeTask(t.Name, adopt) }); err != nil {
			return err
		}
		_, err := svc.Tasks.Enable(t.Name, control.Dry{})
		return err
	}
	_, _, err := svc.Tasks.Add(ctx, control.AddTask{Pool: wanted.TargetPool}, tasks.Ends{
		Pool: share.pool, Share: share.Share, Origin: share.UUID, Settings: settings, Adjust: adopt,
		Target: state.Peer{ID: wanted.Target, Name: svc.Peers.NameOf(wanted.Target)},
	}, false)
	return err
}

// keepBoth returns retention rules that keep the snapshots of both a and b.
func keepBoth(a, b string) string {
	first, _ := plan.ParseKeep(a) // stored settings are valid
	second, _ := plan.ParseKeep(b)
	return first.Union(second).String()
}
