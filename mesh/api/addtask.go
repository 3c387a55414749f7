package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// estimateTime bounds how long it is looked at what a first run would send.
const estimateTime = 5 * time.Second

// newTask is a task that is asked for, with everything found out about it.
type newTask struct {
	Task     state.Task
	pool     *pools.Pool
	share    btrfs.Share
	target   state.Peer
	remote   wire.PoolInfo
	given    control.TaskSettings // as in the request
	replicas []control.Replica    // of this appliance in the target pool
	beside   []btrfs.Share        // all shares in the pool of the task
}

// AddTask adds a task after checking that it could run: the share is a
// subvolume, the target answers, has the pool, and grants it.
func (a *API) AddTask(ctx context.Context, req control.AddTask) (control.TaskChange, error) {
	of, err := a.findSendable(ctx, req.Share)
	if err != nil {
		return control.TaskChange{}, err
	}
	change, _, err := a.addTask(ctx, req, of, false)
	return change, err
}

// addTask also tells what the first run will do, which it has to find out if it must.
func (a *API) addTask(ctx context.Context, req control.AddTask, of sendable, must bool) (change control.TaskChange, first runs.Preview, err error) {
	// Not that of the caller, who may go: its end closes the pool. All here is short.
	ctx, done := context.WithCancel(context.WithoutCancel(ctx))
	defer done()
	nt, err := a.prepareTask(ctx, req, of)
	if err != nil {
		return change, first, err
	}
	asked := nt.Task
	put := func(tx *state.Tx) error {
		nt.Task = asked // it may be called again
		if err := a.nameTask(tx, &nt); err != nil {
			return err
		}
		if only := nt.remote.Grant.Shares; len(only) > 0 && !slices.Contains(only, nt.Task.Replica()) {
			return control.Fail(control.CodeNotGranted, "target", nt.target.Name, "source", a.Name(), "pool", nt.Task.TargetPool, "unlisted", nt.Task.Replica())
		}
		return tx.PutTask(nt.Task)
	}
	if err := a.change(true, put); err != nil { // before the first run is looked at, which may take a while
		return change, first, err
	}
	foreign, err := nt.pool.ForeignOf(ctx, nt.share.UUID)
	if must || req.DryRun || len(foreign) > 0 {
		ahead, enough := context.WithTimeout(ctx, estimateTime)
		first, err = a.Preview(ahead, nt.Task)
		enough()
	}
	if err != nil && must {
		return change, first, a.Explainer(nt.target.ID, nt.Task).Explain(err)
	}
	if err != nil {
		a.Log.Info("first run not known in advance", "share", nt.share.Name, "err", err)
	}
	if slices.ContainsFunc(foreign, func(s btrfs.Snapshot) bool { return s.Name == first.Base }) {
		change.Base = first.Base
	}
	if req.DryRun {
		return control.TaskChange{Plan: a.previewTask(nt, first, change.Base)}, first, nil
	}
	if err := a.change(false, put); err != nil {
		return change, first, err
	}
	a.Log.Info("task added", "event", "task.added", "task", nt.Task.Name, "share", nt.share.Name, "target", nt.target.Name,
		"pool", nt.Task.TargetPool, "every", nt.Task.EverySeconds)
	change.Task = new(a.shownTask(nt.Task))
	if change.Warnings, err = nt.pool.Warnings(ctx, nt.share); err != nil {
		a.Log.Warn("share not looked through", "share", nt.share.Name, "err", err)
	}
	a.WakeUp()
	return change, first, nil
}

