package api

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/incident"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/warning"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Sync runs the tasks of shares now, and sends the progress and then the result.
func (a *API) Sync(ctx context.Context, req control.SyncShares, send func(control.Sync) error) error {
	scope, err := a.findSyncScope(ctx, req.Shares)
	if err != nil {
		return err
	}
	place, err := a.findSyncPlace(ctx, req.To)
	if err != nil {
		return err
	}
	if !req.DryRun {
		if err := a.svc.Tasks.ResumeSupersededNow(ctx); err != nil {
			return err
		}
		if err := a.svc.Tasks.FollowSubvolumes(ctx); err != nil { // the runs matter more
			a.Log.Warn("subvolumes not followed", "err", err)
		}
	}
	planned, err := a.applyPolicies(ctx, scope, place, req.DryRun)
	if err != nil {
		return err
	}
	if !req.DryRun {
		if err := a.svc.Tasks.FollowParts(ctx); err != nil {
			return err
		}
	}
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return err
	}
	selected := seq.Filter(all, func(t state.Task) bool {
		return t.Phase != task.Archived && lifecycle.KindOf(t) != lifecycle.Restore && scope.hasTask(t) && place.hasTask(t)
	})
	slices.SortStableFunc(selected, func(x, y state.Task) int { return cmp.Compare(x.Share, y.Share) })
	enabled := seq.Filter(selected, func(t state.Task) bool { return t.Enabled })
	if !place.isAll() && len(enabled) == 0 && len(planned) == 0 {
		return errNothingSent(place.given)
	}
	if len(all) == 0 && len(scope) == 0 && len(planned) == 0 && a.awaitsRecovery() {
		return problem.Errorf(problem.CodeTaskNotFound, "the shares of this appliance have not been recovered yet.").
			Hint(step.Recover())
	}
	if err := scope.checkProtected(selected, planned); err != nil {
		if len(all) == 0 && len(scope) == 0 {
			return a.withFirstStep(ctx, problem.AsError(err))
		}
		return a.explainStopped(err, selected)
	}

	a.svc.VaultJobs.RetryOutages(ctx, enabled...)
	a.Peers.TryOffline(ctx, seq.Filter(a.Peers.Others(), func(m certs.Member) bool { // a run would not try one that may sleep
		return slices.ContainsFunc(enabled, func(t state.Task) bool { return t.Target == m.ID && t.MaySleep() })
	}))
	if slices.ContainsFunc(enabled, state.Task.MayBeAway) { // a disk may just have been swapped
		a.Engine.Pools.Decide()
		a.svc.VaultJobs.ProbeDirectories(ctx)
		a.svc.Inventory.Expire()
		if _, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime); err != nil {
			return err
		}
	}

	began := a.Now()
	var ended []tasks.Syncing
	if req.DryRun {
		ended, err = a.svc.Tasks.PlanSync(enabled)
	} else {
		ended, err = a.svc.Tasks.Sync(ctx, enabled, func(now []tasks.Syncing) error { return send(a.syncProgress(now)) })
	}
	if err != nil {
		return err
	}
	result := a.syncProgress(ended)
	result.Done = !req.DryRun
	result.Waiting = ""
	ended, retired := splitRetired(ended)
	for _, one := range ended {
		result.Copies = append(result.Copies, a.syncCopy(one))
	}
	if place.isAll() {
		a.failUncopied(ctx, ended, result.Copies)
	} else {
		a.failAway(result.Copies)
	}
	a.adviseOnAbsent(ended, result.Copies)
	result.Copies = append(result.Copies, planned...)
	if !req.DryRun {
		a.snapshotUnsent(ctx, ended)
		assessed, err := a.assessScope(ctx, scope)
		if err != nil {
			return err
		}
		a.judgeSynced(ended, result.Copies, assessed)
		a.adviseOnMoved(result.Copies)
		a.adviseOnMissing(result.Copies, assessed)
		if !place.isAll() {
			assessed = sharesOf(enabled, assessed)
		}
		result.Copies = appendUnlisted(result.Copies, omittedParts(assessed))
		result.Warnings, result.Next = a.staleMounts(ctx, scope)
		mentions, err := a.svc.Warnings.MentionFailedHooks(enabled)
		if err != nil {
			return err
		}
		mentions = append(a.mentionMassChanges(scope), mentions...)
		for _, thinned := range a.svc.Warnings.ThinnedPlaces(assessed, began) {
			mentions = append(mentions, thinned.Text.String())
		}
		if len(mentions) > 0 {
			result.Warnings = append(result.Warnings, mentions...)
			result.Next = append(result.Next, hint.Status.AsRoot())
		}
	}
	returned := a.returnedTasks()
	disabled := seq.Filter(slices.Concat(selected, retired), func(t state.Task) bool { return !t.Enabled && t.Phase != task.Archived })
	for _, t := range disabled {
		result.Disabled = append(result.Disabled, t.Name)
		if returned[t.Name] {
			result.Returned = append(result.Returned, t.Name)
		}
	}
	a.markSyncedParts(result.Copies, disabled)
	result.Error = syncError(result.Copies)
	if !place.isAll() && result.Done && result.Error == nil {
		if result.Idle, err = a.awaitIdle(ctx, enabled); err != nil {
			return err
		}
	}
	return send(result)
}

