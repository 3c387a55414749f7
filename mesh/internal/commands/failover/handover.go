package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/text/fail"
	"btrmesh/internal/text/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/commands/restore"
	"btrmesh/mesh/internal/commands/revert"
	"btrmesh/mesh/internal/commands/tasks"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/support/contact"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// HandoverRequest selects the shares of a handover.
type HandoverRequest struct {
	Target state.Peer
	// Shares lists local shares. None means those that came from Target in a failover, or if there are no such
	// shares, all that are replicated to it.
	Shares []revert.Target
}

// Handover returns the work of making shares read-only and sending their last changes.
func (svc *Service) Handover(req HandoverRequest) revert.Work {
	job := revert.NewJob("handover", revert.NamesOf(req.Shares), req.Target.ID)
	return svc.Reverts.NewWork(job, func(ctx context.Context, p restore.Progress, dry bool) (revert.Changes, error) {
		h := &handingOver{Service: svc, req: req, progress: p, dry: dry}
		err := h.run(ctx)
		return h.result, err
	})
}

// handingOver is one execution of a HandoverRequest.
type handingOver struct {
	*Service
	req      HandoverRequest
	progress restore.Progress
	dry      bool

	table  shares.Table // at the start
	result revert.Changes
}

func (h *handingOver) run(ctx context.Context) error {
	table, err := state.Read(h.Store, shares.Read)
	if err != nil {
		return err
	}
	h.table = table
	roots, err := h.selectTasks(ctx)
	if err != nil {
		return err
	}
	info, err := h.Contact.InfoOf(ctx, h.req.Target)
	if err != nil {
		return err
	}
	// The target of a failover has no grant on its source. The failback gives it, and the changes follow then.
	unsent := make([]bool, len(roots))
	for i, t := range roots {
		unsent[i] = lifecycle.PhaseOf(t) != task.HandedOver && !allows(info.Pools, t)
		if unsent[i] && !h.standsIn(t) {
			return fail.NotGranted(h.req.Target.Name, h.Name(), t.TargetPool)
		}
	}
	begun := make([]tasks.Handover, len(roots))
	for i, t := range roots {
		begun[i], err = h.begin(ctx, t, unsent[i])
		change := revert.Change{Share: t.Share, Pool: t.PoolName, Task: t.Name, Nested: len(begun[i].Nested), Err: err}
		change.Unchanged = lifecycle.PhaseOf(t) == task.HandedOver && begun[i].Unchanged
		change.Notices = h.FreezeNotices(begun[i].Share)
		if len(begun[i].Omitted) > 0 && !h.dry {
			change.Notices = append(change.Notices, restore.Notice{Kind: restore.Omitted, Names: begun[i].Omitted})
		}
		h.result.Shares = append(h.result.Shares, change)
	}
	for i := range roots {
		if change := &h.result.Shares[i]; change.Err == nil && !h.dry {
			change.Err = h.await(ctx, begun[i], unsent[i], change)
		}
	}
	if i := slices.Index(unsent, true); i >= 0 {
		notice := restore.Notice{Kind: restore.HandoverUnsent, Appliance: h.req.Target.Name, Pool: roots[i].TargetPool, Successor: h.Name()}
		h.result.Notices = append(h.result.Notices, notice)
	}
	h.result.Returning = slices.ContainsFunc(roots, h.standsIn)
	return h.result.Failure()
}

func allows(remote []wire.PoolInfo, t state.Task) bool {
	return slices.ContainsFunc(remote, func(p wire.PoolInfo) bool {
		return p.Name == t.TargetPool && p.Grant.Granted && contact.AllowedShares(p.Grant).Allows(t.Replica())
	})
}

// standsIn reports whether the share of t came from its target in a failover.
func (h *handingOver) standsIn(t state.Task) bool { return h.table.Of(t).Home == t.Target }

