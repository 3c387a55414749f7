// Package guard keeps the history of a share when many of its files are deleted or encrypted.
//
// It compares each received snapshot with the previous one and with a few baselines from the last day,
// which it keeps from retention. It counts the lost files, and samples them for evidence of encryption. It relies only on
// the target's own disks and clock. A source applies the same rules to its own snapshots, so that the alarm does not depend
// on a place being there.
//
// The guard compares snapshots, not streams. A comparison can be repeated after a crash and needs nothing from the source.
// Retention runs only on the listing that Review returns.
//
// A place reports its guard setting, and how far the owner has acknowledged its history. That ends the source's alarm, but no pin.
//
// The names of files stay in the holder's record. Only warning.WithFileNames adds them to a status, so alerts have none.
//
// A converted folder is the baseline of its new part, in each place. A snapshot at the conversion would not do: a target that is away
// or behind might never receive it.
//
// A replica that continues another tool's copy begins with it. Before its first review, the guard commits a snapshot of the foreign
// parent with an earlier commit time; see [receive.Target.AdoptParent]. Alarms, retention and restores then treat it like any other
// without provenance. The replica's snapshots name that parent in snapshot.json until a verification has recorded the same UUID, so
// neither a crash nor a clock can end the wait for that verification.
package guard

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
)

// maxWait limits the wait for another review of the same replica, so that runs do not pile up behind
// the comparison of a full copy.
const maxWait = time.Minute

// Deps are the dependencies of a Service.
type Deps struct {
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Log     *slog.Logger
	Now     func() time.Time // the wall clock

	Inventory *inventory.Service
}

// Service guards the shares and replicas of an appliance. It is safe for concurrent use.
type Service struct {
	Deps

	started time.Time
	turns   operation.Turns // by replica or subvolume

	mu         sync.Mutex
	clock      uint64 // counts the starts and ends of reviews
	last       map[inventory.ReplicaID]outcome
	sourceErrs map[btrfs.UUID]error // by subvolume
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{Deps: d, started: d.Now(), last: map[inventory.ReplicaID]outcome{}, sourceErrs: map[btrfs.UUID]error{}}
}

// outcome is the result of a review.
type outcome struct {
	newest  btrfs.UUID   // local UUID of the last snapshot that it covered
	share   btrfs.UUID   // the subvolume of that snapshot
	awaited []btrfs.UUID // the converted parts that had no copy
	err     error

	began    uint64 // by Service.clock
	openLoss int64  // see reviewMoves
	grown    growth // in the last review that found new files
}

// growth counts the files that a replica has gained in one review.
type growth struct {
	files int64
	at    uint64 // the end of the review, by Service.clock
}

// Review examines the snapshots of a replica that are new and writes the pins that they call for. It
// returns the replica as reviewed, without snapshots if it does not exist. Retention may run only on
// that listing, and not after an error.
func (svc *Service) Review(ctx context.Context, pool *pools.Pool, id inventory.ReplicaID) (receive.Replica, error) {
	replica, err := svc.reviewOne(ctx, pool, id)
	if err != nil {
		return receive.Replica{}, err
	}
	for _, other := range svc.withArrivals(id) {
		if _, err := svc.reviewOne(ctx, pool, other); err != nil { // the alarm stays
			svc.Log.Warn("moved files not recognised", "share", other.Key, "err", err)
		}
	}
	isTried := map[btrfs.UUID]bool{}
	for {
		outer, part, found := svc.nextArrival(id, isTried)
		if !found {
			return replica, nil
		}
		isTried[part] = true
		if _, err := svc.reviewOne(ctx, pool, outer); err != nil { // CatchUp repeats it
			svc.Log.Warn("converted folder not compared", "share", outer.Key, "err", err)
		}
	}
}

// nextArrival returns a replica beside id whose last review lacked a part that has now been reviewed itself.
func (svc *Service) nextArrival(id inventory.ReplicaID, skip map[btrfs.UUID]bool) (outer inventory.ReplicaID, part btrfs.UUID, found bool) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	awaitedBy := map[btrfs.UUID]inventory.ReplicaID{}
	var reviewed []btrfs.UUID
	for other, last := range svc.last {
		if !isBeside(other, id) {
			continue
		}
		reviewed = append(reviewed, last.share)
		for _, share := range last.awaited {
			awaitedBy[share] = other
		}
	}
	for _, share := range reviewed {
		if outer, isAwaited := awaitedBy[share]; isAwaited && !skip[share] {
			return outer, share, true
		}
	}
	return inventory.ReplicaID{}, btrfs.UUID{}, false
}