// mentionMassChanges returns a warning about the latest incident, if it concerns the shares in scope and is not rolled back.
func (a *API) mentionMassChanges(scope syncScope) []string {
	changes := incident.Of(a.svc.Inventory.Current(), a.Me).Latest().Open()
	changes = seq.Filter(changes, func(c incident.Change) bool { return scope.has(c.Pool, c.Name) })
	if len(changes) == 0 {
		return nil
	}
	return []string{warning.MentionIncident(changes)}
}

// returnedTasks returns the names of the local tasks that the end of a failover has stopped.
func (a *API) returnedTasks() map[string]bool {
	returned := map[string]bool{}
	for _, s := range sharetree.Of(a.svc.Inventory.Current()).On(a.Me) {
		for _, l := range s.Links() {
			returned[l.Name] = l.HasReturned() || l.HasStoodDown()
		}
	}
	return returned
}

// splitRetired takes out the tasks that were retired during the sync, if another place has copied their share.
func splitRetired(all []tasks.Syncing) (rest []tasks.Syncing, retired []state.Task) {
	isCopied := map[btrfs.UUID]bool{}
	for _, one := range all {
		if one.State == tasks.SyncCopied && !one.Task.LocalOnly {
			isCopied[one.Task.ShareUUID] = true
		}
	}
	for _, one := range all {
		if one.State == tasks.SyncRetired && isCopied[one.Task.ShareUUID] {
			retired = append(retired, one.Task)
		} else {
			rest = append(rest, one)
		}
	}
	return rest, retired
}

// snapshotUnsent snapshots the shares that no place has taken, so that the status shows a mass change in them.
func (a *API) snapshotUnsent(ctx context.Context, all []tasks.Syncing) {
	since := a.Now()
	isCopied := map[btrfs.UUID]bool{}
	for _, one := range all {
		if one.State == tasks.SyncCopied {
			isCopied[one.Task.ShareUUID] = true
		}
	}
	for _, one := range all {
		if isCopied[one.Task.ShareUUID] || one.State == tasks.SyncRefused || one.State == tasks.SyncRetired {
			continue
		}
		if err := a.svc.Source.SnapshotUnsent(ctx, one.Task, since); err != nil { // the sync fails anyway, with the first cause
			a.Log.Warn("backlog not maintained", "task", one.Task.Name, "err", err)
		}
	}
}

// awaitsRecovery reports whether this appliance has inherited shares that it has not restored.
func (a *API) awaitsRecovery() bool {
	return slices.ContainsFunc(health.Assess(a.svc.Inventory.Current(), a.Now()), func(p health.Protection) bool {
		isHeldHere := slices.ContainsFunc(p.Copies, func(c health.Copy) bool { return c.ID.Holder == a.Me })
		return p.Status == health.Orphaned && (p.Share.Appliance == a.Me || (isHeldHere && advice.AwaitsRecovery(p)))
	})
}

// applyPolicies creates the tasks that policies still lack, and returns the copies that have no task afterwards.
// In a dry run, those include the copies that would get one.
func (a *API) applyPolicies(ctx context.Context, scope syncScope, place syncPlace, dry bool) ([]control.SyncCopy, error) {
	result, err := a.svc.Policies.ReconcileNow(ctx, dry)
	if err != nil {
		return nil, err
	}
	var copies []control.SyncCopy
	for _, p := range result.Placed {
		if dry && scope.has(p.Share.PoolName, p.Share.Name) && place.has(p.Target) {
			copies = append(copies, control.SyncCopy{Share: p.Share.Name, Place: a.svc.View.Target(p.Target)})
		}
	}
	policies, err := state.Read(a.Store, (*state.Tx).Policies)
	if err != nil {
		return nil, err
	}
	for _, g := range result.Short {
		if !scope.has(g.Share.PoolName, g.Share.Name) || !place.lacks(g, policies) {
			continue
		}
		trouble, fix := a.svc.View.Shortage(g)
		e := problem.Errorf(problem.CodeSyncIncomplete, "a copy cannot be placed: %s.", trouble)
		if !fix.IsZero() {
			e = e.Hint(fix)
		}
		copies = append(copies, control.SyncCopy{Share: g.Share.Name, Result: control.ResultFailed, Error: e})
	}
	return copies, nil
}

// assessScope returns the present protection of the local shares in scope.
func (a *API) assessScope(ctx context.Context, scope syncScope) ([]health.Protection, error) {
	inv, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return nil, err
	}
	return seq.Filter(health.Assess(inv, a.Now()), func(p health.Protection) bool {
		return p.Share.Appliance == a.Me && scope.has(p.PoolName, p.Name)
	}), nil
}
