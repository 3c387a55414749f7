package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// RestoreTask starts to create a writable share from a snapshot of a task. Without an intact
// local snapshot, it fetches one from the target.
func (svc *Service) RestoreTask(ctx context.Context, t state.Task, req control.RestoreTask) (*operation.Operation, error) {
	if req.As == "" {
		return nil, control.Usage("give the name of the restored share with --as.")
	}
	j := operation.Job{
		Kind: "restore", Subject: restoreSubject(t),
		Description: fmt.Sprintf("the restore of %s as %q", cmp.Or(req.Snapshot, "the newest snapshot"), req.As),
		CancelHint:  shell.Command("sudo btrmesh task cancel %s", t.Name),
	}
	return svc.Operations.Start(ctx, j, func(ctx context.Context, o *operation.Operation) (*control.Verification, error) {
		return nil, svc.restoreTask(ctx, t, req, o)
	})
}

// RunningRestore returns the running restore of a task, or nil.
func (svc *Service) RunningRestore(t state.Task) *operation.Operation {
	if o := svc.Operations.Latest(restoreSubject(t)); o.Running() {
		return o
	}
	return nil
}

func restoreSubject(t state.Task) string { return "task " + t.Name }

func (svc *Service) restoreTask(ctx context.Context, t state.Task, req control.RestoreTask, o *operation.Operation) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pool, leave, err := svc.Pools.Use(ctx, svc.Pools.Of(t.Pool, t.PoolName), cancel)
	if err != nil {
		return err
	}
	defer leave()
	if err := makeShare(ctx, pool, req.As, func() error { return nil }); err != nil { // check the name before the transfer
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
		release, err := svc.HoldForReading(ctx, pool, snap)
		if err != nil {
			return err
		}
		defer release()
		intact, err := isIntact(ctx, pool, snap, o)
		if err != nil {
			return fmt.Errorf("check local snapshot %s: %w", snap.Name, err)
		}
		if intact {
			return svc.restoreFrom(ctx, pool, t, receive.Received{ID: snap.ID, UUID: snap.UUID, Dir: snap.Name}, req.As)
		}
		event.SnapshotDamaged(t.Name, snap.Name).Publish(svc.Log)
		needsBase = true
	}
	if t.LocalOnly {
		return control.Errorf(control.CodeRunFailed, "%s has no intact snapshot %s, and no target to fetch it from.", t.Name, wanted).
			Hint(shell.Command("btrmesh snapshot list %s", t.Name))
	}
	return svc.fetchBack(ctx, pool, t, req, needsBase, o)
}

// isIntact reads a local snapshot and reports whether it is unmodified and readable.
// It shares its extents with the share, so damage to one usually affects both.
func isIntact(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, o *operation.Operation) (bool, error) {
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
	o.CountWith(tree.Read)
	for dir, err := range tree.Directories(ctx, ".") {
		if err != nil || dir.Damaged {
			return false, err
		}
	}
	return true, nil
}

