package tasks

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// estimateTime limits the time spent estimating a first run.
const estimateTime = 5 * time.Second

// Request is what the owner gives for a new task, apart from its Ends.
type Request struct {
	Name      string        // empty: it is derived
	Pool      string        // on the target; empty: the only one that is granted
	Settings  task.Settings // zero fields take the defaults of the Ends
	NoVerify  bool
	LocalOnly bool
	Recursive bool     // the parts of the share get followers
	Exclude   []string // except these; see Parts
}

func (r Request) scope(of Ends) task.Scope {
	if r.Recursive && of.From.IsZero() {
		return task.WithParts
	}
	return task.Alone
}

// Added is the result of Add.
type Added struct {
	Task        state.Task
	TargetPool  wire.PoolInfo // zero if the target was not asked
	First       runs.Preview  // zero unless a dry run, the request or another tool's snapshots called for it
	ForeignBase bool          // First builds on a snapshot that another tool has replicated
	Resumed     bool          // Task continues an earlier one, with its name and history
	Shortens    string        // the longer retention that the replica has had until now, if any
	Parts       []state.Task  // of a relay; none in a dry run
	Warnings    []string      // of package btrfs, about the share; none in a batch
}

// Ends are the resolved source and target of a new task.
type Ends struct {
	Pool     *pools.Pool // closed; only its name and UUID are used
	Share    btrfs.Share // for a relay, the newest snapshot of the replica
	Origin   btrfs.UUID  // of the share at its source
	From     certs.ID    // for a relay, the source of the replica
	Target   state.Peer
	Settings task.Settings // defaults for those that the request omits

	Home    certs.ID          // if set, the share stands in for that appliance, unless the task resumes
	Offline bool              // do not ask the target; the request must name the pool
	Adjust  func(*state.Task) // if set, completes the task before it is stored
	Batch   *Batch            // nil for a single task
}

// newTask is a requested task with the facts gathered to validate it.
type newTask struct {
	Task     state.Task
	pool     *pools.Pool
	share    btrfs.Share
	target   state.Peer
	remote   wire.PoolInfo
	given    Request
	replicas []inventory.Copy        // of this appliance in the target pool
	parent   btrfs.UUID              // see parentOf
	madeFrom receive.Received        // the received snapshot that the share was made from, if any
	id       btrfs.UUID              // that the pool has for the share, or zero
	resumes  *state.Task             // the earlier task that it takes over, or nil
	bound    map[string]bool         // the existing tasks that resolve to the same share
	moved    map[string]shares.Found // the existing tasks that had its subvolume or name, if their share has moved

	foundKeep string // the retention of the replica that it continues, if known
}

// Add adds a task after checking that the target answers and grants the pool.
func (svc *Service) Add(ctx context.Context, req Request, of Ends, dry bool) (Added, error) {
	if !of.From.IsZero() {
		return svc.addRelay(ctx, req, of, dry)
	}
	return svc.add(ctx, req, of, dry)
}

func (svc *Service) add(ctx context.Context, req Request, of Ends, dry bool) (Added, error) {
	// Ending ctx closes the pool, so a disconnecting caller must not end it. Every step has a
	// timeout.
	ctx, done := context.WithCancel(context.WithoutCancel(ctx))
	defer done()
	nt, err := svc.prepareTask(ctx, req, of, dry)
	if err != nil {
		return Added{}, err
	}
	follower, isFollowed, err := svc.followerFor(nt.Task, of.Batch)
	if err != nil {
		return Added{}, err
	}
	if isFollowed {
		return svc.adoptFollower(ctx, follower, nt, of, dry)
	}
	if of.Batch != nil && req.Name == "" && !dry { // there is neither a preview nor a name to free
		return svc.addPrepared(nt, of, Added{TargetPool: nt.remote})
	}
	planned, err := svc.storeTask(nt, of, true) // fail before the slow preview
	if err != nil {
		return Added{}, err
	}
	added := Added{Task: planned.Task, TargetPool: nt.remote, Shortens: planned.shortenedKeep()}
	if !req.LocalOnly && !of.Offline && of.Batch == nil {
		added.First, added.ForeignBase, err = svc.previewFirstRun(ctx, nt, planned.Task, dry)
	}
	if err != nil {
		svc.Log.Info("first run not previewed", "share", nt.share.Name, "err", err)
	}
	if of.Batch == nil {
		added.Warnings = svc.shareWarnings(ctx, nt)
	}
	if dry {
		return added, nil
	}
	if err := svc.freeName(ctx, req.Name, false); err != nil {
		return Added{}, err
	}
	nt.Task.NextRun = planned.Task.NextRun // may come from the archived task that freeName has renamed
	return svc.addPrepared(nt, of, added)
}

