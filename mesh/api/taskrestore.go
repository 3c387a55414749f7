package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// RestoreTask makes a writable share of an earlier state of the share of a task. If only
// the target still has it, the target sends it back first.
func (a *API) RestoreTask(ctx context.Context, req control.RestoreTask, send func(control.Operation) error) error {
	t, err := a.taskMeant(req.Task)
	if err != nil {
		return err
	}
	if req.As == "" {
		return control.Usage("--as has to say what the restored share is called.")
	}
	j := job{
		kind: "restore", subject: restoreSubject(t),
		description: fmt.Sprintf("the restore of %s as %q", cmp.Or(req.Snapshot, "the newest snapshot"), req.As),
		cancelHint:  shell.Command("sudo btrmesh task cancel %s", t.Name),
	}
	return a.operate(ctx, j, send, func(ctx context.Context, o *operation) (*control.Verification, error) {
		return nil, a.restoreTask(ctx, t, req, o)
	})
}

func restoreSubject(t state.Task) string { return "task " + t.Name }

func (a *API) restoreTask(ctx context.Context, t state.Task, req control.RestoreTask, o *operation) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pool, leave, err := a.Engine.Pools.Use(ctx, a.Engine.Pools.Of(t.Pool, t.PoolName), cancel)
	if err != nil {
		return err
	}
	defer leave()
	if err := makeShare(ctx, pool, req.As, func() error { return nil }); err != nil { // before much is sent for nothing
		return err
	}
	wanted := cmp.Or(req.Snapshot, t.LastCommitted)
	own, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return err
	}
	own = slices.DeleteFunc(own, func(s btrfs.Snapshot) bool { return !s.HeldBy(t.Name) })
	needsBase := len(own) == 0
	for _, snap := range own {
		if snap.Name != wanted {
			continue
		}
		reader := fmt.Sprint(pools.Reader, a.readers.Add(1))
		if err := pool.HoldSnapshot(ctx, snap, reader); err != nil { // against retention, while it is read
			return err
		}
		defer func() {
			if err := pool.ReleaseSnapshot(context.WithoutCancel(ctx), snap, reader); err != nil {
				a.Log.Warn("snapshot not released", "snapshot", snap.Name, "err", err)
			}
		}()
		intact, err := isIntact(ctx, pool, snap, o)
		if err != nil {
			return fmt.Errorf("check local snapshot %s: %w", snap.Name, err)
		}
		if intact {
			return a.restoreFrom(ctx, pool, t, receive.Received{ID: snap.ID, UUID: snap.UUID, Dir: snap.Name}, req.As)
		}
		a.Log.Warn("the local snapshot is damaged or modified; restoring from the target",
			"event", "snapshot.damaged", "task", t.Name, "snapshot", snap.Name)
		needsBase = true
	}
	return a.fetchBack(ctx, pool, t, req, needsBase, o)
}