func (svc *Service) reviewOne(ctx context.Context, pool *pools.Pool, id inventory.ReplicaID) (receive.Replica, error) {
	waiting, cancel := context.WithTimeoutCause(ctx, maxWait, errors.New("the guard is still checking an earlier snapshot"))
	defer cancel()
	key := sha256.Sum256(slices.Concat(id.Source[:], id.Pool[:], []byte(id.Key)))
	done, err := svc.turns.Take(waiting, btrfs.UUID(key[:]))
	if err != nil {
		return receive.Replica{}, err
	}
	defer done()
	began, hasArrivals := svc.begin(id)
	replica, found, err := pool.Find(ctx, id.Source.String(), string(id.Key))
	if err != nil || !found {
		return receive.Replica{}, err
	}
	own, err := svc.Catalog.In(pool).Answers(replica)
	if err != nil {
		return receive.Replica{}, err
	}
	setting, err := svc.Inventory.GuardOf(id, own.Guard)
	if err != nil {
		return receive.Replica{}, err
	}
	replica, err = withForeignParent(ctx, pool, replica)
	r := review{Deps: svc.Deps, pool: pool, replica: replica, rules: rules{setting, max(own.Routine, svc.Inventory.RoutineOf(id))}}
	result := outcome{began: began}
	if err == nil {
		result.grown.files, err = r.run(ctx)
	}
	if err == nil {
		result.awaited, err = r.compareFolders(ctx)
	}
	if err == nil {
		result.openLoss, err = r.reviewMoves(ctx, hasArrivals)
	}
	if err != nil && setting.Off {
		svc.Log.Warn("changes not counted", "share", replica.Share, "err", err)
		err = nil
	}
	if ctx.Err() == nil {
		newest := replica.Snapshots[len(replica.Snapshots)-1]
		result.newest = newest.UUID
		result.share = newest.ShareUUID
		result.err = err
		svc.remember(id, result)
	}
	if err != nil {
		return receive.Replica{}, fmt.Errorf("check %s for mass changes: %w", id.Key, err)
	}
	return replica, nil
}

// begin notes the start of a review, and returns its time and the last result of hasArrivals.
func (svc *Service) begin(id inventory.ReplicaID) (began uint64, hasArrivals bool) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	hasArrivals = svc.hasArrivals(id)
	svc.clock++
	if last, exists := svc.last[id]; exists {
		last.began = svc.clock
		svc.last[id] = last
	}
	return svc.clock, hasArrivals
}

func (svc *Service) remember(id inventory.ReplicaID, o outcome) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.clock++
	o.grown.at = svc.clock
	if o.grown.files == 0 {
		o.grown = svc.last[id].grown
	}
	svc.last[id] = o
}

func (svc *Service) lastOutcome(id inventory.ReplicaID) outcome {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.last[id]
}

// Failure returns the error of the last review of a replica.
func (svc *Service) Failure(id inventory.ReplicaID) error { return svc.lastOutcome(id).err }

// CatchUp repeats the reviews that failed or that a crash interrupted. The source may never run again.
// It also ends the alarms of source snapshots that the owner has acknowledged in another place, and the reverse.
func (svc *Service) CatchUp(ctx context.Context) error {
	replicas, err := svc.Inventory.List(ctx) // an unread pool has its own warning
	if err != nil {
		return err
	}
	failures := []error{svc.endSettled(ctx)}
	for _, r := range replicas.Items {
		failures = append(failures, svc.endAcknowledged(ctx, r))
		last := svc.lastOutcome(r.ID)
		reviewed := last.err == nil && last.newest == r.Newest().UUID
		if reviewed || !r.Newest().Guarded || !r.Pool.Usable(true) {
			continue
		}
		if err := svc.reviewAgain(ctx, r); err != nil {
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}

func (svc *Service) reviewAgain(ctx context.Context, r inventory.Replica) error {
	pool, leave, err := svc.Pools.Writable(ctx, r.Pool.UUID, r.Pool.Name)
	if err != nil {
		return err
	}
	defer leave()
	_, err = svc.Review(ctx, pool, r.ID)
	return err
}
