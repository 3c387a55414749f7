package target

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/replication/thinning"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

const (
	// occupancyBudget is the time for measuring what deletions free. A longer one makes thinning delete less.
	occupancyBudget = 15 * time.Second
	// freeingPatience is how long a run waits for the kernel to free deleted snapshots, before it gives way to others.
	freeingPatience = 2 * time.Minute
)

// mayThin reports whether the source lets this run delete snapshots.
func (r *receiving) mayThin() bool { return r.begin.Thin != nil && !r.isExpected() }

// holdBases keeps the thinning and retention of other runs from the snapshots that this one builds on, until release is called.
func (r *receiving) holdBases() (release func()) {
	var releases []func()
	for _, s := range r.replica.Snapshots {
		if (r.mayThin() || r.isInsertion()) && (s.Snapshot == r.begin.Parent || s.Snapshot == r.begin.CloneSource) {
			releases = append(releases, r.svc.Catalog.InUse.Acquire(s.UUID))
		}
	}
	return func() {
		for _, release := range releases {
			release()
		}
	}
}

// claimRoom sets r.room, and refuses a run that does not fit. If the source lets it, it first makes room. The caller must
// admit the run before it calls done, so that the next one does not count on the same room.
func (r *receiving) claimRoom(ctx context.Context) (done func(), err error) {
	done = func() {}
	var obstacle model.Unthinned
	if r.mayThin() {
		if done, err = r.svc.thinTurns.Take(ctx, r.pool.UUID); err != nil {
			return func() {}, err
		}
		if obstacle, err = r.makeRoom(ctx); err != nil {
			return done, err
		}
	}
	if err := r.measureSettled(ctx, r.begin.EstimateBytes); err != nil {
		return done, err
	}
	no := r.room.Refuse(r.begin.EstimateBytes)
	if no == nil {
		return done, nil
	}
	if obstacle != "" {
		args := map[string]string{model.ArgUnthinned: string(obstacle)}
		maps.Copy(args, no.Args)
		no.Args = args
	}
	return done, no
}

// makeRoom thins the replicas of the source if the run would not fit beside its other runs.
func (r *receiving) makeRoom(ctx context.Context) (model.Unthinned, error) {
	if err := r.measureSettled(ctx, r.bytesToReceive()); err != nil {
		return "", err
	}
	need := r.bytesToReceive() // other runs may have ended meanwhile
	if r.room.Refuse(need) == nil {
		return "", nil
	}
	for {
		obstacle, isFinal, err := r.thin(ctx, need)
		if err != nil {
			r.svc.Log.Warn("full pool not thinned", "pool", r.pool.Name, "task", r.offer.Task, "err", err)
			obstacle = model.ThinFailed
		}
		if err := r.awaitFreed(ctx); err != nil || obstacle != "" || isFinal {
			return obstacle, err
		}
		if err := r.measure(ctx); err != nil || r.room.Refuse(need) == nil {
			return "", err
		}
	}
}

// measureSettled is like measure. If the bytes do not fit, it first waits for the space of earlier deletions.
func (r *receiving) measureSettled(ctx context.Context, bytes int64) error {
	if err := r.measure(ctx); err != nil || r.room.Refuse(bytes) == nil {
		return err
	}
	if err := r.awaitFreed(ctx); err != nil {
		return err
	}
	return r.measure(ctx)
}

// bytesToReceive returns the size of this run and of the rest of the source's other runs into the pool, with headroom.
func (r *receiving) bytesToReceive() int64 {
	const limit = math.MaxInt64 / 1024 // the estimates come from a peer, and their sum must not overflow
	bytes := min(r.begin.EstimateBytes, limit)
	for _, other := range r.svc.Runs.All() {
		rec := other.Record()
		if rec.Side == state.Receive && rec.Peer == r.in.Peer() && rec.Pool == r.pool.Name && rec.State == state.Sending {
			bytes += min(max(rec.EstimateBytes-rec.AppliedBytes, 0), limit)
		}
	}
	return bytes + thinning.Headroom(bytes)
}

// awaitFreed refuses the run as busy if the kernel takes long to free the space of deleted snapshots.
func (r *receiving) awaitFreed(ctx context.Context) error {
	busy := &wire.Refusal{Code: wire.Busy, Text: fmt.Sprintf("pool %s is freeing the space of deleted snapshots", r.pool.Name)}
	ctx, cancel := context.WithTimeoutCause(ctx, freeingPatience, busy)
	defer cancel()
	return r.pool.AwaitFreed(ctx)
}

func (r *receiving) thin(ctx context.Context, need int64) (_ model.Unthinned, isFinal bool, _ error) {
	place := r.svc.placeOf(r.pool, r.in.Peer(), r.grant)
	run := thinning.Run{
		Thinning: *r.begin.Thin, Key: r.offer.Share, Lineage: cmp.Or(r.offer.Lineage, r.offer.ShareUUID), Parent: r.begin.Parent,
	}
	plan, err := place.Plan(ctx, run, measureIn(ctx, r.pool, r.in.Peer(), r.room, need))
	if err != nil {
		return "", false, err
	}
	isFinal, err = place.Execute(ctx, plan)
	return plan.Obstacle, isFinal, err
}

// poolUse says how the room of a run depends on the snapshots of its source.
type poolUse struct {
	room      pools.Room
	occupancy btrfs.Occupancy
	locals    map[uint64]btrfs.UUID // of the candidates, by subvolume ID
	replicas  []pools.Stock         // empty without a quota
	source    string
}

func measureUse(ctx context.Context, pool *pools.Pool, source certs.ID, room pools.Room, candidates []catalog.Entry) (poolUse, error) {
	use := poolUse{room: room, locals: map[uint64]btrfs.UUID{}, source: source.String()}
	if len(candidates) == 0 {
		return use, nil
	}
	for _, e := range candidates {
		use.locals[e.SubvolumeID()] = e.Local
	}
	var err error
	if use.occupancy, err = pool.Occupancy(ctx, occupancyBudget); err != nil {
		return poolUse{}, err
	}
	if room.Quota > 0 {
		use.replicas, err = pool.Stocks(ctx)
	}
	return use, err
}

// without returns the room that deleting some snapshots leaves at least.
func (u poolUse) without(deleted thinning.Selection) pools.Room {
	room := u.room
	room.Space.Free += u.freedBy(deleted)
	remaining := slices.Clone(u.replicas)
	for i, r := range remaining {
		remaining[i].Snapshots = slices.DeleteFunc(slices.Clone(r.Snapshots), func(s receive.Received) bool { return deleted[s.UUID] })
		remaining[i].Bins = slices.DeleteFunc(slices.Clone(r.Bins), func(bin receive.Bin) bool { return deleted[bin.UUID] })
	}
	room.Used += pools.UsedBy(remaining, u.source)
	room.Used -= min(pools.UsedBy(u.replicas, u.source), room.Used)
	return room
}

// freedBy returns the bytes that only the deleted snapshots refer to, less the likely error of that estimate.
func (u poolUse) freedBy(deleted thinning.Selection) uint64 {
	stays := func(subvolume uint64) bool { return !deleted[u.locals[subvolume]] }
	var freed, all uint64
	for _, group := range u.occupancy.Groups {
		all += group.Bytes
		if !slices.ContainsFunc(group.Subvolumes, stays) {
			freed += group.Bytes
		}
	}
	if freed == 0 {
		return 0
	}
	// Occupancy.Margin is the error for half of the data. That of a sample shrinks with the square root of its size.
	margin := float64(u.occupancy.Margin) * min(1, 2*math.Sqrt(float64(freed)/float64(all)))
	return freed - min(uint64(margin), freed)
}
