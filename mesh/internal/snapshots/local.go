package snapshots

import (
	"cmp"
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/damage"
	"btrmesh/mesh/internal/guard"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/retention"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// local is a snapshot in a pool of this appliance.
type local struct {
	control.Snapshot                  // with exactly one copy
	subvolume        btrfs.UUID       // local UUID
	facts            health.Snapshot  // for a deletion
	source           btrfs.Snapshot   // zero in a replica
	received         receive.Received // zero on a source
}

// read returns the local snapshots of s, oldest first.
func (svc *Service) read(ctx context.Context, pool *pools.Pool, s Subject) ([]local, error) {
	protections, err := retention.ReadProtections(ctx, svc.Catalog, pool)
	if err != nil {
		return nil, err
	}
	if s.Replica != nil {
		return svc.readReplica(pool, *s.Replica, protections)
	}
	return svc.readSource(ctx, pool, s.Tasks, protections)
}

func (svc *Service) readReplica(pool *pools.Pool, r inventory.Replica, protections retention.Protections) ([]local, error) {
	keep, unknown := plan.ParseKeep(r.Record.Keep)
	if unknown != nil { // nothing is deleted until the source sends a policy
		keep.Last = len(r.Snapshots)
	}
	err := svc.Store.View(func(tx *state.Tx) error {
		grant, _, err := tx.Grant(r.ID.Source, r.ID.Pool)
		keep.MinAge = grant.MinKeep
		return err
	})
	reasons := retention.OnTarget(r.Replica, keep, r.Record.Snapshot, protections, time.Now().UTC())
	list := make([]local, len(r.Snapshots))
	for i, s := range r.Snapshots {
		held := control.SnapshotCopy{
			Appliance: svc.Name(), Self: true, Pool: r.Pool.Name, Replica: r.Address,
			KeptBy: reasons[i], Pins: protections.Pins(s.UUID), Problem: s.Problem,
		}
		mark, markErr := damage.Of(pool, r, s)
		changes, changesErr := guard.Changes(pool, r.Replica, s)
		if err := cmp.Or(markErr, changesErr); err != nil {
			svc.Log.Warn("notes of a snapshot not read", "replica", r.Address, "err", err)
		}
		held.Problem = cmp.Or(held.Problem, mark.Problem())
		isUsable := func(s receive.Received) bool { return s.Problem == "" }
		isNewestUsable := isUsable(s) && !slices.ContainsFunc(r.Snapshots[i+1:], isUsable)
		list[i] = local{
			Snapshot: control.Snapshot{
				Name: s.Dir, UUID: s.Snapshot, TakenAt: s.Taken, Changes: changes, Copies: []control.SnapshotCopy{held},
			},
			subvolume: s.UUID, received: s,
			facts: health.Snapshot{
				Share: cmp.Or(s.Lineage, s.ShareUUID), Unusable: held.Problem != "", Protected: protections.Of(s.UUID, s.ID),
				InUse: isNewestUsable,
			},
		}
	}
	return list, err
}

func (svc *Service) readSource(
	ctx context.Context, pool *pools.Pool, tasks []state.Task, protections retention.Protections,
) ([]local, error) {
	all, err := pool.Snapshots.Snapshots(ctx)
	reasons := map[btrfs.UUID][]string{}
	needed := map[btrfs.UUID]bool{} // by origin
	for _, t := range tasks {
		facts := retention.Assumed(t, all, protections)
		for i, why := range retention.OnSource(facts, time.Now().UTC()) {
			uuid := facts.Local[i].UUID
			reasons[uuid] = append(reasons[uuid], seq.Filter(why, func(one string) bool { return !slices.Contains(reasons[uuid], one) })...)
		}
		if !t.LocalOnly && t.Phase != task.Archived {
			needed[t.Base], needed[t.Begun] = true, true
		}
	}
	var list []local
	for _, s := range all {
		why, held := reasons[s.UUID]
		if !held {
			continue
		}
		_, shareGone := pool.Subvolume(s.ShareUUID)
		here := control.SnapshotCopy{Appliance: svc.Name(), Self: true, Pool: pool.Name, KeptBy: why, Pins: protections.Pins(s.UUID)}
		list = append(list, local{
			Snapshot:  control.Snapshot{Name: s.Name, UUID: s.Origin, TakenAt: s.Time, Copies: []control.SnapshotCopy{here}},
			subvolume: s.UUID, source: s,
			facts: health.Snapshot{
				Share: s.ShareUUID, InUse: needed[s.Origin], Redundant: shareGone == nil, Protected: protections.Of(s.UUID, s.ID),
			},
		})
	}
	return list, err
}
