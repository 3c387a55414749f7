package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/binding"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/internal/view"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// estimateTime limits the time spent estimating a first run.
const estimateTime = 5 * time.Second

// Ends are the resolved source and target of a new task.
type Ends struct {
	Pool     *pools.Pool // closed; only its name and UUID are used
	Share    btrfs.Share // for a relay, the newest snapshot of the replica
	Origin   btrfs.UUID  // of the share at its source
	From     certs.ID    // for a relay, the source of the replica
	Target   state.Peer
	Settings control.TaskSettings // defaults for those that the request omits
}

// newTask is a requested task with the facts gathered to validate it.
type newTask struct {
	Task     state.Task
	pool     *pools.Pool
	share    btrfs.Share
	target   state.Peer
	remote   wire.PoolInfo
	given    control.TaskSettings // as in the request
	replicas []inventory.Copy     // of this appliance in the target pool
	madeFrom receive.Received     // the received snapshot that the share was made from, if any
	bound    map[string]bool      // the existing tasks that resolve to the same share
}

// Add adds a task after checking that the target answers and grants the pool. If must
// is set, it also previews the first run and fails if it cannot.
func (svc *Service) Add(ctx context.Context, req control.AddTask, of Ends, must bool) (change control.TaskChange,
	first runs.Preview, err error,
) {
	// Ending ctx closes the pool, so a disconnecting caller must not end it. Every step has a
	// timeout.
	ctx, done := context.WithCancel(context.WithoutCancel(ctx))
	defer done()
	nt, err := svc.prepareTask(ctx, req, of)
	if err != nil {
		return change, first, err
	}
	asked := nt.Task
	put := func(tx *state.Tx) error {
		nt.Task = asked // the transaction may be retried
		if err := svc.nameTask(tx, &nt); err != nil {
			return err
		}
		if receive.CheckShareName(nt.Task.Replica()) != nil {
			return fail.ShareNameTooLong(nt.Task.Replica())
		}
		if only := nt.remote.Grant.Shares; len(only) > 0 && !slices.Contains(only, nt.Task.Replica()) {
			return fail.ShareNotGranted(nt.target.Name, svc.Name(), nt.Task.TargetPool, nt.Task.Replica())
		}
		return tx.PutTask(nt.Task)
	}
	if err := svc.Change(true, put); err != nil { // fail before the slow preview
		return change, first, err
	}
	foreign, err := nt.pool.ForeignOf(ctx, nt.share.UUID)
	if must || req.DryRun || len(foreign) > 0 {
		ahead, enough := context.WithTimeout(ctx, estimateTime)
		first, err = svc.Preview(ahead, nt.Task)
		enough()
	}
	if err != nil && must {
		return change, first, svc.Explainer(nt.target.ID, nt.Task).Explain(err)
	}
	if err != nil {
		svc.Log.Info("first run not previewed", "share", nt.share.Name, "err", err)
	}
	if slices.ContainsFunc(foreign, func(s btrfs.Snapshot) bool { return s.Name == first.Base }) {
		change.Base = first.Base
	}
	if req.DryRun {
		return control.TaskChange{Plan: svc.previewTask(nt, first, change.Base)}, first, nil
	}
	if err := svc.Change(false, put); err != nil {
		return change, first, err
	}
	event.TaskAdded(nt.Task.Name, nt.share.Name, nt.target.Name, nt.Task.TargetPool, nt.Task.EverySeconds).Publish(svc.Log)
	change.Task = new(svc.View.Task(nt.Task))
	change.Warnings = svc.shareWarnings(ctx, nt)
	svc.WakeUp()
	return change, first, nil
}

// shareWarnings returns warnings about the content and the quota groups of a new task's share.
func (svc *Service) shareWarnings(ctx context.Context, nt newTask) []string {
	content, contentErr := nt.pool.Warnings(ctx, nt.share)
	quotas, quotaErr := nt.pool.QuotaWarnings(nt.share)
	if err := errors.Join(contentErr, quotaErr); err != nil {
		svc.Log.Warn("share not fully checked", "share", nt.share.Name, "err", err)
	}
	return append(content, quotas...)
}

// prepareTask validates a request and claims the source pool. It does not store the task.
func (svc *Service) prepareTask(ctx context.Context, req control.AddTask, of Ends) (newTask, error) {
	settings := withDefaults(req.TaskSettings, of.Settings)
	if err := checkSettings(&settings); err != nil {
		return newTask{}, err
	}
	nt := newTask{share: of.Share, target: of.Target, given: req.TaskSettings, Task: state.Task{
		Settings: settings, Name: req.Name, Share: of.Share.Name, ShareUUID: of.Origin, Elsewhere: of.Share.Elsewhere,
		Pool: of.Pool.UUID, PoolName: of.Pool.Name, TargetPool: req.Pool,
		ReceivedFrom: of.From, Enabled: true, Created: time.Now().UTC(), NextRun: 1,
	}}
	if err := svc.checkTarget(ctx, &nt, req); err != nil {
		return nt, err
	}
	pool, leave, err := svc.UsePool(ctx, of.Pool.UUID, of.Pool.Name)
	if err != nil {
		return nt, err
	}
	context.AfterFunc(ctx, leave) // when the request is answered
	nt.pool = pool
	if nt.madeFrom, err = receivedParent(ctx, pool, nt.share); err != nil {
		return nt, err
	}
	nt.bound, err = svc.boundTo(ctx, pool, nt.Task)
	return nt, errors.Join(err, pool.Claim(svc.Me.String()))
}