// selectTasks returns the task to the target of each outermost share.
func (h *handingOver) selectTasks(ctx context.Context) ([]state.Task, error) {
	byShare, err := h.tasksTo(ctx, h.req.Target.ID)
	if err != nil {
		return nil, err
	}
	wanted := h.req.Shares
	if len(wanted) == 0 {
		wanted = slices.Collect(maps.Keys(byShare))
		returning := seq.Filter(wanted, func(share revert.Target) bool { return h.standsIn(byShare[share]) })
		if len(returning) > 0 {
			wanted = returning
		}
	}
	wanted = slices.SortedFunc(slices.Values(wanted), func(a, b revert.Target) int {
		return cmp.Or(cmp.Compare(a.Share, b.Share), cmp.Compare(a.PoolName, b.PoolName))
	})
	var roots []state.Task
	for _, share := range wanted {
		t, found := byShare[share]
		if !found {
			return nil, h.errNotReplicated(share)
		}
		isIncluded := func(outer state.Task) bool {
			return outer.Pool == t.Pool && outer.TargetPool == t.TargetPool && nesting.Contains(outer.Share, t.Share)
		}
		if !slices.ContainsFunc(roots, isIncluded) {
			roots = append(roots, t)
		}
	}
	if len(roots) == 0 {
		return nil, control.Errorf(control.CodeTaskNotFound, "no share is replicated to %s.", h.req.Target.Name).Hint("btrmesh status")
	}
	return roots, nil
}

// errNotReplicated explains why a share has no task that could hand it over.
func (h *handingOver) errNotReplicated(share revert.Target) error {
	e := control.Errorf(control.CodeTaskNotFound, "%s is not replicated to %s.", share.Share, h.req.Target.Name)
	for _, t := range h.Inventory.ReportOf(h.Me).Tasks {
		switch {
		case t.Pool != share.Pool || t.ShareName != share.Share || t.Phase == task.Archived:
		case t.Drift == inventory.Deleted:
			return e.Fact("the share was deleted").Hint("btrmesh status")
		case shares.HasMoved(t.Role) && !t.IsGone():
			return e.Fact("another appliance has taken it over").Hint("btrmesh status")
		}
	}
	return e.Hint(shell.Command("sudo btrmesh protect %s --to %s", share.Share, h.req.Target.Name))
}

// tasksTo returns a task of each existing share that is replicated to a target. It prefers one that is in a handover.
func (h *handingOver) tasksTo(ctx context.Context, target certs.ID) (map[revert.Target]state.Task, error) {
	report, err := h.Inventory.Ask(ctx, h.Me)
	if err != nil {
		return nil, err
	}
	byShare := map[revert.Target]state.Task{}
	for _, listed := range report.Tasks {
		isLeftOver := listed.Phase == task.HandedOver && listed.Drift == inventory.Replaced
		isUsable := listed.Phase == task.Active || listed.Phase.InHandover()
		if listed.Target != target || listed.Kind != lifecycle.Replicate || !isUsable || listed.Drift == inventory.Deleted || isLeftOver {
			continue
		}
		t, err := state.Read(h.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(listed.Name) })
		if err != nil {
			return nil, err
		}
		t.Share = listed.ShareName
		share := revert.Target{Pool: t.Pool, PoolName: t.PoolName, Share: t.Share}
		if _, known := byShare[share]; !known || listed.Phase.InHandover() {
			byShare[share] = t
		}
	}
	return byShare, nil
}

// begin starts the handover of a share with all of its nested subvolumes.
func (h *handingOver) begin(ctx context.Context, t state.Task, unsent bool) (tasks.Handover, error) {
	ignore := func(string, uint64) error { return nil }
	planned, err := h.Tasks.HandOver(ctx, t, true, ignore)
	if err != nil {
		return tasks.Handover{}, err
	}
	if err := h.CheckStillHeld(ctx, planned); err != nil {
		return tasks.Handover{}, err
	}
	if h.dry {
		return planned, nil
	}
	for _, rel := range planned.Omitted {
		if err := h.addPart(ctx, t, rel, unsent); err != nil {
			return tasks.Handover{}, err
		}
	}
	if unsent {
		return h.Tasks.BeginHandover(ctx, t)
	}
	h.progress.Step("%s: sending the changes", t.Share)
	begun, err := h.Tasks.HandOver(ctx, t, false, ignore)
	if failed, isRun := asRunError(err); isRun {
		return tasks.Handover{}, runs.ToldOf(failed)
	}
	return begun, err
}

