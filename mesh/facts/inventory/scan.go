package inventory

import (
	"bytes"
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// scan makes the report of this appliance.
func (svc *Service) scan(ctx context.Context) (Report, error) {
	report := Report{At: svc.Now()}
	table, err := state.Read(svc.Store, shares.Read)
	if err != nil {
		return Report{}, err
	}
	// A share counts as lost until its recovery is complete.
	table.Tasks = slices.DeleteFunc(table.Tasks, func(t state.Task) bool { return t.Recovering && lifecycle.PhaseOf(t) == task.Disabled })
	tasks := table.Tasks
	intent := svc.currentIntent()
	report.Goals = currentGoals(intent.Goals, table)
	report.Skipped = intent.Skipped[:min(len(intent.Skipped), maxEntries)]
	if report.ServiceOn, err = svc.Store.ServiceOn(); err != nil {
		return Report{}, err
	}
	if report.Policies, err = state.Read(svc.Store, (*state.Tx).Policies); err != nil {
		return Report{}, err
	}
	replicas, err := svc.List(ctx)
	if err != nil {
		return Report{}, err
	}
	for _, v := range svc.Pools.Places() {
		failed := slices.ContainsFunc(replicas.Gaps, func(gap model.Gap) bool { return gap.Pool == v.Name })
		report.Pools = append(report.Pools, Pool{
			UUID: v.UUID, Name: v.Name, Complete: !failed, Unplugged: v.IsUnplugged(), Busy: svc.Pools.IsBusy(ctx, v), Silent: v.IsSilent(),
			Blocked: v.Refuses || (!v.There.UUID.IsZero() && !v.IsOpen() && !v.IsSilent()),
		})
	}
	for _, r := range replicas.Items {
		report.Copies = append(report.Copies, svc.Describe(r, report.At))
	}
	clock := svc.Clock.Read()
	for _, t := range tasks {
		entry := svc.Task(t).Of(table.Of(t))
		if entry.Failing {
			entry.Failure, entry.TargetOff = svc.failure(t)
		}
		entry.Fault = svc.faultOf(t)
		if entry.IsSendingLast() {
			entry.Searched = openfiles.Checked(svc.Runs.Searched(t.Name))
		}
		if t.MayBeAway() { // a step back of the clock must not lengthen the disk's leave
			entry.CreatedAt = clock.Earliest(t.Created)
			entry.AsOf = clock.Earliest(entry.AsOf)
			entry.Due = svc.isDue(t)
		}
		report.Tasks = append(report.Tasks, entry)
	}
	svc.markFirstCopies(report.Tasks, tasks)
	if err := svc.relateDisks(report.Tasks); err != nil {
		return Report{}, err
	}
	inspected := map[btrfs.UUID]bool{}
	machine := svc.newMachine()
	svc.Pools.Each(ctx, func(p *pools.Pool) error {
		svc.inspectShares(ctx, p, table, &report)
		if err := svc.addAlarms(ctx, p, tasks, &report); err != nil {
			svc.Log.Warn("local snapshots not read", "pool", p.Name, "err", err)
			return err
		}
		if err := svc.observeMounts(ctx, p, report, &machine); err != nil {
			svc.Log.Warn("mounts not compared with shares", "pool", p.Name, "err", err)
			return err
		}
		inspected[p.UUID] = true
		return nil
	})
	if report.Findings, err = svc.compare(machine, report); err != nil {
		return Report{}, err
	}
	report.markUncovered()
	for i, t := range tasks {
		if !inspected[t.Pool] {
			report.Tasks[i].Drift = Unreadable
		}
	}
	slices.SortFunc(report.Paused, func(a, b btrfs.UUID) int { return bytes.Compare(a[:], b[:]) })
	report.forgetFuture(svc.Now())
	return report, context.Cause(ctx)
}

// addAlarms adds the alarms and base positions of the tasks in one pool. The entries of report.Tasks correspond to tasks.
func (svc *Service) addAlarms(ctx context.Context, pool *pools.Pool, tasks []state.Task, report *Report) error {
	var indexes []int
	var inPool []state.Task
	for i, t := range tasks {
		if t.Pool == pool.UUID && lifecycle.KindOf(t).OfShare() {
			indexes = append(indexes, i)
			inPool = append(inPool, t)
		}
	}
	if len(inPool) == 0 {
		return nil
	}
	histories, err := svc.Catalog.In(pool).Histories(ctx, inPool)
	if err != nil {
		return err
	}
	for n, i := range indexes {
		report.Tasks[i].Alarms = model.Alarms(catalog.Snapshots(histories[n]))
		if base := slices.IndexFunc(histories[n], func(e catalog.Entry) bool { return e.Origin == tasks[i].Base }); base >= 0 {
			position := histories[n][base].Position()
			position.Epochs = position.Epochs.Recent()
			report.Tasks[i].BasePosition = position
		}
		for _, e := range histories[n] {
			if pin, _ := e.Pin(model.PinManual); pin.UniqueWork {
				report.Tasks[i].UniqueWork = append(report.Tasks[i].UniqueWork, e.Name)
			}
		}
		report.Tasks[i].Acknowledged = model.AcknowledgedChanges(catalog.Snapshots(histories[n]))
		report.Tasks[i].LatestChore = model.LatestChore(catalog.Snapshots(histories[n]))
	}
	return nil
}

// currentGoals updates the goals of the shares that have changed their subvolume, or have moved to another appliance,
// since the policies were last applied.
func currentGoals(goals []Goal, table shares.Table) []Goal {
	records := map[btrfs.UUID]state.Share{}
	for _, t := range seq.Filter(table.Tasks, func(t state.Task) bool { return t.Phase != task.Archived }) {
		s := table.Of(t)
		records[s.Subvolume] = s
		if len(s.Former) > 0 && records[s.Former[0]].Role == "" {
			records[s.Former[0]] = s
		}
	}
	goals = seq.Filter(goals, func(g Goal) bool { return !shares.HasMoved(records[g.Share.Subvolume].Role) })
	for i, g := range goals {
		if s := records[g.Share.Subvolume]; s.Name == g.Name {
			goals[i].Share.Subvolume = s.Subvolume
		}
	}
	return goals
}

// Task returns the entry for a local task, without the state of its share.
func (svc *Service) Task(t state.Task) Task {
	entry := Task{
		Name: t.Name, Kind: lifecycle.KindOf(t), Phase: lifecycle.PhaseOf(t), Settings: t.Settings, Policy: t.Policy, OfPlace: t.OfPlace,
		Share: ShareID{svc.Me, t.ShareUUID}, ShareName: t.Share, Pool: t.Pool, PoolName: t.PoolName,
		Scope: t.Scope, Excludes: t.Exclusions.Paths(),
		Target: t.Target, TargetPool: t.TargetPool, Key: ReplicaKey(t.Replica()), InodeFlags: btrfs.InodeFlags(t.InodeFlags),
		Base: t.Base, CommittedAt: t.CommittedAt, AsOf: svc.Fresh.Task(t), Failing: t.Failures > 0,
	}
	if entry.CommittedAt.IsZero() { // a record from before the field existed
		entry.CommittedAt = t.FreshAt
	}
	return entry
}

// Of returns t with the facts from the record of its share.
func (t Task) Of(s state.Share) Task {
	t.ID = s.ID
	t.Role = s.Role
	t.ReadOnly = s.ReadOnly
	t.Guard = shares.Guard(s)
	t.Routine = model.Routine(s.Routine)
	t.Former = s.Former
	t.WorkLeftAt = s.WorkLeftAt
	t.StandIn = !s.Home.IsZero() && s.Home == t.Target
	if s.TookOver.From == t.Target {
		t.TookOver = s.TookOver.Subvolume
		t.TookOverFrom = s.TookOver.Snapshot
	}
	return t
}

// failure returns the reason why the last run of t failed, unless it lost its connection.
func (svc *Service) failure(t state.Task) (reason string, targetOff bool) {
	last, err := state.Read(svc.Store, func(tx *state.Tx) (state.Run, error) {
		last, _, err := tx.LastRun(t.Name)
		return last, err
	})
	if err != nil {
		return err.Error(), false
	}
	// A run stays open if the target fails after the last byte, but it has the target's reason.
	isRefused := last.Code != "" && !contact.WasLost(state.Run{Code: last.Code})
	if contact.WasLost(last) && !isRefused {
		return "", false
	}
	return runs.ReasonOf(last).String(), last.Code == problem.CodeServiceOff
}
