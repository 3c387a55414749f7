package api

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/tasks"
	"btrmesh/mesh/internal/facts/health"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/support/contact"
	"btrmesh/mesh/peers"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Sync runs the tasks of shares now, and sends the progress and then the result.
func (a *API) Sync(ctx context.Context, req control.SyncShares, send func(control.Sync) error) error {
	scope, err := a.findSyncScope(ctx, req.Shares)
	if err != nil {
		return err
	}
	if !req.DryRun {
		if err := a.svc.Tasks.ResumeSupersededNow(ctx); err != nil {
			return err
		}
	}
	planned, err := a.applyPolicies(ctx, scope, req.DryRun)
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
		return t.Phase != task.Archived && lifecycle.KindOf(t) != lifecycle.Restore && scope.hasTask(t)
	})
	slices.SortStableFunc(selected, func(x, y state.Task) int { return cmp.Compare(x.Share, y.Share) })
	enabled := seq.Filter(selected, func(t state.Task) bool { return t.Enabled })
	if len(all) == 0 && len(scope) == 0 && len(planned) == 0 && a.awaitsRecovery() {
		return control.Errorf(control.CodeTaskNotFound, "the shares of this appliance have not been recovered yet.").Hint("sudo btrmesh recover")
	}
	if err := scope.checkProtected(selected, planned); err != nil {
		if len(all) == 0 && len(scope) == 0 {
			return a.withDestinations(ctx, control.AsError(err))
		}
		return err
	}

	if slices.ContainsFunc(enabled, state.Task.MayBeAway) { // a disk may just have been swapped
		a.Engine.Pools.Decide()
		a.svc.VaultJobs.ProbeDirectories(ctx)
		a.svc.Inventory.Expire()
		if _, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime); err != nil {
			return err
		}
	}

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
	requireOneDisk(ended, result.Copies)
	result.Copies = append(result.Copies, planned...)
	if !req.DryRun {
		a.snapshotUnsent(ctx, ended)
		omitted, err := a.omittedParts(ctx, scope)
		if err != nil {
			return err
		}
		result.Copies = appendUnlisted(result.Copies, omitted)
	}
	for _, t := range slices.Concat(selected, retired) {
		if !t.Enabled && t.Phase != task.Archived {
			result.Disabled = append(result.Disabled, t.Name)
		}
	}
	result.Error = syncError(result.Copies)
	return send(result)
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
		return p.Status == health.Orphaned && (p.Share.Appliance == a.Me || (isHeldHere && a.svc.View.AwaitsRecovery(p)))
	})
}

// syncRoot is a share that was named, with everything in it.
type syncRoot struct {
	given, pool string
	names       []string // its tasks know its former name until they run
}

func (r syncRoot) contains(pool, share string) bool {
	return pool == r.pool && slices.ContainsFunc(r.names, func(name string) bool { return isWithin(name, share) })
}

func (r syncRoot) is(pool, share string) bool {
	return pool == r.pool && slices.Contains(r.names, share)
}

// syncScope selects the shares to sync. The empty scope selects all.
type syncScope []syncRoot

func (s syncScope) has(pool, share string) bool {
	return len(s) == 0 || slices.ContainsFunc(s, func(r syncRoot) bool { return r.contains(pool, share) })
}

func (s syncScope) hasTask(t state.Task) bool {
	relay := t.RelayedWith + strings.TrimPrefix(t.Share, t.Received())
	return s.has(t.PoolName, t.Share) || (t.RelayedWith != "" && s.has(t.PoolName, relay))
}

// checkProtected fails if there is nothing to run, or if a named share has no enabled task and will get none.
func (s syncScope) checkProtected(selected []state.Task, planned []control.SyncCopy) error {
	isEnabled := func(t state.Task) bool { return t.Enabled }
	if len(s) == 0 && len(planned) == 0 && !slices.ContainsFunc(selected, isEnabled) {
		if len(selected) > 0 {
			return control.Errorf(control.CodeTaskDisabled, "all tasks are disabled.").Hint("btrmesh task list")
		}
		return control.Errorf(control.CodeTaskNotFound, "no share of this appliance is protected yet.").Hint("sudo btrmesh protect")
	}
	for _, root := range s {
		own := seq.Filter(selected, func(t state.Task) bool { return root.is(t.PoolName, t.Share) })
		isPlanned := slices.ContainsFunc(planned, func(c control.SyncCopy) bool { return root.is(root.pool, c.Share) })
		switch {
		case isPlanned || slices.ContainsFunc(own, isEnabled):
		case len(own) > 0:
			return fail.TaskDisabled(own[0].Name)
		default:
			return control.Errorf(control.CodeTaskNotFound, "%s is not protected yet.", root.given).
				Hint(shell.Command("sudo btrmesh protect %s", root.given))
		}
	}
	return nil
}