// checkTarget asks the target whether it has and grants the pool, and which replicas it holds
// there.
func (svc *Service) checkTarget(ctx context.Context, nt *newTask, req control.AddTask) (err error) {
	if req.Name != "" && state.CheckTask(req.Name) != nil {
		return fail.BadName("a task", req.Name, nil, "--name NAME")
	}
	info, err := svc.InfoOf(ctx, nt.target)
	if err != nil {
		return err
	}
	var named []string // the target's pools, for error messages
	for _, p := range info.Pools {
		if named = append(named, fmt.Sprintf("%s, %s free", p.Name, control.Size(p.Free))); p.Name == req.Pool {
			nt.remote = p
		}
	}
	nt.Task.Target, nt.Task.TargetDisk = nt.target.ID, nt.remote.UUID
	switch {
	case nt.remote.Name == "":
		return fail.PoolNotFound(nt.target.Name, req.Pool, named)
	case nt.target.ID == svc.Me && nt.remote.UUID == nt.Task.Pool:
		return fail.SamePool(nt.share.Name, req.Pool, named)
	case nt.remote.Problem != "":
		return fail.RemotePoolAbsent(nt.target.Name, nt.remote.Problem)
	case !nt.remote.Grant.Granted:
		return fail.NotGranted(nt.target.Name, svc.Name(), req.Pool)
	}
	return svc.AskPeer(ctx, nt.target, func(ctx context.Context) error {
		report, err := svc.Inventory.Ask(ctx, nt.target.ID)
		nt.replicas = seq.Filter(report.Copies, func(c inventory.Copy) bool { return c.ID.Source == svc.Me && c.ID.Pool == nt.remote.UUID })
		return err
	})
}

// nameTask chooses a name for the task, unless one was given, and an unused name for its
// replica. It fails if the task name is taken or the share already has a task to that pool.
func (svc *Service) nameTask(tx *state.Tx, nt *newTask) error {
	all, err := tx.Tasks()
	if err != nil {
		return err
	}
	taken := map[string]bool{}
	for _, r := range nt.replicas {
		taken[string(r.ID.Key)] = r.Share != nt.Task.ShareUUID
	}
	for _, t := range all {
		there := t.Target == nt.Task.Target && t.TargetPool == nt.Task.TargetPool
		switch {
		case there && nt.Task.Name == "" && nt.continues(t):
			nt.Task.Name, nt.Task.ReplicaName, nt.Task.Created, nt.Task.NextRun = t.Name, t.ReplicaName, t.Created, t.NextRun
			nt.Task.RunRequested = time.Now().UTC()                          // do not wait for the old task's schedule
			if lifecycle.PhaseOf(t) != task.Disabled && nt.isFailbackOf(t) { // a failback, so the history is that of the same share
				nt.Task.Lineage = cmp.Or(t.Lineage, t.ShareUUID)
			}
			nt.Task.Settings = withDefaults(nt.given, t.Settings)
			return checkSettings(&nt.Task.Settings)
		case t.Name == nt.Task.Name, there && nt.bound[t.Name]:
			since := t.Changed
			if t.Enabled {
				since = time.Time{}
			}
			return fail.TaskExists(t.Share, svc.Peers.NameOf(t.Target), t.TargetPool, t.Name, since)
		case there:
			taken[t.Replica()] = true
		}
	}
	if nt.Task.Name == "" {
		nt.Task.Name = plan.TaskName(nt.Task.Share, nt.target.Name, func(name string) bool {
			return slices.ContainsFunc(all, func(t state.Task) bool { return t.Name == name })
		})
	}
	plain := nt.Task.PoolName + ":" + nt.Task.Share
	for n := 2; taken[nt.Task.Replica()]; n++ { // on a collision, try POOL:SHARE and then a number
		nt.Task.ReplicaName, plain = plain, fmt.Sprintf("%s:%s-%d", nt.Task.PoolName, nt.Task.Share, n)
	}
	for _, r := range nt.replicas {
		if string(r.ID.Key) == nt.Task.Replica() { // the default must not prune an existing history
			nt.Task.KeepTarget = cmp.Or(nt.given.KeepTarget, r.Settings.KeepTarget, nt.Task.KeepTarget)
		}
	}
	return checkSettings(&nt.Task.Settings)
}

