package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/commands/restore"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/state/task"
)

// protectAll starts the replication of the shares that were taken over. replicas corresponds to t.result.Shares.
func (t *takingOver) protectAll(ctx context.Context, replicas []inventory.Replica) {
	var started []state.Task
	for i, r := range replicas {
		change := &t.result.Shares[i]
		if change.Err != nil {
			continue
		}
		t.progress.Step("%s: starting its replication", change.Share)
		own, err := t.protect(ctx, r, change)
		change.Err = err
		started = append(started, own...)
	}
	if t.dry || !t.reachable {
		return
	}
	t.progress.Step("sending the first changes to %s", t.req.Source.Name)
	err := t.Tasks.CatchUp(ctx, started)
	if err == nil {
		return
	}
	notice := t.explainFirstRun(err, started)
	t.result.Notices = append(t.result.Notices, notice)
	if _, isRefused := notice.Finding.(finding.ReturnNotGranted); isRefused {
		for i, change := range t.result.Shares {
			t.result.Shares[i].Targets = seq.Filter(change.Targets, func(name string) bool { return name != t.req.Source.Name })
		}
	}
}

// inheritTasks gives the shares that have failed back to the successor of their home the tasks and policies that they had there.
func (t *takingOver) inheritTasks(ctx context.Context) error {
	if t.dry || !slices.ContainsFunc(t.Inventory.ReportOf(t.req.Source.ID).Copies, t.isInherited) {
		return nil
	}
	if _, err := t.Inventory.Ask(ctx, t.Me); err != nil {
		return err
	}
	notices, err := t.Recovery.RecoverTasks(ctx, t.progress)
	t.result.Notices = append(t.result.Notices, notices...)
	return err
}

// isInherited reports whether a failback takes over the promotion of a replica that the predecessor of this appliance wrote.
func (t *takingOver) isInherited(c inventory.Copy) bool {
	return t.req.Back && c.ID.Source == t.Me && c.Inherited && c.State == inventory.Promoted
}

func (t *takingOver) explainFirstRun(err error, started []state.Task) finding.Notice {
	source := t.req.Source.Name
	if failed, isRun := asRunError(err); isRun {
		if failed.Code == problem.CodeNotGranted {
			return finding.Of(finding.ReturnNotGranted{Appliance: source, Pool: started[0].TargetPool, Successor: t.Name()})
		}
		err = runs.ToldOf(failed)
	}
	return finding.Of(finding.FirstRunFailed{Appliance: source, Problem: restore.Reason(err)})
}

