// Package space explains what uses the space of pools, plans how to free it, and removes all of btrmesh's data.
//
// Pools are sampled, not walked. LOGICAL_INO gives the subvolumes that refer to an address, so one pass of bounded length
// tells what any set of deletions frees, including data that shares, replicas and other tools have in common.
// Folders and vaults need a walk, so they are measured only on request.
package space

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/target"
	"btrmesh/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Runs    *runs.Set
	Peers   *peers.Set
	Contact *contact.Service
	Log     *slog.Logger
	WakeUp  func()           // makes the scheduler plan again
	Now     func() time.Time // the wall clock

	Inventory  *inventory.Service
	Operations *operation.Set
	Policies   *policy.Service
	Target     *target.Service
}

// Service measures and frees the pools of one appliance. It is safe for concurrent use.
type Service struct {
	Deps

	measuring chan struct{} // held during a measurement, so that callers cannot multiply the load on the disks
	survey    survey
	replan    chan chan struct{} // ServeReliefs closes each request when it is done

	mu       sync.Mutex
	measured map[btrfs.UUID]measurement  // by pool
	reliefs  map[btrfs.UUID]Relief       // by pool; only those that lack space
	folders  []folderSurvey              // newest first
	vaults   map[string]vaultMeasurement // by name
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{
		Deps: d, measuring: make(chan struct{}, 1), measured: map[btrfs.UUID]measurement{}, reliefs: map[btrfs.UUID]Relief{},
		survey: survey{requests: make(chan struct{}, 1)}, replan: make(chan chan struct{}), vaults: map[string]vaultMeasurement{},
	}
}

// Pool is the use of one pool. Members exchange it as JSON, so the fields of it and its parts may only be
// added to. All sizes are in bytes, and all but Total and Free are estimates.
type Pool struct {
	Appliance string    `json:"-"`
	Name      string    `json:"name"`
	Total     uint64    `json:"total"`
	Free      uint64    `json:"free"`
	Margin    uint64    `json:"margin"` // see btrfs.Occupancy
	Other     uint64    `json:"other"`  // used by no holding: metadata, files outside shares, other tools' snapshots
	Forecast  Forecast  `json:"forecast"`
	Holdings  []Holding `json:"holdings"` // largest first
	Relief    Relief    `json:"-"`
}

// Kind says what a Holding is.
type Kind string

// The kinds of holding. The values appear in JSON.
const (
	LiveShare     Kind = "share"
	ReadOnlyShare Kind = "read_only_share" // left by a handover or failback
	DeletedShare  Kind = "deleted_share"   // only its snapshots remain
	Replica       Kind = "replica"
	Relay         Kind = "relay"           // the snapshots that a task forwards
	Unfinished    Kind = "unfinished_copy" // the checkpoint of an interrupted transfer
)

// Holding is a share with its local snapshots, or a replica.
type Holding struct {
	Kind      Kind     `json:"kind"`
	Name      string   `json:"name"`  // selects it in commands on its appliance
	Share     string   `json:"share"` // for a replica, its key
	Source    certs.ID `json:"source,omitzero"`
	Snapshots int      `json:"snapshots"`
	Bytes     uint64   `json:"bytes"`  // the sum of Held; no byte counts for two holdings
	Shared    uint64   `json:"shared"` // data that it refers to, but that counts for another holding
	Held      []Held   `json:"held"`
	Options   []Option `json:"options"` // least destructive first

	Expires time.Time `json:"expires,omitzero"` // of an Unfinished one
}

// Reason says why data is kept.
type Reason string

// The reasons. The values appear in JSON.
const (
	Live           Reason = "live"
	OtherSubvolume Reason = "other_subvolume" // such as a snapshot of another tool
	Newest         Reason = "newest"          // the newest snapshot, or the base of the next run
	Pinned         Reason = "pinned"
	BeforeRollback Reason = "before_rollback"
	Guard          Reason = "guard"
	Protected      Reason = "protected" // mounted, being read, or with work that a restore left out
	Unsent         Reason = "unsent"
	Retention      Reason = "retention"
	DeletedFiles   Reason = "deleted_files" // that no snapshot has any more
	Checkpoint     Reason = "checkpoint"
)

// reasons ranks the reasons. Data counts for the first that applies.
var reasons = []Reason{Live, OtherSubvolume, Newest, Pinned, BeforeRollback, Guard, Protected, Unsent, Retention, DeletedFiles, Checkpoint}

// Held is the data that one reason keeps.
type Held struct {
	Reason Reason `json:"reason"`
	Bytes  uint64 `json:"bytes"`
}

// Action is a way to free space.
type Action string

// The actions. The values appear in JSON.
const (
	DeleteOld     Action = "delete_old"     // delete the unprotected snapshots that precede Option.Snapshot
	DeletePinned  Action = "delete_pinned"  // unpin and delete Option.Snapshot
	DeleteReplica Action = "delete_replica" // delete the whole replica
	DeleteShare   Action = "delete_share"   // delete a read-only share and its local snapshots
)

