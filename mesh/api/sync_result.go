package api

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// adviseOnMissing gives the copies of missing shares the hints of status. A run cannot tell why its share is gone,
// and no run notices it while the place is away.
func (a *API) adviseOnMissing(copies []control.SyncCopy, assessed []health.Protection) {
	missing := seq.Filter(assessed, func(p health.Protection) bool { return p.Status == health.Deleted })
	outline := sharetree.Arrange(missing, func(p health.Protection) (string, string) { return p.PoolName, p.Name })
	failed := map[string]*control.SyncCopy{} // by task
	for i, c := range copies {
		if c.Error != nil && (c.Result == control.ResultAway || slices.Contains(missingShareCodes, c.Error.Code)) {
			failed[c.Task] = &copies[i]
		}
	}
	for i, p := range missing {
		whole := append(outline.Of(i).Around(), p)[0] // its parts come back with it
		for _, t := range p.Tasks {
			c := failed[t.Name]
			if c == nil {
				continue
			}
			if c.Result == control.ResultAway && p.Severity != health.OK { // the return of the place would not help
				c.Error = problem.Errorf(problem.CodeShareNotFound, "%s", a.svc.View.ShareCondition(p).Text)
			}
			if steps := a.svc.View.Adviser.ForRunOfGone(whole, t, c.Error.Code == problem.CodeNotASubvolume); len(steps) > 0 {
				c.Error = copyOfError(c.Error)
				c.Error.Hints = steps
			}
		}
	}
}

// adviseOnAbsent adds the last resort to the failed copies whose places are absent. copies corresponds to ended.
func (a *API) adviseOnAbsent(ended []tasks.Syncing, copies []control.SyncCopy) {
	inv := a.svc.Inventory.Current()
	for i, one := range ended {
		if !failsSync(copies[i]) {
			continue
		}
		if steps := a.svc.View.Adviser.ForAbsentTarget(inv, a.svc.Inventory.Task(one.Task)); len(steps) > 0 {
			copies[i].Error = copyOfError(copies[i].Error)
			copies[i].Error.Hints = copies[i].Error.Hints.Append(steps...)
		}
	}
}

// missingShareCodes are the failures of a run whose share is deleted or replaced.
var missingShareCodes = []string{problem.CodeShareNotFound, problem.CodeNoCommonSnapshot, problem.CodeNotASubvolume}

// omittedParts returns the nested subvolumes that no task copies.
func omittedParts(assessed []health.Protection) (copies []control.SyncCopy) {
	for _, p := range assessed {
		for _, part := range p.Omits {
			e := problem.Errorf(problem.CodeSyncIncomplete, "no task copies this nested subvolume.").Hint(hint.Status)
			copies = append(copies, control.SyncCopy{Share: p.Name + "/" + part, Result: control.ResultFailed, Error: e})
		}
	}
	return copies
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
	left := map[string]int64{} // bytes by task
	for _, place := range a.svc.Progress.Latest() {
		isAwaited := func(one tasks.Syncing) bool {
			_, isUnfinished := place.LeftBytes[one.Task.Name]
			return isUnfinished && one.State == tasks.SyncPending
		}
		if slices.ContainsFunc(all, isAwaited) {
			progress.PlaceProgress = append(progress.PlaceProgress, a.svc.View.PlaceProgress(place))
			maps.Copy(left, place.LeftBytes)
		}
	}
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
			progress.EstimateBytes += left[one.Task.Name]
		default:
			isActive = true
			total := cmp.Or(run.EstimateBytes, run.AppliedBytes+left[one.Task.Name])
			progress.EstimateBytes += max(0, total-run.AppliedBytes)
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
		shown.Error = problem.Errorf(problem.CodeSyncIncomplete, "its task was stopped during the sync, and no other place took the copy.").
			Hint(hint.Sync)
	case tasks.SyncRefused, tasks.SyncOffline:
		shown.Error = problem.AsError(one.Err)
	}
	return shown
}

// markSyncedParts names the share of each nested subvolume, even if the task of that share is disabled.
func (a *API) markSyncedParts(copies []control.SyncCopy, disabled []state.Task) {
	rows := slices.Clone(copies)
	for _, t := range disabled {
		rows = append(rows, a.syncCopy(tasks.Syncing{Task: t}))
	}
	sharetree.MarkParts(rows, func(row *control.SyncCopy) (string, string, *string) { return row.Place, row.Share, &row.PartOf })
	copy(copies, rows)
}

// runError explains why the run of a sync failed.
func (a *API) runError(one tasks.Syncing) *problem.Error {
	e := control.RunError(a.svc.View.Run(one.Run))
	if len(e.Hints) > 0 || !contact.WasLost(one.Run) {
		return e
	}
	if one.Task.Target != a.Me {
		e.Hints = apiview.SilentHints(a.Peers.NameOf(one.Task.Target))
	}
	return e.Hint(hint.Sync.Intro("the copy is retried automatically; to retry it now"))
}

// blockedError explains why t cannot run. If one of its local pools is unusable, the hints of that pool come first.
func (a *API) blockedError(t state.Task, reason string) *problem.Error {
	e := problem.Errorf(problem.CodeSyncIncomplete, "%s.", strings.TrimSuffix(reason, "."))
	local := []string{t.PoolName}
	if t.Target == a.Me {
		local = append(local, t.TargetPool)
	}
	for _, name := range slices.Compact(local) {
		if disk, isListed := a.Engine.Pools.Place(name); isListed && disk.Obstacle() != "" {
			e.Hints = append(e.Hints, disk.Hints...)
		}
	}
	if disk, isListed := a.Engine.Pools.Named(t.TargetPool); isListed {
		e.Hints = append(e.Hints, a.svc.Warnings.ExpectedDisk(disk, t).Hints...)
	}
	return e.Hint(hint.TaskShow.For(t.Name))
}

// failsSync reports whether a copy makes the sync fail. It is the only place that decides this.
func failsSync(c control.SyncCopy) bool { return c.Error != nil }

// maxSyncHints limits the hints of a failed sync, which may have one for each share. Others make room for a last resort.
const maxSyncHints = 4

// syncError names each place and cause once, with the shares that it affects. It returns nil if nothing failed.
func syncError(copies []control.SyncCopy) *problem.Error {
	type cause struct {
		place string
		text  phrase.Text
	}
	failed := seq.Filter(copies, failsSync)
	if len(failed) == 0 {
		return nil
	}
	var causes []cause
	var hints hint.List
	shares := map[cause][]string{}
	for _, c := range failed {
		key := cause{c.Place, c.Error.Msg}
		if shares[key] == nil {
			causes = append(causes, key)
			hints = append(hints, c.Error.Hints...).Unique()
		}
		shares[key] = append(shares[key], c.Share)
	}
	e := problem.Errorf(problem.CodeSyncIncomplete, "not everything was copied.")
	for _, key := range causes {
		subject := phrase.Of(btrfs.Some(shares[key]))
		if key.place != "" {
			subject += phrase.Sprintf(" → %s", phrase.PlaceAt(key.place))
		}
		e = e.Fact("%s: %s", subject, key.text)
	}
	hints, lastResorts := hints.SplitLastResorts()
	lastResorts = lastResorts[:min(len(lastResorts), maxSyncHints/2)]
	hints = hints[:min(len(hints), maxSyncHints-len(lastResorts))]
	for _, fix := range slices.Concat(hints, lastResorts) {
		e = e.Hint(fix)
	}
	return e
}