func (a *API) findSyncScope(ctx context.Context, given []string) (syncScope, error) {
	all, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, err
	}
	var scope syncScope
	for _, name := range given {
		root := syncRoot{given: name}
		pool, share, notFound := a.FindShare(ctx, name)
		own := seq.Filter(all, func(t state.Task) bool { return notFound == nil && t.Pool == pool.UUID && t.ShareUUID == share.UUID })
		if notFound == nil {
			root.pool = pool.Name
			root.names = []string{share.Name}
		} else if own = tasksOfShare(all, name); len(own) == 0 || control.AsError(notFound).Code == control.CodeAmbiguous {
			return nil, notFound
		}
		for _, t := range seq.Filter(own, func(t state.Task) bool { return t.Phase != task.Archived }) {
			root.pool = cmp.Or(root.pool, t.PoolName)
			root.names = append(root.names, t.Share)
		}
		scope = append(scope, root)
	}
	return scope, nil
}

// applyPolicies creates the tasks that policies still lack, and returns the copies that have no task afterwards.
// In a dry run, those include the copies that would get one.
func (a *API) applyPolicies(ctx context.Context, scope syncScope, dry bool) ([]control.SyncCopy, error) {
	result, err := a.svc.Policies.ReconcileNow(ctx, dry)
	if err != nil {
		return nil, err
	}
	var copies []control.SyncCopy
	for _, p := range result.Placed {
		if dry && scope.has(p.Share.PoolName, p.Share.Name) {
			copies = append(copies, control.SyncCopy{Share: p.Share.Name, Place: a.svc.View.Target(p.Target)})
		}
	}
	for _, g := range result.Short {
		if !scope.has(g.Share.PoolName, g.Share.Name) {
			continue
		}
		problem, hint := a.svc.View.Shortage(g)
		e := control.Errorf(control.CodeSyncIncomplete, "a copy has no place: %s.", problem)
		if hint != "" {
			e = e.Hint(hint)
		}
		copies = append(copies, control.SyncCopy{Share: g.Share.Name, Result: control.ResultFailed, Error: e})
	}
	return copies, nil
}

// omittedParts returns the nested subvolumes that no task copies.
func (a *API) omittedParts(ctx context.Context, scope syncScope) ([]control.SyncCopy, error) {
	inv, err := a.svc.Inventory.Refresh(ctx, peers.SurveyTime)
	if err != nil {
		return nil, err
	}
	var copies []control.SyncCopy
	for _, p := range health.Assess(inv, a.Now()) {
		if p.Share.Appliance != a.Me || !scope.has(p.PoolName, p.Name) {
			continue
		}
		for _, part := range p.Omits {
			e := control.Errorf(control.CodeSyncIncomplete, "no task copies this nested subvolume.").Hint("btrmesh status")
			copies = append(copies, control.SyncCopy{Share: p.Name + "/" + part, Result: control.ResultFailed, Error: e})
		}
	}
	return copies, nil
}

// appendUnlisted appends the copies of the shares that list does not mention.
func appendUnlisted(list, more []control.SyncCopy) []control.SyncCopy {
	for _, c := range more {
		if !slices.ContainsFunc(list, func(other control.SyncCopy) bool { return other.Share == c.Share }) {
			list = append(list, c)
		}
	}
	return list
}

func (a *API) syncProgress(all []tasks.Syncing) control.Sync {
	progress := control.Sync{Tasks: int64(len(all))}
	isActive := false
	for _, one := range all {
		var run control.Run
		if one.Run.Number != 0 && one.State != tasks.SyncUnreachable {
			run = a.svc.View.Run(one.Run)
		}
		done := one.EarlierBytes + run.AppliedBytes
		progress.DoneBytes += done
		progress.EstimateBytes += done
		switch {
		case one.State != tasks.SyncPending:
			progress.EndedTasks++
		case run.Number == 0:
			progress.Waiting = cmp.Or(progress.Waiting, one.Reason)
		default:
			isActive = true
			progress.EstimateBytes += max(0, run.EstimateBytes-run.AppliedBytes)
			if run.BytesPerSecond != nil {
				progress.BytesPerSecond += *run.BytesPerSecond
			}
		}
	}
	if isActive {
		progress.Waiting = ""
	}
	return progress
}

