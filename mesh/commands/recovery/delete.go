package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/ignore"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
	"btrmesh/state"
)

// Loss describes the protection that ends with a deletion.
type Loss struct {
	IsLastCopy       bool
	HasDeletedFiles  bool          // the first replica keeps files that none of its snapshots has
	LeftOutElsewhere ignore.Filter // for the first replica; see loss.Survey.LeftOut
}

// Delete deletes a replica that no task needs. btrfs frees the space within about a minute.
func (svc *Service) Delete(ctx context.Context, r inventory.Replica, dry bool) (Loss, error) {
	return svc.DeleteTogether(ctx, []inventory.Replica{r}, dry)
}

// DeleteTogether is like Delete for several replicas in one pool. It deletes none if one is needed or protected.
func (svc *Service) DeleteTogether(ctx context.Context, replicas []inventory.Replica, dry bool) (Loss, error) {
	asked := svc.Now()
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return Loss{}, err
	}
	var doomed []inventory.Copy
	for _, r := range replicas {
		if err := svc.neededBy(r, inv, asked); err != nil {
			return Loss{}, err
		}
		doomed = append(doomed, svc.Inventory.Describe(r, asked))
	}
	pool, leave, err := svc.Pools.Writable(ctx, replicas[0].ID.Pool, replicas[0].Pool.Name)
	if err != nil {
		return Loss{}, err
	}
	defer leave()
	elsewhere := loss.Elsewhere(inv, asked)
	deletions, err := svc.planDeletions(ctx, pool, replicas, func(share btrfs.UUID) bool { return elsewhere.Outlives(share, doomed) })
	if err != nil {
		return Loss{}, err
	}
	bins, err := pool.Bins(ctx, replicas[0].Replica)
	if err != nil {
		return Loss{}, fmt.Errorf("list the deleted files of %s: %w", replicas[0].Name, err)
	}
	lost := Loss{LeftOutElsewhere: elsewhere.LeftOut(doomed[0]), HasDeletedFiles: len(bins) > 0}
	lost.IsLastCopy = slices.ContainsFunc(deletions, func(deletion catalog.Plan) bool {
		return slices.ContainsFunc(deletion.Items, func(item catalog.Item) bool { return item.Objection == catalog.LastCopy })
	})
	if dry {
		return lost, nil
	}
	for i, r := range replicas {
		if err := svc.Catalog.In(pool).DeleteReplica(ctx, deletions[i]); err != nil {
			return Loss{}, catalog.Explain(r.Address, err)
		}
		event.ReplicaDeleted(r.Name, r.Pool.Name, int64(len(r.Snapshots))).Publish(svc.Log)
		if err := svc.Store.Update(func(tx *state.Tx) error { return tx.DeleteReplica(r.ID.Source, r.ID.Pool, r.Share) }); err != nil {
			return Loss{}, err
		}
	}
	return lost, nil
}

// CheckUnprotected returns the error of DeleteTogether for a protected snapshot, whether or not a task needs the replicas.
func (svc *Service) CheckUnprotected(ctx context.Context, replicas []inventory.Replica) error {
	pool, leave, err := svc.Pools.Writable(ctx, replicas[0].ID.Pool, replicas[0].Pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	_, err = svc.planDeletions(ctx, pool, replicas, func(btrfs.UUID) bool { return true })
	return err
}

// planDeletions returns a plan for each replica. It fails if a snapshot is protected.
func (svc *Service) planDeletions(
	ctx context.Context, pool *pools.Pool, replicas []inventory.Replica, elsewhere catalog.Evidence,
) ([]catalog.Plan, error) {
	var deletions []catalog.Plan
	var protected error
	for _, r := range replicas {
		deletion, err := svc.Catalog.In(pool).PlanReplicaDeletion(ctx, r.Replica, elsewhere)
		if err != nil {
			return nil, err
		}
		if refusal := deletion.Refusal(); refusal != nil {
			protected = catalog.Explain(r.Address, refusal)
			if refusal.Objection != catalog.SetPinned { // otherwise another replica has the pin
				break
			}
		}
		deletions = append(deletions, deletion)
	}
	return deletions, protected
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
		return fail.ReplicaIsParent(r.Address, r.Promoted.Share, r.From)
	}
	return nil
}
