package places

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// asker sends a query to an appliance.
type asker func(context.Context, certs.ID, wire.Query) (wire.Answer, error)

// fetch has a holder send a snapshot into a temporary replica, and calls use with it.
func (svc *Service) fetch(ctx context.Context, ask asker, order Order, use func(receive.Received) error) error {
	from := order.Replica.Copy.ID
	key := inventory.ReplicaKey(string(from.Key) + "@" + svc.Name())
	back := inventory.ReplicaID{Source: from.Holder, Holder: svc.Me, Pool: order.Into.UUID, Key: key}
	if !svc.Expected.Add(back, order.Parent) {
		return fail.OperationRunning("another restore of "+order.Replica.ShareName(), hint.Hint{})
	}
	defer svc.Expected.Remove(back)
	coming, err := svc.request(ctx, ask, order)
	if err != nil {
		return err
	}
	if order.Progress != nil {
		order.Progress(func() int64 {
			if live, ok := svc.Runs.Get(runs.Key{Side: state.Receive, Peer: from.Holder, Task: coming.Task}); ok {
				return live.Record().AppliedBytes
			}
			return 0
		})
	}
	replica, got, err := svc.awaitSnapshot(ctx, order.Into, from.Holder, coming)
	if err != nil {
		return err
	}
	return useOnce(ctx, order.Into, replica, got, use)
}

// useOnce calls use with a fetched snapshot, and deletes its temporary replica.
func useOnce(ctx context.Context, in *pools.Pool, temporary receive.Replica, got receive.Received, use func(receive.Received) error) error {
	return errors.Join(use(got), in.DeleteAll(context.WithoutCancel(ctx), temporary))
}

func (svc *Service) request(ctx context.Context, ask asker, order Order) (wire.Returned, error) {
	from := order.Replica.Copy
	req := wire.Return{
		Share: string(from.ID.Key), Snapshot: order.Name, Origin: order.Origin, Pool: order.Into.Name, From: from.PoolName,
		Increment: order.Increment, IsBin: order.IsBin,
	}
	if from.ID.Source != svc.Me {
		req.Source = from.ID.Source
	}
	if from.ID.Holder != svc.Me && !operation.IsUnlimited(ctx) {
		req.Limit = svc.Limits.LowestBetween(from.ID.Holder, svc.ownTask(order.Replica))
	}
	body, err := wire.BodyOf(req)
	if err != nil {
		return wire.Returned{}, fmt.Errorf("encode the request for %s: %w", order.Name, err)
	}
	answer, err := ask(ctx, from.ID.Holder, wire.Query{Kind: wire.QueryReturn, Body: body})
	if no, ok := errors.AsType[*wire.Refusal](err); ok && no.Code == wire.SnapshotUnknown {
		isOther := func(name string) bool { return strings.Trim(name, "0123456789TZ.") != "" }
		known := slices.DeleteFunc(strings.Fields(no.Args["known"]), isOther)
		return wire.Returned{}, errors.Join(fail.SnapshotNotFound(order.Replica.Task.Name, order.Name, known), ErrNoSnapshot)
	}
	if err != nil {
		about := state.Task{Name: order.Replica.Task.Name, Share: order.Replica.ShareName(), TargetPool: from.PoolName}
		return wire.Returned{}, svc.Contact.Explainer(from.ID.Holder, about).Explain(err)
	}
	coming, err := wire.ParseBody[wire.Returned](answer.Body)
	if err != nil {
		return wire.Returned{}, fmt.Errorf("read the answer about %s: %w", order.Name, err)
	}
	if coming.Snapshot != order.Origin {
		other := problem.Errorf(problem.CodeSnapshotNotFound, "%s has another snapshot called %s.",
			svc.Peers.NameOf(from.ID.Holder), order.Name)
		return wire.Returned{}, errors.Join(other, ErrNoSnapshot)
	}
	return coming, nil
}

// ownTask returns the name of the task of this appliance that writes a replica, or "".
func (svc *Service) ownTask(r Replica) string {
	if r.Copy.ID.Source != svc.Me {
		return ""
	}
	return r.Task.Name
}

// While a requested snapshot is not arriving, the holder is asked for the reason
// after askAfter, and the restore fails after maxSilence.
const (
	askAfter   = time.Second
	maxSilence = 5 * time.Minute
)

// awaitSnapshot waits until the snapshot that a holder agreed to send is committed.
func (svc *Service) awaitSnapshot(
	ctx context.Context, pool *pools.Pool, holder certs.ID, coming wire.Returned,
) (in receive.Replica, got receive.Received, err error) {
	active := time.Now()
	err = operation.Poll(ctx, svc.Runs.Turned, func() (done bool, err error) {
		if in, _, err = pool.Find(ctx, holder.String(), coming.Share); err != nil {
			return false, err
		}
		for _, got = range slices.Backward(in.Snapshots) {
			isBin := got.ShareUUID == coming.Snapshot // see wire.Return.IsBin
			if (got.Snapshot == coming.Snapshot || isBin) && got.Problem == "" {
				return true, nil
			}
		}
		if _, receiving := svc.Runs.Get(runs.Key{Side: state.Receive, Peer: holder, Task: coming.Task}); receiving {
			active = time.Now()
		}
		return false, svc.checkSender(ctx, holder, coming.Task, time.Since(active))
	})
	return in, got, err
}

// unreadableFile is part of the failure of a task that met a damaged file. Reports carry only that text.
const unreadableFile = "cannot be read (input/output error)"

// checkSender returns the reason why a holder's task has sent nothing for a while, if it has failed.
func (svc *Service) checkSender(ctx context.Context, holder certs.ID, task string, silence time.Duration) error {
	if silence < askAfter {
		return nil
	}
	name := svc.Peers.NameOf(holder)
	fix := hint.History.With("--task", task).On(name)
	report, _ := svc.Inventory.Ask(ctx, holder) // an unreachable holder has until maxSilence to return
	for _, t := range report.Tasks {
		if t.Name != task || t.Failure == "" {
			continue
		}
		failed := problem.Errorf(problem.CodeRunFailed, "%s cannot send the snapshot: %s.", name, t.Failure).Hint(fix)
		if strings.Contains(t.Failure, unreadableFile) {
			return errors.Join(failed, ErrUnreadable)
		}
		return failed
	}
	if silence > maxSilence {
		return problem.Errorf(problem.CodeRunFailed, "%s has sent nothing for %dm.", name, int(maxSilence.Minutes())).Hint(fix)
	}
	return nil
}

// SweepVisits deletes the snapshots that the visit of a vault had fetched when the daemon was killed.
// It is called before the pool is used.
func (svc *Service) SweepVisits(ctx context.Context, pool *pools.Pool) {
	replicas, _ := pool.Replicas.Replicas(ctx) // the inventory reports the unreadable ones
	for _, r := range seq.Filter(replicas, inventory.IsFromVisit) {
		if err := pool.DeleteAll(ctx, r); err != nil {
			svc.Log.Warn("temporary replica not deleted", "pool", pool.Name, "share", r.Share, "err", err)
		}
	}
}