func (a *API) syncCopy(one tasks.Syncing) control.SyncCopy {
	t := one.Task
	shown := control.SyncCopy{Share: t.Share, Task: t.Name, Result: control.ResultFailed}
	if !t.LocalOnly {
		shown.Place = a.Peers.NameOf(t.Target) + ":" + t.TargetPool
	}
	switch one.State {
	case tasks.SyncPending:
		shown.Result = ""
	case tasks.SyncCopied:
		run := a.svc.View.Run(one.Run)
		shown.Result = run.Result
		shown.Bytes = one.EarlierBytes + run.AppliedBytes
		if shown.Bytes > 0 {
			shown.Result = control.ResultOK
		}
	case tasks.SyncFailed, tasks.SyncUnreachable:
		shown.Error = a.runError(one)
	case tasks.SyncBlocked:
		shown.Error = a.blockedError(t, one.Reason)
	case tasks.SyncAway:
		shown.Result = control.ResultAway
	case tasks.SyncRetired:
		shown.Error = control.Errorf(control.CodeSyncIncomplete, "its task was stopped during the sync, and no other place took the copy.").
			Hint("sudo btrmesh sync")
	case tasks.SyncRefused, tasks.SyncOffline:
		shown.Error = control.AsError(one.Err)
	}
	return shown
}

// runError explains why the run of a sync failed.
func (a *API) runError(one tasks.Syncing) *control.Error {
	e := fail.OfRun(a.svc.View.Run(one.Run))
	if len(e.Hints) > 0 || !contact.WasLost(one.Run) {
		return e
	}
	if one.Task.Target != a.Me {
		e = e.Hint(shell.Command("btrmesh ping %s", a.Peers.NameOf(one.Task.Target)))
	}
	return e.Hint("the copy is retried automatically; to retry it now: sudo btrmesh sync")
}

// blockedError explains why t cannot run. If its local target pool is unusable, the hints of that pool come first.
func (a *API) blockedError(t state.Task, reason string) *control.Error {
	e := control.Errorf(control.CodeSyncIncomplete, "%s.", strings.TrimSuffix(reason, "."))
	disk, isListed := a.Engine.Pools.Named(t.TargetPool)
	if t.Target == a.Me && isListed && disk.Obstacle() != "" {
		for _, hint := range disk.Hints {
			e = e.Hint(hint)
		}
	}
	return e.Hint(shell.Command("btrmesh task show %s", t.Name))
}

// requireOneDisk fails the copies of the shares whose places are all away. copies corresponds to all.
func requireOneDisk(all []tasks.Syncing, copies []control.SyncCopy) {
	hasPlace := map[btrfs.UUID]bool{}
	for _, one := range all {
		if one.State != tasks.SyncAway && !one.Task.LocalOnly {
			hasPlace[one.Task.ShareUUID] = true
		}
	}
	for i, one := range all {
		if one.State == tasks.SyncAway && !hasPlace[one.Task.ShareUUID] {
			copies[i].Error = control.Errorf(control.CodePoolAbsent, "the disk is not mounted, and no other place took the copy.").
				Hint("plug in and mount a disk, then: sudo btrmesh sync")
		}
	}
}

// failsSync reports whether a copy makes the sync fail. It is the only place that decides this.
func failsSync(c control.SyncCopy) bool { return c.Error != nil }

// maxSyncHints limits the hints of a failed sync, which may have one for each share.
const maxSyncHints = 4

// syncError names each place and cause once, with the shares that it affects. It returns nil if nothing failed.
func syncError(copies []control.SyncCopy) *control.Error {
	type cause struct{ place, text string }
	failed := seq.Filter(copies, failsSync)
	if len(failed) == 0 {
		return nil
	}
	var causes []cause
	var hints []string
	shares := map[cause][]string{}
	for _, c := range failed {
		key := cause{c.Place, c.Error.Msg}
		if shares[key] == nil {
			causes = append(causes, key)
			hints = append(hints, seq.Filter(c.Error.Hints, func(hint string) bool { return !slices.Contains(hints, hint) })...)
		}
		shares[key] = append(shares[key], c.Share)
	}
	e := control.Errorf(control.CodeSyncIncomplete, "not everything was copied.")
	for _, key := range causes {
		subject := btrfs.Some(shares[key])
		if key.place != "" {
			subject += " → " + key.place
		}
		e = e.Fact("%s: %s", subject, key.text)
	}
	for _, hint := range hints[:min(len(hints), maxSyncHints)] {
		e = e.Hint(hint)
	}
	return e
}
