package recovery

import (
	"cmp"
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/retention"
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
	needed := svc.neededBy(r, inv, asked)
	pool, leave, err := svc.Pools.Writable(ctx, r.ID.Pool, r.Pool.Name)
	if err != nil {
		return done, err
	}
	defer leave()
	protections, err := retention.ReadProtections(ctx, svc.Catalog, pool)
	if err != nil {
		return done, err
	}

	// A lineage lives on in the subvolume of its newest snapshot.
	latest := map[btrfs.UUID]btrfs.UUID{}
	for _, s := range r.Snapshots {
		latest[cmp.Or(s.Lineage, s.ShareUUID)] = s.ShareUUID
	}
	facts := make([]health.Snapshot, len(r.Snapshots))
	for i, s := range r.Snapshots {
		share := latest[cmp.Or(s.Lineage, s.ShareUUID)]
		facts[i] = health.Snapshot{
			Share: share, Selected: true, Unusable: s.Problem != "", InUse: needed != nil, Protected: protections.Of(s.UUID, s.ID),
			Redundant: health.ConfirmedElsewhere(inv, share, r.ID, asked),
		}
	}
	for i, ruling := range health.CheckDelete(health.Removal, facts) {
		if !ruling.Delete {
			return done, cmp.Or[error](needed, retention.Refusal(r.Address, r.Snapshots[i].Dir, ruling.Objection))
		}
		done.LastCopy = done.LastCopy || ruling.Objection == health.LastCopy
	}

	if dry.DryRun {
		done.Plan = dry.Would("delete %s with %s", r.Address, control.Count(done.Snapshots, "snapshot"))
		if done.LastCopy {
			done.Plan.Facts = warningFacts("this may be the last copy: neither the share nor another copy was found")
		}
		return done, nil
	}
	if err := pool.DeleteAll(ctx, r.Replica); err != nil {
		return done, err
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
