package policy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Reconcile creates the tasks that the policies need. If nothing is missing, it writes nothing and asks nobody.
func (svc *Service) Reconcile(ctx context.Context) error {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return err
	}
	defer done()
	if err := svc.storeConsent(&r); err != nil {
		return err
	}
	if err := svc.inheritTrust(ctx, &r); err != nil {
		return err
	}
	if err := svc.confirmTasks(r); err != nil {
		return err
	}
	isDraining := slices.ContainsFunc(r.peers, func(p state.Peer) bool { return p.Draining })
	hasReplacement := slices.ContainsFunc(r.tasks, func(t state.Task) bool { return t.Phase != task.Archived && !t.Replaces.IsZero() })
	bringsParts := slices.ContainsFunc(r.tasks, func(t state.Task) bool { return t.Enabled && t.Scope != task.Alone })
	if len(r.policies) == 0 && !isDraining && !hasReplacement && !bringsParts {
		svc.publish(r, placement.Result{})
		return nil
	}
	svc.reconcile(ctx, r, false)
	if isDraining {
		svc.requestHistories()
	}
	return svc.nameSuccessors(r)
}

// Reconciled is the result of ReconcileNow.
type Reconciled struct {
	Placed []Placed
	Short  []placement.Goal // the shares that still lack a copy
}

// ReconcileNow creates the tasks that the policies need, unless dry is set, and returns the outcome.
func (svc *Service) ReconcileNow(ctx context.Context, dry bool) (Reconciled, error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return Reconciled{}, err
	}
	defer done()
	result := svc.reconcile(ctx, r, dry)
	return Reconciled{Placed: placed(result), Short: seq.Filter(result.Goals, placement.Goal.IsShort)}, nil
}

// decide returns the changes that r needs. It waits at most timeout for the free space of other members.
func (svc *Service) decide(ctx context.Context, r records, timeout time.Duration) (*observation, placement.Result) {
	o := svc.observe(ctx, r)
	result := placement.Reconcile(r.policies, o.World, o.tasks)
	if !slices.ContainsFunc(result.Goals, placement.Goal.IsShort) {
		return o, result
	}
	svc.addPools(ctx, o, timeout)
	o.addPlannedPools(r.plannedPools)
	svc.addSizes(ctx, o, result.Goals, r.remeasure)
	return o, placement.Reconcile(r.policies, o.World, o.tasks)
}

// reconcile decides and, unless dry is set, acts. A change that fails becomes the shortage of its share.
func (svc *Service) reconcile(ctx context.Context, r records, dry bool) placement.Result {
	r.remeasure = r.remeasure || dry
	o, result := svc.decide(ctx, r, peers.AskTimeout)
	if dry {
		return result
	}
	if err := svc.storeLists(r); err != nil { // the next reconciliation finds the same renames
		svc.Log.Error("policies not updated", "err", err)
	}
	if len(result.Changes)+len(result.Local) > 0 {
		svc.Placing.Store(true)
		defer svc.WakeUp()
		defer svc.Placing.Store(false)
	}
	var done []placement.Change
	batch := new(tasks.Batch)
	for _, c := range result.Changes {
		if ctx.Err() != nil {
			break
		}
		if err := svc.execute(ctx, batch, r, o, c); err != nil {
			noteFailure(result.Goals, c, err)
			svc.Log.Warn("policy not applied", "policy", c.Task.Policy, "err", err)
			continue
		}
		done = append(done, c)
	}
	for _, c := range result.Local {
		if err := svc.execute(ctx, batch, r, o, c); err != nil {
			svc.Log.Warn("nested subvolume not included", "task", c.Like, "err", err)
		}
	}
	if len(done)+len(result.Local) > 0 {
		svc.Store.FlushMirror()
	}
	result.Changes = done
	svc.publish(r, result)
	return result
}