// addPrepared stores a new task and returns added, completed.
func (svc *Service) addPrepared(nt newTask, of Ends, added Added) (Added, error) {
	stored, err := svc.storeTask(nt, of, false)
	if err != nil {
		return Added{}, err
	}
	added.Task = stored.Task
	added.Resumed = stored.resumes != nil
	event.TaskAdded(added.Task.Name, nt.share.Name, nt.target.Name, added.Task.TargetPool, added.Task.EverySeconds).Publish(svc.Log)
	if of.Batch == nil {
		svc.WakeUp()
	}
	return added, nil
}

// storeTask names and stores a new task.
func (svc *Service) storeTask(nt newTask, of Ends, dry bool) (newTask, error) {
	err := svc.Store.Change(dry, func(tx *state.Tx) error {
		all, err := svc.tasksIn(tx, of.Batch)
		if err != nil {
			return err
		}
		if err := svc.nameTask(tx, all, &nt); err != nil {
			return err
		}
		if receive.CheckShareName(nt.Task.Replica()) != nil {
			return fail.ShareNameTooLong(nt.Task.Replica())
		}
		if err := svc.checkAllowed(nt); err != nil {
			return err
		}
		if of.Adjust != nil {
			of.Adjust(&nt.Task)
		}
		if err := nt.checkNoRecoveryPending(all); err != nil {
			return err
		}
		if of.Batch != nil {
			tx.DeferMirror()
		}
		if nt.Task.Policy == "" {
			if err := confirmTarget(tx, nt.Task.Target); err != nil {
				return err
			}
		}
		if err := nt.attach(tx, all, of.Home); err != nil {
			return err
		}
		nt.noteEnclosing(all)
		if err := tx.PutTask(nt.Task); err != nil {
			return err
		}
		if err := setExcluded(tx, all, nt.Task, false); err != nil {
			return err
		}
		return svc.requestEnclosingRuns(tx, all, nt.Task)
	})
	if err != nil {
		return newTask{}, err
	}
	return nt, nil
}

// noteEnclosing sets AddedInside and AddedGeneration for a part. all are the stored tasks.
func (nt *newTask) noteEnclosing(all []state.Task) {
	for _, name := range sharetree.NamesAround(nt.Task.Share) { // the innermost comes last
		isOuter := func(t state.Task) bool { return t.Pool == nt.Task.Pool && t.Share == name && t.Phase != task.Archived }
		if i := slices.IndexFunc(all, isOuter); i >= 0 {
			nt.Task.AddedInside = all[i].ShareUUID
			nt.Task.AddedGeneration = nt.share.Generation
		}
	}
}

// attach gives a named task the record of its share. all are the stored tasks.
func (nt *newTask) attach(tx *state.Tx, all []state.Task, home certs.ID) error {
	if !lifecycle.KindOf(nt.Task).OfShare() {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(nt.moved)) {
		if name == nt.Task.Name {
			continue
		}
		bound, err := shares.Bind(tx, name, nt.moved[name])
		if err != nil {
			return err
		}
		all = append(slices.Clip(all), bound)
	}
	if err := shares.Attach(tx, &nt.Task, nt.share, nt.id, all); err != nil {
		return err
	}
	if old := nt.resumes; old != nil {
		previous, err := shares.Of(tx, *old)
		if err != nil {
			return err
		}
		wasPaused := lifecycle.PhaseOf(*old) == task.Disabled && !shares.HasMoved(previous.Role)
		return shares.Succeed(tx, &nt.Task, *old, !wasPaused && nt.isFailbackOf(*old))
	}
	if home.IsZero() {
		return nil
	}
	return shares.SetHome(tx, &nt.Task, home)
}

