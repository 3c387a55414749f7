package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/setting"
	"btrmesh/internal/shell"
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
	"btrmesh/mesh/say"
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

	Offline bool              // do not ask the target; the request must name the pool
	Adjust  func(*state.Task) // if set, completes the task before it is stored
}

// newTask is a requested task with the facts gathered to validate it.
type newTask struct {
	Task     state.Task
	pool     *pools.Pool
	share    btrfs.Share
	target   state.Peer
	remote   wire.PoolInfo
	given    control.AddTask
	replicas []inventory.Copy // of this appliance in the target pool
	madeFrom receive.Received // the received snapshot that the share was made from, if any
	bound    map[string]bool  // the existing tasks that resolve to the same share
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
		if of.Adjust != nil {
			of.Adjust(&nt.Task)
		}
		return tx.PutTask(nt.Task)
	}
	if err := svc.Store.Change(true, put); err != nil { // fail before the slow preview
		return change, first, err
	}
	asked.NextRun = nt.Task.NextRun // may come from an archived task, which freeName renames
	foreign, err := nt.pool.ForeignOf(ctx, nt.share.UUID)
	if !req.LocalOnly && !of.Offline && (must || req.DryRun || len(foreign) > 0) {
		ahead, enough := context.WithTimeout(ctx, estimateTime)
		first, err = svc.Preview(ahead, nt.Task)
		enough()
	}
	if err != nil && must {
		return change, first, svc.Contact.Explainer(nt.target.ID, nt.Task).Explain(err)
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
	if err := svc.freeName(ctx, req.Name, req.Dry); err != nil {
		return change, first, err
	}
	if err := svc.Store.Change(false, put); err != nil {
		return change, first, err
	}
	event.TaskAdded(nt.Task.Name, nt.share.Name, nt.target.Name, nt.Task.TargetPool, nt.Task.EverySeconds).Publish(svc.Log)
	change.Task = new(svc.View.Task(nt.Task))
	change.Warnings = svc.shareWarnings(ctx, nt)
	if req.LocalOnly {
		change.Warnings = append(change.Warnings, "local snapshots are lost with their disk; they are not a backup")
	}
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
	settings := withDefaults(req, of.Settings)
	if err := cmp.Or(setting.Check(&settings), checkLocalOnly(req.LocalOnly, settings)); err != nil {
		return newTask{}, err
	}
	nt := newTask{share: of.Share, target: of.Target, given: req, Task: state.Task{
		Settings: settings, Name: req.Name, Share: of.Share.Name, ShareUUID: of.Origin, Elsewhere: of.Share.Elsewhere,
		Pool: of.Pool.UUID, PoolName: of.Pool.Name, LocalOnly: req.LocalOnly,
		ReceivedFrom: of.From, Enabled: true, Created: time.Now().UTC(), NextRun: 1, LocalDays: true,
	}}
	if err := svc.checkTarget(ctx, &nt, req, of.Offline); err != nil {
		return nt, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, of.Pool.UUID, of.Pool.Name)
	if err != nil {
		return nt, err
	}
	context.AfterFunc(ctx, leave) // when the request is answered
	nt.pool = pool
	if nt.madeFrom, err = receivedParent(ctx, pool, nt.share); err != nil {
		return nt, err
	}
	nt.bound, err = svc.boundTo(ctx, pool, nt.Task)
	if err != nil || req.DryRun {
		return nt, err
	}
	return nt, pool.Claim(svc.Me.String())
}