// isIntact reads a local snapshot and reports whether it is unmodified and readable.
// It shares its extents with the share, so damage to one usually affects both.
func isIntact(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, o *operation) (bool, error) {
	unmodified, err := pool.IsAsTaken(ctx, snap)
	if err != nil || !unmodified || !snap.ReadOnly {
		return false, err
	}
	root, err := pool.OpenUUID(snap.UUID)
	if err != nil {
		return false, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	tree := digest.New(root, 0)
	o.reads(tree.Read)
	for dir, err := range tree.Directories(ctx, ".") {
		if err != nil || dir.Damaged {
			return false, err
		}
	}
	return true, nil
}

// restoreFrom creates a share from snap. It first records snap with the tasks of
// the original share, so that they recognise the new share if it replaces the original.
func (a *API) restoreFrom(ctx context.Context, pool *pools.Pool, t state.Task, snap receive.Received, as string) error {
	err := a.Store.Update(func(tx *state.Tx) error {
		tasks, err := tx.Tasks()
		for _, other := range tasks {
			if other.Pool == t.Pool && other.ShareUUID == t.ShareUUID {
				other.Restored = snap.UUID
				err = errors.Join(err, tx.PutTask(other))
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return makeShare(ctx, pool, as, func() error { return pool.Restore(ctx, snap, as) })
}

// fetchBack has the target send a snapshot back, makes a share of it, and removes what it
// came in. The snapshot stays if the task has none that its next run could build on.
func (a *API) fetchBack(ctx context.Context, pool *pools.Pool, t state.Task, req control.RestoreTask, stays bool, o *operation) error {
	explain := a.Explainer(t.Target, t)
	back := awaited{t.Target, pool.UUID, t.Replica() + "@" + a.Name()}
	a.awaited.Store(back, true)
	defer a.awaited.Delete(back)
	wanted, err := wire.BodyOf(wire.Return{Share: t.Replica(), Snapshot: req.Snapshot, Pool: pool.Name, From: t.TargetPool})
	if err != nil {
		return err
	}
	ask := a.Net.Query
	if t.Target == a.Me { // it is on another disk
		ask = a.Answer
	}
	answer, err := ask(ctx, t.Target, wire.Query{Kind: wire.QueryReturn, Body: wanted})
	if no, ok := errors.AsType[*wire.Refusal](err); ok && no.Code == wire.SnapshotUnknown {
		known := keep(strings.Fields(no.Args["known"]), func(name string) bool { return strings.Trim(name, "0123456789TZ.") == "" })
		return control.Fail(control.CodeSnapshotNotFound, "task", t.Name, "snapshot", req.Snapshot, "known", known)
	}
	if err != nil {
		return explain.Explain(err)
	}
	coming, err := wire.ParseBody[wire.Returned](answer.Body)
	if err != nil {
		return err
	}
	o.reads(func() int64 {
		if live, ok := a.Runs.Get(runs.Key{Side: state.Receive, Peer: t.Target, Task: coming.Task}); ok {
			return live.Record().AppliedBytes
		}
		return 0
	})
	replica, got, err := a.awaitSnapshot(ctx, pool, t, coming)
	if err != nil {
		return err
	}
	if stays { // before there is a share, which would be sent at once
		err = a.holdBase(ctx, pool, t, got)
	}
	if err == nil {
		err = a.restoreFrom(ctx, pool, t, got, req.As)
	}
	return errors.Join(err, pool.DeleteAll(ctx, replica)) // the share has its own copy
}

// holdBase has all tasks of the share of t hold what came back of it: other targets may have
// it, too.
func (a *API) holdBase(ctx context.Context, pool *pools.Pool, t state.Task, got receive.Received) error {
	snap, err := pool.Snapshot(ctx, btrfs.Share{Name: got.Share, ID: got.ID, UUID: got.UUID, Received: true}, t.Name, got.Taken)
	if err != nil {
		return err
	}
	tasks, err := state.Read(a.Store, (*state.Tx).Tasks)
	for _, other := range tasks {
		if other.Enabled && other.Pool == t.Pool && other.ShareUUID == t.ShareUUID {
			err = errors.Join(err, pool.HoldSnapshot(ctx, snap, other.Name))
		}
	}
	return err
}

// awaited is a replica in which a snapshot comes back that was asked for.
type awaited struct {
	from  certs.ID
	pool  btrfs.UUID
	share string
}

// Awaits tells whether an appliance was asked to write a replica into a pool here, which
// it may then without a grant.
func (a *API) Awaits(from certs.ID, pool btrfs.UUID, share string) bool {
	_, yes := a.awaited.Load(awaited{from, pool, share})
	return yes
}

// mostSilence is how long nothing may come of what was asked back.
const mostSilence = 5 * time.Minute

func (a *API) awaitSnapshot(ctx context.Context, pool *pools.Pool, t state.Task, coming wire.Returned) (in receive.Replica, got receive.Received, err error) {
	for since := time.Now(); ; {
		if in, _, err = pool.Find(ctx, t.Target.String(), coming.Share); err != nil {
			return in, got, err
		}
		for _, s := range in.Snapshots {
			if s.Snapshot == coming.Snapshot && s.Problem == "" {
				return in, s, nil
			}
		}
		if _, comes := a.Runs.Get(runs.Key{Side: state.Receive, Peer: t.Target, Task: coming.Task}); comes {
			since = time.Now()
		} else if time.Since(since) > mostSilence {
			there := a.Peers.NameOf(t.Target)
			return in, got, control.Errorf(control.CodeRunFailed, "%s sends nothing back.", there).Hint(shell.Command("on %s: btrmesh task history %s", there, coming.Task))
		}
		select {
		case <-ctx.Done():
			return in, got, context.Cause(ctx)
		case <-time.After(pollInterval):
		case <-a.Runs.Turned():
		}
	}
}

// giveBack makes the task that sends a snapshot back to the source of its replica, which
// asked for it. It is a task like any other, and is gone when the source has the snapshot.
// Nobody is given anything but what came from it.
func (a *API) giveBack(ctx context.Context, source certs.ID, q wire.Query) (wire.Answer, error) {
	r, err := wire.ParseBody[wire.Return](q.Body)
	if err != nil {
		return wire.Answer{}, err
	}
	t, err := a.returning(ctx, source, r)
	if err != nil {
		return wire.Answer{}, err
	}
	// The run of an abandoned restore would end the new task when it finishes.
	err = poll(ctx, a.Runs.Turned, func() (bool, error) {
		live, running := a.Runs.Get(runs.Key{Side: state.Send, Task: t.Name})
		if running {
			live.Cancel(runs.ErrCancelled)
		}
		return !running, nil
	})
	if err != nil {
		return wire.Answer{}, err
	}
	if err := a.Store.Update(func(tx *state.Tx) error {
		last, _, err := tx.LastRun(t.Name) // when it was asked for something earlier
		t.NextRun = last.Number + 1
		return errors.Join(err, tx.PutTask(t))
	}); err != nil {
		return wire.Answer{}, err
	}
	a.Log.Info("a snapshot is asked back", EventKey, "task.added", "task", t.Name, "snapshot", t.Returns)
	a.WakeUp()
	body, err := wire.BodyOf(wire.Returned{Snapshot: t.Returns, Share: t.Replica(), Task: t.Name})
	return wire.Answer{Body: body}, err
}

// mostNamed is how many snapshots, the newest, a refusal names.
const mostNamed = 40

// returning is the task that sends back what is asked for.
func (a *API) returning(ctx context.Context, source certs.ID, r wire.Return) (state.Task, error) {
	var known []string
	wanted := func(got receive.Received) bool {
		known = append(known, got.Dir)
		return r.Snapshot == "" || got.Dir == r.Snapshot
	}
	for _, p := range a.Engine.Pools.All(ctx) {
		if r.From != "" && r.From != p.Name {
			continue
		}
		share, got, err := p.Received(ctx, source.String(), r.Share, wanted)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return state.Task{}, &wire.Refusal{Code: wire.IO, Text: pools.Unreadable(p.Name, err)}
		}
		name := a.Peers.NameOf(source)
		t := state.Task{
			Name: plan.TaskName("return-"+r.Share, name, func(string) bool { return false }), Share: share.Name + "@" + name, ReceivedFrom: source, Returns: got.Snapshot,
			Pool: p.UUID, PoolName: p.Name, Target: source, TargetPool: r.Pool, Enabled: true, Created: a.Now(), RunRequested: time.Now().UTC(),
		}
		if v, here := a.Engine.Pools.Named(r.Pool); here && source == a.Me {
			t.TargetDisk = v.UUID
		}
		t.EverySeconds, t.KeepSource, t.KeepTarget = mostEverySeconds, 1, "last=1"
		return t, nil
	}
	return state.Task{}, &wire.Refusal{
		Code: wire.SnapshotUnknown, Text: fmt.Sprintf("%s has no such snapshot of %s", a.Name(), r.Share),
		Args: map[string]string{"known": strings.Join(known[:min(len(known), mostNamed)], " ")},
	}
}