// restoreFrom creates a share from snap. It first records snap with the tasks of
// the original share, so that they recognise the new share if it replaces the original.
func (svc *Service) restoreFrom(ctx context.Context, pool *pools.Pool, t state.Task, snap receive.Received, as string) error {
	err := svc.Store.Update(func(tx *state.Tx) error {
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

// fetchBack receives a snapshot from the target into a temporary replica and creates a share
// from it. If keepAsBase is set, it keeps the snapshot as the parent of the next run.
func (svc *Service) fetchBack(ctx context.Context, pool *pools.Pool, t state.Task, req control.RestoreTask, keepAsBase bool,
	o *operation.Operation,
) error {
	explain := svc.Explainer(t.Target, t)
	back := inventory.ReplicaID{Source: t.Target, Holder: svc.Me, Pool: pool.UUID, Key: inventory.ReplicaKey(t.Replica() + "@" + svc.Name())}
	if !svc.Expected.Add(back) {
		return fail.OperationRunning("another restore of "+t.Share, "")
	}
	defer svc.Expected.Remove(back)
	wanted, err := wire.BodyOf(wire.Return{Share: t.Replica(), Snapshot: req.Snapshot, Pool: pool.Name, From: t.TargetPool})
	if err != nil {
		return err
	}
	ask := svc.Net.Query
	if t.Target == svc.Me { // the replica is in another local pool
		ask = svc.Return
	}
	answer, err := ask(ctx, t.Target, wire.Query{Kind: wire.QueryReturn, Body: wanted})
	if no, ok := errors.AsType[*wire.Refusal](err); ok && no.Code == wire.SnapshotUnknown {
		known := seq.Filter(strings.Fields(no.Args["known"]), func(name string) bool { return strings.Trim(name, "0123456789TZ.") == "" })
		return fail.SnapshotNotFound(t.Name, req.Snapshot, known)
	}
	if err != nil {
		return explain.Explain(err)
	}
	coming, err := wire.ParseBody[wire.Returned](answer.Body)
	if err != nil {
		return err
	}
	o.CountWith(func() int64 {
		if live, ok := svc.Runs.Get(runs.Key{Side: state.Receive, Peer: t.Target, Task: coming.Task}); ok {
			return live.Record().AppliedBytes
		}
		return 0
	})
	replica, got, err := svc.awaitSnapshot(ctx, pool, t, coming)
	if err != nil {
		return err
	}
	if keepAsBase { // before the share exists, or a run could start without a parent
		err = svc.holdBase(ctx, pool, t, got)
	}
	if err == nil {
		err = svc.restoreFrom(ctx, pool, t, got, req.As)
	}
	return errors.Join(err, pool.DeleteAll(ctx, replica)) // the share has its own copy
}

// holdBase makes every enabled task of the share hold the fetched snapshot, because their
// targets may have it too.
func (svc *Service) holdBase(ctx context.Context, pool *pools.Pool, t state.Task, got receive.Received) error {
	snap, err := pool.Snapshot(ctx, btrfs.Share{Name: got.Share, ID: got.ID, UUID: got.UUID, Received: true}, t.Name, got.Taken)
	if err != nil {
		return err
	}
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	for _, other := range tasks {
		if other.Enabled && other.Pool == t.Pool && other.ShareUUID == t.ShareUUID {
			err = errors.Join(err, pool.HoldSnapshot(ctx, snap, other.Name))
		}
	}
	return err
}

// While a requested snapshot is not arriving, the target is asked for the reason
// after askAfter, and the restore fails after maxSilence.
const (
	askAfter   = time.Second
	maxSilence = 5 * time.Minute
)

// awaitSnapshot waits until the snapshot that the target agreed to send is committed.
func (svc *Service) awaitSnapshot(
	ctx context.Context, pool *pools.Pool, t state.Task, coming wire.Returned,
) (in receive.Replica, got receive.Received, err error) {
	active := time.Now()
	err = operation.Poll(ctx, svc.Runs.Turned, func() (done bool, err error) {
		if in, _, err = pool.Find(ctx, t.Target.String(), coming.Share); err != nil {
			return false, err
		}
		for _, got = range in.Snapshots {
			if got.Snapshot == coming.Snapshot && got.Problem == "" {
				return true, nil
			}
		}
		if _, receiving := svc.Runs.Get(runs.Key{Side: state.Receive, Peer: t.Target, Task: coming.Task}); receiving {
			active = time.Now()
		}
		return false, svc.checkSender(ctx, t.Target, coming.Task, time.Since(active))
	})
	return in, got, err
}

// checkSender returns the reason why a target's task has sent nothing for a while, if it has failed.
func (svc *Service) checkSender(ctx context.Context, holder certs.ID, task string, silence time.Duration) error {
	if silence < askAfter {
		return nil
	}
	name := svc.Peers.NameOf(holder)
	hint := shell.Command("on %s: btrmesh history --task %s", name, task)
	report, _ := svc.Inventory.Ask(ctx, holder) // an unreachable target has until maxSilence to return
	for _, t := range report.Tasks {
		if t.Name == task && t.Failure != "" {
			return control.Errorf(control.CodeRunFailed, "%s cannot send the snapshot: %s.", name, t.Failure).Hint(hint)
		}
	}
	if silence > maxSilence {
		return control.Errorf(control.CodeRunFailed, "%s has sent nothing for %s.", name, control.Duration(maxSilence)).Hint(hint)
	}
	return nil
}
