package failover

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// HandoverRequest selects the shares of a handover.
type HandoverRequest struct {
	Target state.Peer
	Pool   string // on Target; optional
	// Shares lists local shares. None means those that came from Target in a failover, or if there are no such
	// shares, all that are replicated to it.
	Shares []revert.Target
}

// Handover returns the work of making shares read-only and sending their last changes.
func (svc *Service) Handover(req HandoverRequest) revert.Work {
	type options struct {
		target certs.ID
		pool   string
	}
	job := revert.NewJob("handover", revert.NamesOf(req.Shares), options{req.Target.ID, req.Pool})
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
	wanted, err := h.selectShares(ctx)
	if err != nil {
		return err
	}
	info, err := h.Contact.InfoOf(ctx, h.req.Target)
	if err != nil {
		return err
	}
	if wanted, err = h.recordStandIns(ctx, wanted); err != nil {
		return err
	}
	if h.table, err = state.Read(h.Store, shares.Read); err != nil {
		return err
	}
	links, roots, err := h.linksOf(ctx, wanted)
	if err != nil || len(links) == 0 {
		return err
	}
	// The target of a failover has no grant on its source. The failback gives it, and the changes follow then.
	unsent := make([]bool, len(roots))
	var ungranted []string // pools
	for i, t := range roots {
		unsent[i] = lifecycle.PhaseOf(t) != task.HandedOver && !allows(info.Pools, t)
		if unsent[i] && !links[i].LeadsHome() {
			return fail.NotGranted(h.req.Target.Name, h.Name(), t.TargetPool)
		}
		if unsent[i] && !slices.Contains(ungranted, t.TargetPool) {
			ungranted = append(ungranted, t.TargetPool)
		}
	}
	begun, failures := h.beginAll(ctx, roots, unsent)
	for i, t := range roots {
		change := revert.Change{Share: t.Share, Pool: t.PoolName, Task: t.Name, Nested: len(begun[i].Nested), Err: failures[i]}
		change.Unchanged = lifecycle.PhaseOf(t) == task.HandedOver && begun[i].Unchanged
		change.StaysWritable = begun[i].Share.StaysWritable()
		if len(begun[i].Omitted) > 0 && !h.dry {
			change.Notices = append(change.Notices, finding.Of(finding.Omitted{Parts: begun[i].Omitted}))
		}
		h.result.Shares = append(h.result.Shares, change)
	}
	for i := range roots {
		if change := &h.result.Shares[i]; change.Err == nil && !h.dry {
			change.Err = h.await(ctx, begun[i], unsent[i], change)
		}
	}
	for _, pool := range ungranted {
		notice := finding.Of(finding.HandoverUnsent{Appliance: h.req.Target.Name, Pool: pool, Successor: h.Name()})
		h.result.Notices = append(h.result.Notices, notice)
	}
	h.result.Next = h.adviser().AfterHandover(h.withLatestReports(links), len(h.req.Shares) == 0)
	return h.result.Failure()
}

// withLatestReports returns the links in a tree that includes the answers to checkStillHeld, which show an earlier takeover.
func (h *handingOver) withLatestReports(links []sharetree.Link) (latest []sharetree.Link) {
	tree := h.treeWith(h.req.Target)
	for _, l := range links {
		if found, exists := tree.LinkOf(l.Task); exists {
			latest = append(latest, found)
		}
	}
	return latest
}

func allows(remote []wire.PoolInfo, t state.Task) bool {
	return slices.ContainsFunc(remote, func(p wire.PoolInfo) bool {
		return p.Name == t.TargetPool && p.Grant.Granted && contact.AllowedShares(p.Grant).Allows(t.Replica())
	})
}

// standsIn reports whether the share of t came from its target in a failover.
func (h *handingOver) standsIn(t state.Task) bool { return h.table.Of(t).Home == t.Target }

