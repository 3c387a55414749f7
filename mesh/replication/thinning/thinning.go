// Package thinning makes room for a run in a full place, by deleting the oldest snapshots of its source.
//
// Thinning is retention with shorter rules, cut off as soon as the run fits. The catalog rules on every deletion, so
// everything that retention protects stays. If that is not enough, the bins of deleted files go, oldest first.
// The kinds of place differ only in how they measure what a deletion frees.
//
// The source permits thinning for each run. The same plan answers previews and hints; see [Forecast].
package thinning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/guard"
	"btrmesh/stream/wire"
)

// Place is a pool or vault of this appliance, with the terms on which one source writes to it.
type Place struct {
	Pool    *pools.Pool
	Catalog *catalog.Pool
	Guard   *guard.Service
	Log     *slog.Logger

	Holder, Source certs.ID
	MinAge         time.Duration           // of the snapshots that may be deleted
	Allows         func(share string) bool // whether the source may write a replica
}

// Run is a run that lacks room.
type Run struct {
	wire.Thinning
	Key     string     // of its replica
	Lineage btrfs.UUID // of its share
	Parent  btrfs.UUID // zero in a full run
}

// Headroom returns the bytes to free beyond the estimated size of a run, which is accurate to about 5%.
func Headroom(estimate int64) int64 { return estimate / 16 }

// Measure prepares the test of whether the run fits. It gets the snapshots that may be deleted, by replica and oldest first.
type Measure func(candidates [][]catalog.Entry) (Fits, error)

// Plan is a decision to delete snapshots, or the reason against it.
type Plan struct {
	Obstacle model.Unthinned
	Doomed   Selection // empty if there is an obstacle, or if the run fits as it is

	keep      plan.Keep
	replicas  []replica
	histories [][]catalog.Dispensable // of each replica
}

// replica is a replica that the guard has reviewed.
type replica struct {
	receive.Replica
	base btrfs.UUID
}

// Plan decides which snapshots make room for a run. It deletes none.
func (p Place) Plan(ctx context.Context, run Run, measure Measure) (Plan, error) {
	keep, err := plan.ParseMinimum(run.KeepAtLeast)
	if err != nil {
		return Plan{}, err
	}
	keep.MinAge = p.MinAge
	thinning, err := p.plan(ctx, run, measure, func(r replica) ([]catalog.Dispensable, error) {
		return p.Catalog.Dispensables(ctx, r.Replica, keep, r.base)
	})
	thinning.keep = keep
	return thinning, err
}

// plan chooses among the candidates of each replica.
func (p Place) plan(ctx context.Context, run Run, measure Measure, candidates func(replica) ([]catalog.Dispensable, error)) (Plan, error) {
	replicas, err := p.replicasOf(ctx, run)
	if err != nil {
		return Plan{}, err
	}
	histories := make([][]catalog.Dispensable, len(replicas))
	for i, r := range replicas {
		entries, err := p.Catalog.ReplicaEntries(r.Replica)
		if err != nil {
			return Plan{}, err
		}
		if len(model.Alarms(catalog.Snapshots(entries))) > 0 {
			return Plan{Obstacle: model.ThinAlarm}, nil
		}
		if histories[i], err = candidates(r); err != nil {
			return Plan{}, err
		}
	}
	fits, err := measure(deletable(histories))
	if err != nil {
		return Plan{}, fmt.Errorf("measure %s: %w", p.Pool.Name, err)
	}
	doomed, isEnough := choose(histories, fits)
	if !isEnough {
		return Plan{Obstacle: model.ThinTooLittle}, nil
	}
	return Plan{Doomed: doomed, replicas: replicas, histories: histories}, nil
}

// replicasOf returns the replicas that a run may thin. They are those to which its source could apply a retention policy.
func (p Place) replicasOf(ctx context.Context, run Run) ([]replica, error) {
	all, err := p.Pool.Replicas.Replicas(ctx)
	if err != nil { // an unread snapshot may list parts, or have an alarm
		return nil, fmt.Errorf("list the replicas in %s: %w", p.Pool.Name, err)
	}
	var replicas []replica
	for _, listed := range all {
		if listed.Source != p.Source.String() || !p.Allows(listed.Share) {
			continue
		}
		if _, isNamed := run.baseIn(listed); !isNamed {
			continue
		}
		reviewed, err := p.review(ctx, listed.Share)
		if err != nil {
			return nil, err
		}
		if base, isNamed := run.baseIn(reviewed); isNamed {
			replicas = append(replicas, replica{reviewed, base})
		}
	}
	return replicas, nil
}

func (p Place) review(ctx context.Context, key string) (receive.Replica, error) {
	return p.Guard.Review(ctx, p.Pool, inventory.ReplicaID{Source: p.Source, Holder: p.Holder, Pool: p.Pool.UUID, Key: inventory.ReplicaKey(key)})
}