// checkTarget asks the target whether it has and grants the pool, and which replicas it holds
// there.
func (svc *Service) checkTarget(ctx context.Context, nt *newTask, req control.AddTask, offline bool) (err error) {
	if err := CheckName(req.Name); req.Name != "" && err != nil {
		return err
	}
	if req.LocalOnly {
		nt.target.Name = "local"
		return nil
	}
	if offline && req.Pool == "" {
		return control.Usage("%s is offline, so its pool must be given.", nt.target.Name)
	}
	if offline {
		nt.Task.Target, nt.Task.TargetPool = nt.target.ID, req.Pool
		return nil
	}
	info, err := svc.Contact.InfoOf(ctx, nt.target)
	if err != nil {
		return err
	}
	if req.Pool, err = svc.choosePool(nt, info.Pools, req.Pool); err != nil {
		return err
	}
	nt.Task.TargetPool = req.Pool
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
	return svc.Contact.AskPeer(ctx, nt.target, func(ctx context.Context) error {
		report, err := svc.Inventory.Ask(ctx, nt.target.ID)
		nt.replicas = seq.Filter(report.Copies, func(c inventory.Copy) bool { return c.ID.Source == svc.Me && c.ID.Pool == nt.remote.UUID })
		return err
	})
}

// choosePool returns the name of the target pool. Without a given name, that is the only granted pool.
func (svc *Service) choosePool(nt *newTask, all []wire.PoolInfo, given string) (string, error) {
	var candidates []string
	for _, p := range all {
		usable := (p.Grant.Granted || len(all) == 1) && p.UUID != nt.Task.Pool
		if strings.EqualFold(p.Name, given) || (given == "" && usable) {
			candidates = append(candidates, p.Name)
		}
	}
	switch {
	case len(candidates) == 1:
		return candidates[0], nil
	case given != "":
		return given, nil
	case len(candidates) == 0:
		return "", control.Errorf(control.CodeNotGranted, "%s has no pool that %s may write into.", nt.target.Name, svc.Name()).
			Hint(shell.Command("on %s: sudo btrmesh pool allow POOL %s", nt.target.Name, svc.Name()))
	}
	return "", control.Usage("%s grants several pools: %s. Choose one with --pool.", nt.target.Name, strings.Join(candidates, ", "))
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
		if there && t.Phase == task.Archived && t.ShareUUID == nt.Task.ShareUUID {
			nt.Task.LocalDays = t.LocalDays // other buckets would prune the history that it continues
		}
		switch {
		case t.Phase == task.Archived && t.Name == nt.Task.Name:
			nt.Task.NextRun = t.NextRun // the target's history has the earlier numbers
		case t.Phase == task.Archived:
		case there && nt.Task.Name == "" && nt.continues(t):
			nt.Task.Name, nt.Task.ReplicaName, nt.Task.Created, nt.Task.NextRun = t.Name, t.ReplicaName, t.Created, t.NextRun
			nt.Task.RunRequested = time.Now().UTC()                          // do not wait for the old task's schedule
			if lifecycle.PhaseOf(t) != task.Disabled && nt.isFailbackOf(t) { // a failback, so the history is that of the same share
				nt.Task.Lineage = cmp.Or(t.Lineage, t.ShareUUID)
			}
			nt.Task.Settings = withDefaults(nt.given, t.Settings)
			nt.Task.Policy = t.Policy
			nt.Task.LocalDays = t.LocalDays
			nt.Task.Former = binding.Leaving(t, nt.Task.ShareUUID)
			return setting.Check(&nt.Task.Settings)
		case t.Name == nt.Task.Name, there && nt.bound[t.Name]:
			return svc.exists(t)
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
	return setting.Check(&nt.Task.Settings)
}

// boundTo returns the names of the tasks that send the same share or replica as added.
func (svc *Service) boundTo(ctx context.Context, pool *pools.Pool, added state.Task) (map[string]bool, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	bound := map[string]bool{}
	for _, t := range all {
		switch {
		case t.Pool != added.Pool || t.ReceivedFrom != added.ReceivedFrom:
		case !lifecycle.KindOf(t).OfShare():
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
	if t.LocalOnly {
		return &control.Plan{Would: "add task " + t.Name, Facts: new(say.Style).Settings(t.Settings)[:2]}
	}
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
		would.Refused = svc.Contact.Explainer(nt.target.ID, t).Explain(no)
	}
	return would
}