// protect gives each subvolume of a share a task to the source, and returns those tasks. While the source is away,
// it also adds tasks to the other places in which the source kept the share.
func (t *takingOver) protect(ctx context.Context, r inventory.Replica, change *revert.Change) ([]state.Task, error) {
	source := t.req.Source
	var others []inventory.Task
	if !t.reachable && !t.req.Back {
		siblings := t.Holders.Describe(r).Siblings
		if r.ID.Source != source.ID {
			siblings = t.tasksAtOrigin(r, source.ID)
		}
		others = seq.Filter(siblings, func(sibling inventory.Task) bool {
			return sibling.Target != t.Me && sibling.Target != source.ID && t.Members.Has(sibling.Target)
		})
	}
	isHome := func(own state.Task) bool { return own.Pool == r.ID.Pool && t.returnsFromRelay(r, own) }
	if t.req.Back && slices.ContainsFunc(t.table.Tasks, isHome) {
		return nil, nil // its own tasks have never stopped
	}
	isMember := t.Members.Has(source.ID)
	if isMember {
		change.Targets = append(change.Targets, source.Name)
	}
	if t.dry {
		for _, sibling := range others {
			change.Targets = append(change.Targets, t.Peers.NameOf(sibling.Target))
		}
		return nil, nil
	}
	r, err := t.reread(ctx, r)
	if err != nil {
		return nil, err
	}
	var back []state.Task
	if isMember {
		err := t.reverse(ctx, r, source, func(part reversal) error {
			if isExcluded, err := t.isExcluded(r, part.Ends); isExcluded || err != nil {
				return err
			}
			added, err := t.sendBack(ctx, part)
			if err == nil {
				back = append(back, added)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	for _, sibling := range others {
		holder := t.Peers.NameOf(sibling.Target)
		if err := t.sendTo(ctx, r, sibling); err != nil {
			change.Notices = append(change.Notices, finding.Of(finding.HolderUnavailable{Appliance: holder, Problem: restore.Reason(err)}))
		} else {
			change.Targets = append(change.Targets, holder)
		}
	}
	return back, nil
}

// isExcluded reports whether the task or policy that sends the share of root to the source leaves out one of its parts.
func (t *takingOver) isExcluded(root inventory.Replica, part tasks.Ends) (bool, error) {
	i := slices.IndexFunc(t.table.Tasks, func(own state.Task) bool {
		// After the loss of a disk, the task is bound to the returned share only after its parts have their tasks.
		willResume := own.Pool == root.ID.Pool && t.table.Of(own).ID == root.NewestEntry().ShareID()
		mayExclude := own.Policy != "" || own.Exclusions != ""
		return mayExclude && own.Phase != task.Archived && own.Target == t.req.Source.ID && willResume
	})
	outer, found, err := t.taskTo(tasks.Ends{Origin: root.Promoted.UUID}, t.req.Source.ID)
	if err != nil || (!found && i < 0) {
		return false, err
	}
	if !found {
		outer = t.table.Tasks[i]
	}
	policies, err := state.Read(t.Store, (*state.Tx).Policies)
	if err != nil {
		return false, fmt.Errorf("read policies: %w", err)
	}
	return inventory.Report{Policies: policies}.LeavesOut(t.Inventory.Task(outer), part.Share.Name), nil
}

// reread returns a replica as it is after its promotion.
func (t *takingOver) reread(ctx context.Context, r inventory.Replica) (inventory.Replica, error) {
	all, err := t.Inventory.ListInPools(ctx)
	if err != nil {
		return inventory.Replica{}, fmt.Errorf("list replicas: %w", err)
	}
	i := slices.IndexFunc(all.Items, func(now inventory.Replica) bool { return now.ID == r.ID && now.Promoted != nil })
	if i < 0 {
		return inventory.Replica{}, fmt.Errorf("the promotion of %s was undone meanwhile", r.Address)
	}
	return all.Items[i], nil
}

// sendBack returns the task that replicates a subvolume to the source, and adds it if there is none.
func (t *takingOver) sendBack(ctx context.Context, part reversal) (state.Task, error) {
	if ctx.Err() != nil {
		return state.Task{}, context.Cause(ctx)
	}
	if existing, found, err := t.taskTo(part.Ends, t.req.Source.ID); found || err != nil {
		return existing, err
	}
	request := tasks.Request{Pool: cmp.Or(part.Pool, part.Replica.Pool.Name)}
	ends := t.asStandIn(part.Ends)
	ends.Offline = !t.reachable
	added, err := t.Tasks.Add(ctx, request, ends, false)
	if err != nil && !ends.Offline && problem.AsError(err).Code != problem.CodeTaskExists {
		// The source may lack the grant or the pool. The task waits for them, and status says so.
		ends.Offline = true
		added, err = t.Tasks.Add(ctx, request, ends, false)
	}
	if err == nil && added.Resumed { // it has the home of the share that it replaces
		err = t.Tasks.SetHome(added.Task.Name, ends.Home)
	}
	return added.Task, err
}

// sendTo replicates a promoted share to another target of its source.
func (t *takingOver) sendTo(ctx context.Context, r inventory.Replica, sibling inventory.Task) error {
	return t.reverse(ctx, r, t.req.Source, func(part reversal) error {
		if _, found, err := t.taskTo(part.Ends, sibling.Target); found || err != nil {
			return err
		}
		ends := t.asStandIn(part.Ends)
		ends.Target = state.Peer{ID: sibling.Target, Name: t.Peers.NameOf(sibling.Target)}
		ends.Settings = sibling.Settings
		_, err := t.Tasks.Add(ctx, tasks.Request{Pool: sibling.TargetPool}, ends, false)
		return err
	})
}

func (t *takingOver) asStandIn(ends tasks.Ends) tasks.Ends {
	ends.Settings.EverySeconds = cmp.Or(ends.Settings.EverySeconds, defaultEverySeconds)
	if t.req.Back {
		ends.Home = certs.ID{}
	}
	return ends
}

// taskTo returns an enabled task that sends the share of ends to a target.
func (t *takingOver) taskTo(ends tasks.Ends, target certs.ID) (state.Task, bool, error) {
	all, err := state.Read(t.Store, (*state.Tx).Tasks)
	if err != nil {
		return state.Task{}, false, fmt.Errorf("read tasks: %w", err)
	}
	for _, own := range all {
		if own.Enabled && own.ShareUUID == ends.Origin && own.Target == target {
			return own, true, nil
		}
	}
	return state.Task{}, false, nil
}