// Option is a deletion with the space that it frees by itself.
type Option struct {
	Action    Action    `json:"action"`
	Snapshot  string    `json:"snapshot,omitempty"`
	Taken     time.Time `json:"taken,omitzero"` // of Snapshot
	Snapshots int       `json:"snapshots"`      // that it deletes
	Unsent    int       `json:"unsent,omitempty"`
	Frees     uint64    `json:"frees"`

	DeletedFiles bool `json:"deleted_files,omitempty"` // it also deletes bins
}

// Local measures the local pools. It takes a few seconds for each.
func (svc *Service) Local(ctx context.Context) (model.Listing[Pool], error) {
	return svc.local(ctx, 0, func(*pools.Pool) bool { return true })
}

// local describes the pools that want accepts, from measurements that are younger than maxAge.
func (svc *Service) local(ctx context.Context, maxAge time.Duration, want func(*pools.Pool) bool) (model.Listing[Pool], error) {
	histories, err := svc.histories()
	if err != nil {
		return model.Listing[Pool]{}, err
	}
	var listing model.Listing[Pool]
	listing.Gaps = svc.Pools.Each(ctx, func(disk *pools.Pool) error {
		if !want(disk) {
			return nil
		}
		pool, err := svc.describe(ctx, disk, maxAge)
		if err != nil {
			return err
		}
		pool.Forecast = forecast(histories[disk.UUID].Samples, btrfs.Space{Total: pool.Total, Free: pool.Free}, svc.Now())
		listing.Items = append(listing.Items, pool)
		return nil
	})
	for i := range listing.Gaps {
		listing.Gaps[i].Appliance = svc.Name()
	}
	return listing, ctx.Err()
}

// describe returns the use of a pool without its forecast.
func (svc *Service) describe(ctx context.Context, disk *pools.Pool, maxAge time.Duration) (Pool, error) {
	space, err := disk.Space()
	if err != nil {
		return Pool{}, err
	}
	subjects, err := svc.subjects(ctx, disk)
	if err != nil {
		return Pool{}, err
	}
	occupancy, err := svc.measure(ctx, disk, stampOf(space, subjects), maxAge)
	if err != nil {
		return Pool{}, fmt.Errorf("measure: %w", err)
	}
	tallies := attribute(subjects, occupancy.Groups)
	pool := Pool{Appliance: svc.Name(), Name: disk.Name, Total: space.Total, Free: space.Free, Margin: occupancy.Margin}
	pool.Other = used(space)
	for _, t := range tallies {
		holding := t.holding()
		pool.Other -= min(holding.Bytes, pool.Other)
		pool.Holdings = append(pool.Holdings, holding)
	}
	if missing := svc.Missing(disk.Name, space); missing > 0 {
		pool.Relief = planRelief(tallies, missing, occupancy.Margin)
	}
	return pool, nil
}

func used(space btrfs.Space) uint64 { return space.Total - min(space.Free, space.Total) }

// measurement is the occupancy of a pool at one time.
type measurement struct {
	btrfs.Occupancy
	at    time.Time
	stamp stamp
}

// stamp tells whether a pool has changed since a measurement. The free space alone does not: deleting a file that a snapshot
// holds frees nothing, but makes that snapshot worth deleting.
type stamp struct {
	free           uint64
	newestSnapshot uint64 // its subvolume ID
	generation     uint64 // of the live share that changed last
}

func stampOf(space btrfs.Space, subjects []subject) stamp {
	now := stamp{free: space.Free}
	for _, s := range subjects {
		now.generation = max(now.generation, s.live.Generation)
		for _, snap := range s.snapshots {
			now.newestSnapshot = max(now.newestSnapshot, snap.id)
		}
	}
	return now
}

const (
	measureBudget = 4 * time.Second
	// idleMaxAge is the life of a measurement while its stamp stays the same, so that a full pool can sleep.
	idleMaxAge = 24 * time.Hour
)

// measure returns the occupancy of a pool. A maxAge of zero asks for a new measurement.
func (svc *Service) measure(ctx context.Context, disk *pools.Pool, now stamp, maxAge time.Duration) (btrfs.Occupancy, error) {
	select {
	case svc.measuring <- struct{}{}:
		defer func() { <-svc.measuring }()
	case <-ctx.Done():
		return btrfs.Occupancy{}, context.Cause(ctx)
	}
	svc.mu.Lock()
	last, isKnown := svc.measured[disk.UUID]
	svc.mu.Unlock()
	change := max(last.stamp.free, now.free) - min(last.stamp.free, now.free)
	age := time.Since(last.at)
	isIdle := now == last.stamp && age < idleMaxAge
	isRecent := now.newestSnapshot == last.stamp.newestSnapshot && change <= last.Margin && age < maxAge
	if isKnown && maxAge > 0 && (isIdle || isRecent) {
		return last.Occupancy, nil
	}
	occupancy, err := disk.Occupancy(ctx, measureBudget)
	if err != nil {
		return btrfs.Occupancy{}, err
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.measured[disk.UUID] = measurement{occupancy, time.Now(), now}
	return occupancy, nil
}