// boundTo returns the names of the tasks that send the same share or replica as added.
func (svc *Service) boundTo(ctx context.Context, pool *pools.Pool, added state.Task) (map[string]bool, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	bound := map[string]bool{}
	for _, t := range all {
		switch {
		case t.Pool != added.Pool || t.ReceivedFrom != added.ReceivedFrom:
		case lifecycle.KindOf(t) != lifecycle.Replicate:
			bound[t.Name] = t.Received() == added.Received()
		case t.Enabled && t.Share == added.Share: // it may rebind to the share at its next run
			found, resolveErr := binding.Resolve(ctx, pool, svc.Store, t)
			bound[t.Name] = resolveErr == nil && found.Share.UUID == added.ShareUUID
		default:
			bound[t.Name] = t.ShareUUID == added.ShareUUID
		}
	}
	return bound, err
}

// receivedParent returns the received snapshot that share was made from, or the zero value.
func receivedParent(ctx context.Context, pool *pools.Pool, share btrfs.Share) (receive.Received, error) {
	if share.MadeFrom.IsZero() {
		return receive.Received{}, nil
	}
	replicas, err := pool.Replicas.Replicas(ctx)
	for _, r := range replicas {
		if i := slices.IndexFunc(r.Snapshots, func(s receive.Received) bool { return s.UUID == share.MadeFrom }); i >= 0 {
			return r.Snapshots[i], nil
		}
	}
	return receive.Received{}, err
}

// isFailbackOf reports whether the share descends from the promoted replica of old.
// Without that proof, retention must leave the history of old alone.
func (nt *newTask) isFailbackOf(old state.Task) bool {
	return slices.ContainsFunc(nt.replicas, func(c inventory.Copy) bool {
		promoted := c.Promotion.Subvolume
		descends := promoted == nt.madeFrom.ShareUUID || promoted == nt.madeFrom.Lineage
		return string(c.ID.Key) == old.Replica() && !promoted.IsZero() && descends
	})
}

// continues reports whether the new task takes over an old one that has stopped,
// because a copy of the old share has come back under the replica's name.
func (nt *newTask) continues(old state.Task) bool {
	phase := lifecycle.PhaseOf(old)
	// After a quick failback, the old task may not have noticed the promotion yet.
	stopped := !phase.Runs() || phase == task.TargetPromoted || nt.isFailbackOf(old)
	samePlace := old.Pool == nt.Task.Pool && old.Replica() == nt.Task.Share && lifecycle.KindOf(old) == lifecycle.Replicate
	isCopy := old.ShareUUID != nt.share.UUID && !nt.share.MadeFrom.IsZero()
	return stopped && samePlace && isCopy
}

// previewTask returns the plan of a dry run. base names another tool's snapshot that serves as
// the first parent, if any.
func (svc *Service) previewTask(nt newTask, first runs.Preview, base string) *control.Plan {
	t := nt.Task
	preview := control.TaskPreview{
		Name: t.Name, Share: t.Share, Pool: t.PoolName, Source: svc.Name(), Target: nt.target.Name, TargetPool: t.TargetPool,
		FreeBytes: view.Bytes(nt.remote.Free), Granted: nt.remote.Grant.Granted, QuotaBytes: view.UnlessZero(nt.remote.Grant.Quota),
		TaskSettings: t.Settings, FirstKind: "full", Starts: "at once", Base: base, EstimateBytes: view.UnlessZero(uint64(first.Bytes)),
	}
	if hours := plan.HoursOf(t.Settings).At(time.Now(), svc.Zone()); !hours.Run {
		preview.Starts = "at " + hours.Until.In(svc.Zone()).Format("15:04")
	}
	if nt.share.Referenced >= 0 {
		preview.ReferencedBytes = &nt.share.Referenced
	}
	would := &control.Plan{Would: "add task " + t.Name, Task: &preview, Actions: []control.Action{
		{Do: control.ActionCreate, Kind: "snapshot", Subject: fmt.Sprintf("%s on %s", t.Share, svc.Name())},
		{
			Do: control.ActionFull, Kind: "replica",
			Subject: fmt.Sprintf("%s@%s on %s", t.Replica(), svc.Name(), nt.target.Name), Note: "read-only, visible after the first run",
		},
	}}
	if first.Kind == state.Incremental {
		preview.FirstKind, would.Actions[1].Do = "incremental", control.ActionIncremental
	}
	there := pools.Room{
		Space: btrfs.Space{Total: nt.remote.Size, Free: nt.remote.Free}, Quota: nt.remote.Grant.Quota,
		Used: nt.remote.Grant.Used,
	}
	if no := there.Refuse(first.Bytes); no != nil {
		would.Refused = svc.Explainer(nt.target.ID, t).Explain(no)
	}
	return would
}
