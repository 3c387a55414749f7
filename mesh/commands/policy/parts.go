package policy

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// NewParts returns, by the name of a task, the parts that get a task like it once it runs and its target is online. planned are
// tasks that are about to be added or changed.
func (svc *Service) NewParts(ctx context.Context, planned ...state.Task) (map[string][]btrfs.Share, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	for _, t := range planned {
		t.Enabled = true
		t.Phase = task.Active
		r.tasks = append(slices.DeleteFunc(r.tasks, func(stored state.Task) bool { return stored.Name == t.Name }), t)
	}
	o := svc.observe(ctx, r)
	for i := range o.Holders {
		o.Holders[i].Online = true
	}
	result := placement.Reconcile(r.policies, o.World, o.tasks)
	parts := map[string][]btrfs.Share{}
	for _, c := range slices.Concat(result.Changes, result.Local) {
		if c.Action == placement.Add && c.Like != "" && c.Task.Replaces.IsZero() {
			parts[c.Like] = append(parts[c.Like], o.shares[c.Task.Share].Share)
		}
	}
	for _, list := range parts {
		slices.SortFunc(list, func(a, b btrfs.Share) int { return cmp.Compare(a.Name, b.Name) })
	}
	return parts, nil
}