// prepareTask checks a request word by word. Nothing is changed.
func (a *API) prepareTask(ctx context.Context, req control.AddTask, of sendable) (newTask, error) {
	settings := withDefaults(req.TaskSettings, of.settings)
	if err := checkSettings(&settings); err != nil {
		return newTask{}, err
	}
	nt := newTask{share: of.share, given: req.TaskSettings, Task: state.Task{
		Settings: settings, Name: req.Name, Share: of.share.Name, ShareUUID: of.origin, Elsewhere: of.share.Elsewhere, Pool: of.pool.UUID, PoolName: of.pool.Name, TargetPool: req.Pool,
		ReceivedFrom: of.from, Enabled: true, Created: time.Now().UTC(), NextRun: 1,
	}}
	if err := a.aimTask(ctx, &nt, req); err != nil {
		return nt, err
	}
	pool, leave, err := a.use(ctx, of.pool.UUID, of.pool.Name)
	if err != nil {
		return nt, err
	}
	context.AfterFunc(ctx, leave) // when the request is answered
	nt.pool = pool
	nt.beside, err = pool.Shares.Shares(ctx)
	return nt, errors.Join(err, pool.Claim(a.Me.String()))
}

// aimTask finds the target and asks it whether the task could run there.
func (a *API) aimTask(ctx context.Context, nt *newTask, req control.AddTask) (err error) {
	if nt.target, err = a.peerMeant(req.To); err != nil {
		return err
	}
	if req.Name != "" && state.CheckTask(req.Name) != nil {
		return control.Fail(control.CodeBadName, "kind", "a task", "name", req.Name, "cures", "--name NAME")
	}
	info, err := a.infoOf(ctx, nt.target)
	if err != nil {
		return err
	}
	var named []string // its pools, as an error lists them
	for _, p := range info.Pools {
		if named = append(named, fmt.Sprintf("%s, %s free", p.Name, control.Size(p.Free))); p.Name == req.Pool {
			nt.remote = p
		}
	}
	nt.Task.Target, nt.Task.TargetDisk = nt.target.ID, nt.remote.UUID
	switch {
	case nt.remote.Name == "":
		return control.Fail(control.CodePoolNotFound, "target", nt.target.Name, "pool", req.Pool, "pools", named)
	case nt.target.ID == a.Me && nt.remote.UUID == nt.Task.Pool:
		return control.Fail(control.CodeSelfTarget, "share", nt.share.Name, "pool", req.Pool, "pools", named)
	case nt.remote.Problem != "":
		return control.Fail(control.CodePoolAbsent, "from", nt.target.Name, "why", nt.remote.Problem)
	case !nt.remote.Grant.Granted:
		return control.Fail(control.CodeNotGranted, "target", nt.target.Name, "source", a.Name(), "pool", req.Pool)
	}
	nt.replicas, err = a.replicasOn(ctx, nt.target, req.Pool)
	return err
}

// replicasOn asks a target for the replicas that it holds of this appliance in one pool.
func (a *API) replicasOn(ctx context.Context, target state.Peer, pool string) ([]control.Replica, error) {
	var all []control.Replica
	err := a.askPeer(ctx, target, func(ctx context.Context) (err error) {
		if target.ID == a.Me {
			all, err = a.localReplicas(ctx)
		} else {
			all, err = fetch[control.Replica](ctx, a, target.ID, SectionRequest{Section: sectionReplicas})
		}
		return err
	})
	return keep(all, func(r control.Replica) bool { return r.SourceID == a.Me && r.Pool == pool }), err
}

// withDefaults fills the settings that were not given.
func withDefaults(given, defaults control.TaskSettings) control.TaskSettings {
	given.EverySeconds = cmp.Or(given.EverySeconds, defaults.EverySeconds)
	given.KeepSource = cmp.Or(given.KeepSource, defaults.KeepSource, defaultKeepSource)
	given.KeepTarget = cmp.Or(given.KeepTarget, defaults.KeepTarget, plan.DefaultKeep().String())
	given.LimitBytesPerSecond = cmp.Or(given.LimitBytesPerSecond, defaults.LimitBytesPerSecond)
	given.VerifyEverySeconds = cmp.Or(given.VerifyEverySeconds, defaults.VerifyEverySeconds)
	if given.Window == "" && given.OutsideBytesPerSecond == 0 {
		given.Window, given.OutsideBytesPerSecond = defaults.Window, defaults.OutsideBytesPerSecond
	}
	return given
}