// previewFirstRun estimates the first run of t if that is wanted, or if another tool has snapshots of its share.
func (svc *Service) previewFirstRun(
	ctx context.Context, nt newTask, t state.Task, wanted bool,
) (first runs.Preview, foreignBase bool, err error) {
	foreign, err := nt.pool.ForeignOf(ctx, nt.share.UUID)
	if err != nil {
		svc.Log.Info("snapshots of other tools not listed", "share", nt.share.Name, "err", err)
	}
	if !wanted && len(foreign) == 0 {
		return runs.Preview{}, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, estimateTime)
	defer cancel()
	first, err = svc.Preview(ctx, t)
	// The kind and base of the run are known even if its estimate timed out.
	return first, slices.ContainsFunc(foreign, func(s btrfs.Snapshot) bool { return s.Name == first.Base }), err
}

// shareWarnings returns warnings about the content and the quota groups of a new task's share.
func (svc *Service) shareWarnings(ctx context.Context, nt newTask) []string {
	content, contentErr := nt.pool.Warnings(ctx, nt.share)
	quotas, quotaErr := nt.pool.QuotaWarnings(ctx, nt.share)
	if err := errors.Join(contentErr, quotaErr); err != nil {
		svc.Log.Warn("share not fully checked", "share", nt.share.Name, "err", err)
	}
	return append(content, quotas...)
}

// prepareTask validates a request and claims the source pool. It does not store the task.
func (svc *Service) prepareTask(ctx context.Context, req Request, of Ends, dry bool) (newTask, error) {
	settings, err := validated(withDefaults(req, of.Settings), req.LocalOnly)
	if err != nil {
		return newTask{}, err
	}
	nt := newTask{share: of.Share, target: of.Target, given: req, Task: state.Task{
		Settings: settings, Name: req.Name, Share: of.Share.Name, ShareUUID: of.Origin,
		Pool: of.Pool.UUID, PoolName: of.Pool.Name, LocalOnly: req.LocalOnly,
		ReceivedFrom: of.From, RelaysParts: !of.From.IsZero(), Scope: req.scope(of), Exclusions: task.Excluding(req.Exclude),
		Enabled: true, Created: svc.Now(), Progress: state.Progress{NextRun: 1}, LocalDays: true,
	}}
	if err := svc.checkTarget(ctx, &nt, req, of); err != nil {
		return nt, err
	}
	if err := setting.CheckPlace(settings, nt.Task.TargetPool); err != nil {
		return nt, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, of.Pool.UUID, of.Pool.Name)
	if err != nil {
		return nt, err
	}
	context.AfterFunc(ctx, leave) // when the request is answered
	nt.pool = pool
	if goesToPool := !req.LocalOnly && !model.IsVault(nt.Task.TargetPool); goesToPool && svc.Keys.AreIn(pool, nt.share) {
		return nt, shares.RefuseKeys(pool.Name + ":" + nt.share.Name)
	}
	if nt.parent, err = svc.parentOf(pool, nt.share); err != nil {
		return nt, err
	}
	if nt.madeFrom, err = receivedParent(ctx, pool, nt.parent); err != nil {
		return nt, err
	}
	if nt.id, err = svc.Catalog.In(pool).ShareID(ctx, nt.share.UUID); err != nil {
		return nt, err
	}
	err = svc.findRelated(ctx, cmp.Or(of.Batch, new(Batch)), &nt)
	if err != nil || dry {
		return nt, err
	}
	return nt, pool.Claim(svc.Me.String())
}