func (svc *Service) execute(ctx context.Context, batch *tasks.Batch, r records, o *observation, c placement.Change) error {
	switch c.Action {
	case placement.Add:
		share := o.shares[c.Task.Share]
		settings, err := r.settingsFor(c, o)
		if err != nil {
			return err
		}
		scope, exclusions := r.partsFor(c, o)
		return svc.Tasks.Place(ctx, batch, tasks.Placement{
			Pool: share.pool, Share: share.Share, Original: share.original, Target: c.Task.Target, TargetPool: c.Task.TargetPool,
			Settings: settings, Scope: scope, Exclusions: exclusions,
			Policy: c.Task.Policy, Set: c.Task.Set, Replaces: c.Task.Replaces, Unplugged: c.Reason == placement.NamedButAway,
		})
	case placement.Archive:
		return svc.Tasks.ArchiveAlone(ctx, c.Task.Name)
	case placement.Regroup:
		return svc.Tasks.Regroup(c.Task.Name, c.Task.Set)
	case placement.Settle:
		return svc.Tasks.Settle(c.Task.Name)
	}
	return fmt.Errorf("unknown action %d", c.Action)
}

// partsFor returns the scope and exclusions of the task that c adds. The replacement of a drained task has the same.
func (r records) partsFor(c placement.Change, o *observation) (task.Scope, task.Exclusions) {
	i := slices.IndexFunc(r.tasks, func(t state.Task) bool { return t.Name == c.Like })
	if i < 0 {
		return task.Alone, ""
	}
	like := r.tasks[i]
	if c.Task.Replaces.IsZero() {
		return task.AsPart, like.Exclusions.Inside(strings.TrimPrefix(o.shares[c.Task.Share].Name, like.Share+"/"))
	}
	return like.Scope, like.Exclusions
}

// settingsFor returns the settings of the task that c adds.
func (r records) settingsFor(c placement.Change, o *observation) (effective.Settings, error) {
	var p state.Policy // a drain also replaces the tasks that no policy maintains
	if i := r.indexOf(c.Task.Policy); i >= 0 {
		p = r.policies[i]
	}
	share := o.shares[c.Task.Share]
	added := state.Task{Policy: p.Name, Share: share.Name, PoolName: share.pool.Name, Target: c.Task.Target, TargetPool: c.Task.TargetPool}
	fresh := r.swappedSettings(added, effective.New(p.Settings, r.places[added.Place()]))
	if i := slices.IndexFunc(r.tasks, func(t state.Task) bool { return t.Name == c.Like }); i >= 0 {
		drained := r.settingsOf(r.tasks[i]).Under(fresh.Policy, fresh.Place)
		if c.Task.Replaces.IsZero() { // a part goes to the same place
			return drained, nil
		}
		return drained.Choose(task.KeyAway, task.Settings{}), nil // that applied to the drained disk
	}
	isAround := func(t state.Task) bool { // the parts of a share make one copy
		return t.ShareUUID == c.Task.Set && t.Policy == p.Name && t.Place() == added.Place() && t.Phase != task.Archived
	}
	if i := slices.IndexFunc(r.tasks, isAround); i >= 0 {
		fresh = r.settingsOf(r.tasks[i])
	}
	if r.asked != nil && r.asked.names(added) {
		outcome, err := fresh.After(effective.Edit{Policy: fresh.Policy, Place: fresh.Place, Patch: r.asked.Set, Scope: r.asked.scope()})
		return outcome.Settings, err
	}
	return withExceptions(added, fresh, r.exceptions[p.Name])
}

func noteFailure(goals []placement.Goal, c placement.Change, err error) {
	for i := range goals {
		if g := &goals[i]; c.Action == placement.Add && slices.Contains(g.Tasks, c.Task) {
			g.Tasks = slices.DeleteFunc(g.Tasks, func(t placement.Task) bool { return t == c.Task })
			g.Shortage = placement.Shortage{Cause: placement.Failed, Err: err}
		}
	}
}