// CheckStillHeld fails if the target has lost a subvolume that was handed over earlier, because no run would send it again.
func (svc *Service) CheckStillHeld(ctx context.Context, planned tasks.Handover) error {
	members := append([]state.Task{planned.Task}, planned.Nested...)
	delivered := seq.Filter(members, func(t state.Task) bool { return lifecycle.PhaseOf(t) == task.HandedOver })
	if len(delivered) == 0 {
		return nil
	}
	target := svc.Peers.NameOf(planned.Task.Target)
	report, err := svc.Inventory.Ask(ctx, planned.Task.Target)
	if err != nil {
		return fmt.Errorf("list the replicas on %s: %w", target, err)
	}
	for _, t := range delivered {
		route := svc.Inventory.Task(t).Route()
		hasReplica := slices.ContainsFunc(report.Copies, func(c inventory.Copy) bool { return c.Route() == route })
		// The replica may be deleted once the share is live there.
		hasShare := slices.ContainsFunc(report.Tasks, func(there inventory.Task) bool {
			return there.ShareName == t.Share && there.Phase.Runs() && there.Drift != inventory.Deleted
		})
		if hasReplica || hasShare || !report.Covers(t.TargetPool) {
			continue
		}
		e := control.Errorf(control.CodeShareHandedOver, "%s was handed over, but %s no longer has its replica.", t.Share, target)
		return e.Fact("unless it is in use there, take it back and repeat the handover").
			Hint(shell.Command("sudo btrmesh task takeback %s", t.Name))
	}
	return nil
}

func asRunError(err error) (state.Run, bool) {
	failed, isRun := errors.AsType[*tasks.RunError](err)
	if !isRun {
		return state.Run{}, false
	}
	return failed.Run, true
}

// addPart gives a nested subvolume a task like that of the share around it.
func (h *handingOver) addPart(ctx context.Context, outer state.Task, rel string, unsent bool) error {
	pool, leave, err := h.Pools.Writable(ctx, outer.Pool, outer.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	share, err := pool.Share(ctx, path.Join(outer.Share, rel))
	if err != nil {
		return fmt.Errorf("find the nested subvolume %s: %w", rel, err)
	}
	if h.Keys.AreIn(pool, share) {
		return control.Usage("the nested subvolume %s contains the keys of btrmesh, so a handover does not send it.", share.Name).
			Fact("move the state directory out of the share")
	}
	ends := tasks.Ends{
		Pool: pool, Share: share, Origin: share.UUID, Target: h.req.Target, Settings: outer.Settings, Offline: unsent,
		Home: h.table.Of(outer).Home,
	}
	_, err = h.Tasks.Add(ctx, tasks.Request{Pool: outer.TargetPool}, ends, false)
	return err
}

// await waits until a share is read-only and, unless it is unsent, until the target has all of it.
func (h *handingOver) await(ctx context.Context, begun tasks.Handover, unsent bool, change *revert.Change) error {
	report := func(pending state.Task) error {
		h.progress.Step("%s: %s", pending.Share, h.waitingFor(pending))
		return nil
	}
	if unsent {
		if err := h.Tasks.AwaitFrozen(ctx, begun, report); err != nil {
			return err
		}
	} else {
		done, err := h.Tasks.AwaitHandover(ctx, begun, report)
		if err != nil {
			return err
		}
		change.Snapshot = done.Task.LastCommitted
	}
	return h.endStandIns(ctx, append([]state.Task{begun.Task}, begun.Nested...))
}

// waitingFor says why a task has not finished its handover.
func (h *handingOver) waitingFor(t state.Task) string {
	last, err := state.Read(h.Store, func(tx *state.Tx) (state.Run, error) {
		last, _, err := tx.LastRun(t.Name)
		return last, err
	})
	if err != nil || t.Failures == 0 || last.Code == "" || last.Code == control.CodeNotGranted {
		return "sending the last changes"
	}
	return "waiting, because " + restore.Reason(runs.ToldOf(last))
}

// endStandIns archives the tasks with which a failover protected some shares in the other places of their home.
func (h *handingOver) endStandIns(ctx context.Context, handedOver []state.Task) error {
	home := h.req.Target.ID
	for _, returned := range seq.Filter(handedOver, h.standsIn) {
		for _, t := range shares.TasksOf(h.table.Tasks, returned.ShareUUID) {
			isPlaceOfHome := slices.ContainsFunc(h.Inventory.ReportOf(home).Tasks, func(own inventory.Task) bool {
				return own.Target == t.Target && own.TargetPool == t.TargetPool
			})
			isThirdMember := !t.LocalOnly && t.Target != home && t.Target != h.Me
			if !isPlaceOfHome || !isThirdMember || t.Policy != "" {
				continue
			}
			if _, err := h.Tasks.Archive(ctx, t.Name, false); err != nil {
				return err
			}
		}
	}
	return nil
}