// baseIn returns the parent of the next run into r. It returns false if run does not name r, or if r takes no runs.
func (run Run) baseIn(r receive.Replica) (base btrfs.UUID, isNamed bool) {
	if len(r.Snapshots) == 0 || r.Promoted != nil {
		return btrfs.UUID{}, false
	}
	lineageOf := func(s receive.Received) btrfs.UUID { return cmp.Or(s.Lineage, s.ShareUUID) }
	newest := r.Snapshots[len(r.Snapshots)-1]
	if newest.Modified {
		return btrfs.UUID{}, false
	}
	if r.Share == run.Key {
		return run.Parent, lineageOf(newest) == run.Lineage
	}
	for _, s := range slices.Backward(r.Snapshots) {
		if slices.Contains(run.Bases, s.Snapshot) {
			return s.Snapshot, lineageOf(s) == lineageOf(newest)
		}
	}
	return btrfs.UUID{}, false
}

// deletable returns histories without the parts of snapshots that must stay.
func deletable(histories [][]catalog.Dispensable) [][]catalog.Entry {
	selected := newCandidates(histories).all()
	entries := make([][]catalog.Entry, len(histories))
	for i, history := range histories {
		for _, snap := range history {
			if selected[snap.Local] {
				entries[i] = append(entries[i], snap.Entry)
			}
		}
	}
	return entries
}

// Execute deletes the snapshots of a plan, except those that have become protected since. A part stays until the snapshots
// that list it are gone, so every snapshot that an interruption leaves is whole.
//
// The deleted files of these snapshots move into bins. Unless the result is final, they may have kept the room, and the caller
// must measure and plan again.
func (p Place) Execute(ctx context.Context, thinning Plan) (isFinal bool, _ error) {
	left := len(thinning.Doomed)
	remaining := make([][]receive.Bin, len(thinning.replicas))
	for i, r := range thinning.replicas {
		deleted, err := p.deleteBins(ctx, r, thinning)
		if err != nil {
			return false, err
		}
		left -= deleted
		if remaining[i], err = p.Pool.Bins(ctx, r.Replica); err != nil {
			return false, err
		}
	}
	if err := p.deleteSnapshots(ctx, thinning, left); err != nil {
		return false, err
	}
	for i, r := range thinning.replicas {
		bins, err := p.Pool.Bins(ctx, r.Replica)
		if err != nil || !slices.Equal(bins, remaining[i]) {
			return false, err
		}
	}
	return true, nil
}

// deleteBins deletes the doomed bins of one replica, and returns their number.
func (p Place) deleteBins(ctx context.Context, r replica, thinning Plan) (int, error) {
	deleted, err := p.Catalog.DeleteBins(ctx, r.Replica, func(bin receive.Bin) bool { return thinning.Doomed[bin.UUID] })
	if len(deleted) > 0 {
		err = errors.Join(err, p.Catalog.NoteThinned(r.Replica, model.Thinned{DeletedUntil: deleted[len(deleted)-1].Day}))
	}
	return len(deleted), err
}

// deleteSnapshots fails unless it deletes the given number.
func (p Place) deleteSnapshots(ctx context.Context, thinning Plan, left int) error {
	for left > 0 { // once for each level of nesting
		before := left
		for _, r := range thinning.replicas {
			deleted, err := p.thin(ctx, r, thinning)
			if err != nil {
				return fmt.Errorf("thin %s: %w", r.Share, err)
			}
			left -= deleted
		}
		if left == before {
			return errors.New("some snapshots have become protected, or were deleted meanwhile")
		}
	}
	return nil
}

// thin deletes those doomed snapshots of one replica that retention permits now, and returns their number.
func (p Place) thin(ctx context.Context, r replica, thinning Plan) (int, error) {
	if !slices.ContainsFunc(r.Snapshots, func(s receive.Received) bool { return thinning.Doomed[s.UUID] }) {
		return 0, nil
	}
	current, err := p.review(ctx, r.Share)
	if err != nil || len(current.Snapshots) == 0 {
		return 0, err
	}
	if err := p.Catalog.MarkInherited(current); err != nil { // a parent's mark is deleted with it
		return 0, err
	}
	retention, err := p.Catalog.PlanReplicaRetention(ctx, current, thinning.keep, r.base)
	if err != nil {
		return 0, err
	}
	retention.Spare(func(item catalog.Item) bool { return !thinning.Doomed[item.Local] })
	deleted, err := p.Catalog.Execute(ctx, retention)
	for _, e := range deleted {
		event.SnapshotPruned(e.Received.Task, r.Share, e.Name).Publish(p.Log)
	}
	if len(deleted) > 0 {
		err = errors.Join(err, p.Catalog.NoteThinned(current, model.Thinned{SnapshotsUntil: deleted[len(deleted)-1].Taken}))
	}
	return len(deleted), err
}
