package recovery

import (
	"cmp"
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/runs"
	"btrmesh/state"
)

// Delete deletes a replica that no task needs. The result says whether it is the
// last copy of a share. btrfs frees the space within about a minute.
func (svc *Service) Delete(ctx context.Context, r inventory.Replica, dry control.Dry) (control.DeletedReplica, error) {
	done := control.DeletedReplica{
		Replica: r.Name, Source: r.From, Pool: r.Pool.Name, Snapshots: int64(len(r.Snapshots)), TakenAt: r.Newest().Taken,
	}
	asked := time.Now()
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return done, err
	}
	if err := svc.neededBy(r, inv, asked); err != nil {
		return done, err
	}
	pool, leave, err := svc.Pools.Writable(ctx, r.ID.Pool, r.Pool.Name)
	if err != nil {
		return done, err
	}
	defer leave()
	snapshots := svc.Catalog.In(pool)
	deletion, err := snapshots.PlanReplicaDeletion(ctx, r.Replica, func(share btrfs.UUID) bool {
		return health.ConfirmedElsewhere(inv, share, r.ID, asked)
	})
	if err != nil {
		return done, err
	}
	if refusal := deletion.Refusal(); refusal != nil {
		return done, catalog.Explain(r.Address, refusal)
	}
	done.LastCopy = slices.ContainsFunc(deletion.Items, func(item catalog.Item) bool { return item.Objection == catalog.LastCopy })
	if dry.DryRun {
		done.Plan = dry.Would("delete %s with %s", r.Address, control.Count(done.Snapshots, "snapshot"))
		if done.LastCopy {
			done.Plan.Facts = warningFacts("this may be the last copy: neither the share nor another copy was found")
		}
		return done, nil
	}
	if err := snapshots.DeleteReplica(ctx, deletion); err != nil {
		return done, catalog.Explain(r.Address, err)
	}
	event.ReplicaDeleted(r.Name, r.Pool.Name, done.Snapshots).Publish(svc.Log)
	return done, svc.Store.Update(func(tx *state.Tx) error { return tx.DeleteReplica(r.ID.Source, r.ID.Pool, r.Share) })
}

// neededBy returns an error that names what still needs a replica: a task that
// writes or relays it, or a promoted share that needs it as its first parent. A
// source that has not reported since asked may still be writing it.
func (svc *Service) neededBy(r inventory.Replica, inv *inventory.Inventory, asked time.Time) error {
	own, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return err
	}
	for _, t := range own {
		if t.Enabled && t.ReceivedFrom == r.ID.Source && t.Received() == r.Share && t.Pool == r.ID.Pool {
			return fail.ReplicaRelayed(r.Address, svc.Peers.NameOf(t.Target), t.Name)
		}
	}
	source, isMember := inv.Member(r.ID.Source)
	writer, _ := inv.Writer(r.Route())
	name := cmp.Or(writer.Name, r.Newest().Task)
	_, receiving := svc.Runs.Get(runs.Key{Side: state.Receive, Peer: r.ID.Source, Task: name})
	replicated := func(t state.Task) bool { return t.ShareUUID == r.Promoted.UUID && t.LastCommitted != "" }
	switch {
	case isMember && source.At.Before(asked):
		return fail.SourceUnreachable(r.Address, r.From)
	case receiving || writer.Phase.Runs():
		return fail.ReplicaInUse(r.Address, r.From, name)
	case isMember && r.Promoted != nil && !slices.ContainsFunc(own, replicated):
		return fail.ReplicaIsParent(r.Address, r.Promoted.Share, r.From, cmp.Or(r.Record.EverySeconds, 300))
	}
	return nil
}

func warningFacts(warning string) []control.Fact {
	return []control.Fact{{Name: "warning", Text: warning}}
}