// recordStandIns completes the failover of those shares that were promoted by hand: it gives them their tasks to the target, and
// stores that they stand in for it. It returns the selection as it is afterwards.
func (h *handingOver) recordStandIns(ctx context.Context, wanted []*sharetree.Share) ([]*sharetree.Share, error) {
	home := h.req.Target
	unrecorded := seq.Filter(wanted, func(s *sharetree.Share) bool {
		return s.StandsInFor(home.ID) && !s.HasRecordedHome() && s.IsInUse()
	})
	if h.dry || len(unrecorded) == 0 {
		return wanted, nil
	}
	failover := &takingOver{Service: h.Service, req: TakeoverRequest{Source: home}, reachable: true}
	for _, whole := range sharetree.Outermost(unrecorded) {
		replica := inventory.Replica{ID: whole.PromotedFrom.ID, Address: whole.PromotedFrom.Address}
		back, err := failover.protect(ctx, replica, new(revert.Change))
		if err != nil {
			return nil, err
		}
		for _, t := range back {
			if err := h.Tasks.SetHome(t.Name, home.ID); err != nil {
				return nil, err
			}
		}
	}
	return h.selectShares(ctx)
}

func (h *handingOver) selectShares(ctx context.Context) ([]*sharetree.Share, error) {
	tree, err := h.rescan(ctx, h.req.Target)
	if err != nil {
		return nil, err
	}
	return toHandOver(tree, h.Me, h.req)
}

// linksOf returns the link to the target of each whole share, with its stored task. A dry run lists the shares that lack one in its result.
func (h *handingOver) linksOf(ctx context.Context, wanted []*sharetree.Share) (links []sharetree.Link, stored []state.Task, err error) {
	for _, s := range wanted {
		if l, isSent := s.HandoverLink(h.req.Target.ID, h.req.Pool); isSent {
			links = append(links, l)
		} else if !h.dry {
			return nil, nil, fmt.Errorf("%s has no task to %s", s.Name, h.req.Target.Name)
		} else {
			change := revert.Change{Share: s.Name, Pool: s.PoolName, Nested: len(s.WithParts()) - 1}
			if change.StaysWritable, err = h.staysWritable(ctx, s); err != nil {
				return nil, nil, err
			}
			h.result.Shares = append(h.result.Shares, change)
		}
	}
	links = sharetree.Carriers(links)
	for _, l := range links {
		t, err := state.Read(h.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(l.Name) })
		if err != nil {
			return nil, nil, err
		}
		t.Share = l.ShareName
		stored = append(stored, t)
	}
	return links, stored, nil
}

// beginAll calls begin for one share after another. An undo can stop each until it has begun.
func (h *handingOver) beginAll(ctx context.Context, roots []state.Task, unsent []bool) (begun []tasks.Handover, failures []error) {
	pending := &h.pending
	if h.dry {
		pending = new(pendingHandovers) // there is nothing to undo
	}
	begun = make([]tasks.Handover, len(roots))
	for i, one := range pending.add(roots) {
		failures = append(failures, pending.begin(ctx, one, func(ctx context.Context) (err error) {
			begun[i], err = h.begin(ctx, one.root, unsent[i])
			return err
		}))
	}
	return begun, failures
}

// begin starts the handover of a share with all of its nested subvolumes.
func (h *handingOver) begin(ctx context.Context, t state.Task, unsent bool) (tasks.Handover, error) {
	ignore := func(string, uint64) error { return nil }
	planned, err := h.Tasks.HandOver(ctx, t, true, ignore)
	if err != nil {
		return tasks.Handover{}, err
	}
	if err := h.checkStillHeld(ctx, planned); err != nil {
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

// checkStillHeld fails if the target has lost a subvolume that was handed over earlier, because no run would send it again.
func (svc *Service) checkStillHeld(ctx context.Context, planned tasks.Handover) error {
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
		e := problem.Errorf(problem.CodeShareHandedOver, "%s was handed over, but %s no longer has its replica.", t.Share, target)
		return e.Fact("unless it is in use there, undo and repeat the handover").
			Hint(step.UndoHandover(t.PoolName + ":" + t.Share))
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
		return problem.Usage("the nested subvolume %s contains the keys of btrmesh, so a handover does not send it.", share.Name).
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
func (h *handingOver) waitingFor(t state.Task) phrase.Text {
	if files := h.Runs.Searched(t.Name); files > 0 {
		return phrase.Of(openfiles.Checked(files).String())
	}
	last, err := state.Read(h.Store, func(tx *state.Tx) (state.Run, error) {
		last, _, err := tx.LastRun(t.Name)
		return last, err
	})
	if err != nil || t.Failures == 0 || last.Code == "" || last.Code == problem.CodeNotGranted {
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
			if err := h.Tasks.ArchiveAlone(ctx, t.Name); err != nil {
				return err
			}
		}
	}
	return nil
}