// nameTask names the task, unless a person did, and its replica, which is no other share's
// and which no other task may write to. It refuses a task that is there already: by name, or
// because the share goes to that pool.
func (a *API) nameTask(tx *state.Tx, nt *newTask) error {
	all, err := tx.Tasks()
	if err != nil {
		return err
	}
	taken := map[string]bool{}
	for _, r := range nt.replicas {
		taken[r.Share] = r.ShareUUID != nt.Task.ShareUUID
	}
	for _, t := range all {
		there := t.Target == nt.Task.Target && t.TargetPool == nt.Task.TargetPool
		same := t.ShareUUID == nt.Task.ShareUUID || !t.ReceivedFrom.IsZero()
		switch {
		case there && nt.Task.Name == "" && a.follows(nt.Task, nt.share, t):
			nt.Task.Name, nt.Task.ReplicaName, nt.Task.Created, nt.Task.NextRun = t.Name, t.ReplicaName, t.Created, t.NextRun
			nt.Task.RunRequested = time.Now().UTC() // whenever the last run was
			nt.Task.Lineage = cmp.Or(t.Lineage, t.ShareUUID)
			nt.Task.Settings = withDefaults(nt.given, t.Settings)
			return checkSettings(&nt.Task.Settings)
		case t.Name == nt.Task.Name, there && sendsSame(t, nt.Task) && (same || t.Enabled && nowCalled(t.Share, t.ShareUUID, nt.beside) == t.Share):
			since := t.Changed
			if t.Enabled {
				since = time.Time{}
			}
			return control.Fail(control.CodeTaskExists,
				"share", t.Share, "target", a.Peers.NameOf(t.Target), "pool", t.TargetPool, "task", t.Name, "since", since)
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
	for n := 2; taken[nt.Task.Replica()]; n++ { // the first one has the plain name
		nt.Task.ReplicaName, plain = plain, fmt.Sprintf("%s:%s-%d", nt.Task.PoolName, nt.Task.Share, n)
	}
	for _, r := range nt.replicas {
		if r.Share == nt.Task.Replica() { // the default must not prune an existing history
			nt.Task.KeepTarget = cmp.Or(nt.given.KeepTarget, r.KeepTarget, nt.Task.KeepTarget)
		}
	}
	return checkSettings(&nt.Task.Settings)
}

// sendsSame reports whether two tasks are about the same share or replica, by its name. That
// of a replica changes with the name of its source.
func sendsSame(t, other state.Task) bool {
	same := t.Share == other.Share
	if !t.ReceivedFrom.IsZero() {
		same = t.Received() == other.Received()
	}
	return same && t.Pool == other.Pool && t.ReceivedFrom == other.ReceivedFrom
}

// follows reports whether the share of a new task takes the place of the one of an old task,
// as when it comes home from where it was promoted: the old task is over, and goes on with it.
func (a *API) follows(task state.Task, share btrfs.Share, old state.Task) bool {
	if old.Pool != task.Pool || old.Replica() != task.Share || old.ShareUUID == share.UUID || share.MadeFrom.IsZero() || !old.ReceivedFrom.IsZero() {
		return false
	}
	last := a.lastEnded(old)
	return !old.Enabled || last != nil && last.Code == control.CodeReplicaPromoted
}

// FindShare finds a share by its name or path, or by POOL:NAME where several pools
// have one of that name. The pool is not open any more.
func (a *API) FindShare(ctx context.Context, given string) (*pools.Pool, btrfs.Share, error) {
	var found []*pools.Pool
	var share btrfs.Share
	var unread, names []string
	plain := ""
	if given != "" {
		given = path.Clean(given) // "photos/", as a shell completes it
	}
	if strings.ContainsRune(given, utf8.RuneError) { // JSON puts it in place of other bytes
		return nil, share, control.Usage("%q is not UTF-8, as names of shares have to be.", given).
			Fact("rename the share first: sudo mv, in the directory that it lies in")
	}
	for _, p := range a.Engine.Pools.All(ctx) {
		for _, name := range slices.Compact([]string{given, strings.TrimPrefix(given, p.Name+":")}) { // a name may have a colon
			s, err := p.Share(ctx, name)
			switch {
			case err == nil && p.Name+":"+name == given:
				found, share, names = append(found, p), s, append(names, s.Path)
			case err == nil:
				found, share, names = append(found, p), s, append(names, p.Name+":"+name)
			case errors.Is(err, btrfs.ErrNotSubvolume) && path.IsAbs(name):
				plain = name
			case errors.Is(err, btrfs.ErrNotSubvolume):
				plain = path.Join(p.Path, name)
			case errors.Is(err, fs.ErrInvalid):
				return nil, share, control.Usage("%q cannot be a share: %v.", given, errors.Unwrap(err))
			case !errors.Is(err, fs.ErrNotExist):
				unread = append(unread, pools.Unreadable(p.Name, err))
			}
		}
	}
	switch {
	case len(found) == 1:
		return found[0], share, nil
	case len(found) > 1:
		return nil, share, control.Fail(control.CodeAmbiguous, "share", given, "found", names)
	case plain != "":
		return nil, share, control.Fail(control.CodeNotASubvolume, "path", plain)
	}
	for _, v := range a.Engine.Pools.List() {
		if v.Problem != "" {
			unread = append(unread, v.Problem)
		}
	}
	for _, s := range a.sharesWith(ctx, nil) {
		names = append(names, s.Name)
	}
	return nil, share, control.Fail(control.CodeShareNotFound, "share", given, "appliance", a.Name(), "near", control.Nearest(given, names), "unread", unread)
}

// previewTask says what adding the task would do. base is a snapshot of another tool that the
// first run builds on.
func (a *API) previewTask(nt newTask, first runs.Preview, base string) *control.Plan {
	t := nt.Task
	preview := control.TaskPreview{
		Name: t.Name, Share: t.Share, Pool: t.PoolName, Source: a.Name(), Target: nt.target.Name, TargetPool: t.TargetPool,
		FreeBytes: bytesOf(nt.remote.Free), Granted: nt.remote.Grant.Granted, QuotaBytes: unlessZero(nt.remote.Grant.Quota),
		TaskSettings: t.Settings, FirstKind: "full", Starts: "at once", Base: base, EstimateBytes: unlessZero(uint64(first.Bytes)),
	}
	if hours := plan.HoursOf(t.Settings).At(time.Now(), a.Zone()); !hours.Run {
		preview.Starts = "at " + hours.Until.In(a.Zone()).Format("15:04")
	}
	if nt.share.Referenced >= 0 {
		preview.ReferencedBytes = &nt.share.Referenced
	}
	would := &control.Plan{Would: "add task " + t.Name, Task: &preview, Actions: []control.Action{
		{Do: control.ActionCreate, Kind: "snapshot", Subject: fmt.Sprintf("%s on %s", t.Share, a.Name())},
		{Do: control.ActionFull, Kind: "replica", Subject: fmt.Sprintf("%s@%s on %s", t.Replica(), a.Name(), nt.target.Name), Note: "read-only, visible after the first run"},
	}}
	if first.Kind == state.Incremental {
		preview.FirstKind, would.Actions[1].Do = "incremental", control.ActionIncremental
	}
	there := pools.Room{Space: btrfs.Space{Total: nt.remote.Size, Free: nt.remote.Free}, Quota: nt.remote.Grant.Quota, Used: nt.remote.Grant.Used}
	if no := there.Refuse(first.Bytes); no != nil {
		would.Refused = a.Explainer(nt.target.ID, t).Explain(no)
	}
	return would
}
