package recovery

import (
	"context"
	"errors"
	"strings"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/runs"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// fetch receives a snapshot from the target of t into a temporary replica and calls use with it.
func (svc *Service) fetch(
	ctx context.Context, pool *pools.Pool, t state.Task, req wire.Return, o *operation.Operation, use func(receive.Received) error,
) error {
	explain := svc.Contact.Explainer(t.Target, t)
	key := inventory.ReplicaKey(t.Replica() + "@" + svc.Name())
	back := inventory.ReplicaID{Source: t.Target, Holder: svc.Me, Pool: pool.UUID, Key: key}
	if !svc.Expected.Add(back) {
		return fail.OperationRunning("another restore of "+t.Share, "")
	}
	defer svc.Expected.Remove(back)
	req.Share, req.Pool, req.From = t.Replica(), pool.Name, t.TargetPool
	wanted, err := wire.BodyOf(req)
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
	return errors.Join(use(got), pool.DeleteAll(context.WithoutCancel(ctx), replica))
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
