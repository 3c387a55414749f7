// Package policy stores the policies of an appliance and keeps its tasks in line with them. Package
// placement makes the decisions.
//
// Policies only manage tasks. Each source runs placement.Reconcile on its own shares, so there is no leader.
package policy

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/cluster/contact"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/replication/backfill"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Interval is the time between two reconciliations.
const Interval = 20 * time.Second

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Name    func() string
	Started time.Time
	Store   *state.Store
	Pools   *pools.Set
	Peers   *peers.Set
	Limits  *runs.Limits
	Contact *contact.Service
	Log     *slog.Logger
	WakeUp  func()           // makes the scheduler plan again
	Now     func() time.Time // the wall clock
	Placing *atomic.Bool     // set while policies add tasks, whose first runs wait so that they start from one snapshot

	Inventory *inventory.Service
	Tasks     *tasks.Service
	Snapshots *snapshots.Service
	Backfill  *backfill.Service
	Members   *membership.Registry
	Catalog   *catalog.Catalog
	Keys      shares.Keys
	// Explain words the shortage of a goal for the report that other members display.
	Explain func(placement.Goal) (problem phrase.Text, fix hint.Hint)
}

// Service manages policies and drains. It is safe for concurrent use.
type Service struct {
	Deps

	turn     operation.Turns // makes changes run one at a time; it is held across network calls
	replaced chan struct{}   // see NoteCopy
	drained  chan struct{}   // see MoveHistories

	mu             sync.Mutex
	connectedSince time.Time // zero while this appliance is cut off
	sizes          map[btrfs.UUID]measuredSize
	byProducts     []ByProduct
	unwanted       []placement.Skipped
	untrusted      []certs.ID
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{Deps: d, replaced: make(chan struct{}, 1), drained: make(chan struct{}, 1)}
}

// records is the stored state that reconciliation depends on. A dry run changes it in memory.
type records struct {
	policies []state.Policy
	tasks    []state.Task
	peers    []state.Peer
	owner    state.Owner
	places   map[state.PolicyTarget]task.Layer // those with settings of their own

	exceptions   map[string][]Exception // by policy, for the tasks that are added
	asked        *wish                  // if not nil, the added tasks that it names get its settings
	swap         *Swap                  // if not nil, the tasks that are added to its new place get the settings of the old ones
	plannedPools []string               // see Request.PlannedPools
	remeasure    bool                   // the owner is told whether the shares fit, so their sizes must be current

	asRead   []state.Policy    // the policies before any change; see storeLists
	observed *observation      // see look
	named    []placement.Share // by the operands of Protect
}

func readRecords(tx *state.Tx) (records, error) {
	policies, err := tx.Policies()
	if err != nil {
		return records{}, fmt.Errorf("read policies: %w", err)
	}
	all, err := tx.Tasks()
	if err != nil {
		return records{}, fmt.Errorf("read tasks: %w", err)
	}
	known, err := tx.Peers()
	if err != nil {
		return records{}, fmt.Errorf("read peers: %w", err)
	}
	places, err := tx.Places()
	if err != nil {
		return records{}, fmt.Errorf("read places: %w", err)
	}
	me, err := tx.Appliance()
	if err != nil {
		return records{}, fmt.Errorf("read appliance: %w", err)
	}
	r := records{
		policies: policies, asRead: slices.Clone(policies), tasks: all, peers: known, owner: me.Owner,
		places: map[state.PolicyTarget]task.Layer{},
	}
	for _, p := range places {
		r.places[p.ID] = p.Settings
	}
	return r, nil
}

// peer returns the record of an appliance, which may be empty apart from its ID.
func (r records) peer(id certs.ID) state.Peer {
	if i := slices.IndexFunc(r.peers, func(p state.Peer) bool { return p.ID == id }); i >= 0 {
		return r.peers[i]
	}
	return state.Peer{ID: id}
}

// begin waits until no other change is in progress, and returns the stored state. The caller must call done.
func (svc *Service) begin(ctx context.Context) (r records, done func(), err error) {
	done, err = svc.turn.Take(ctx, btrfs.UUID{})
	if err != nil {
		return records{}, nil, err
	}
	r, err = state.Read(svc.Store, readRecords)
	if err != nil {
		done()
		return records{}, nil, err
	}
	return r, done, nil
}

// changePeer changes the record of an appliance in r and, unless dry is set, in the store.
func (svc *Service) changePeer(r *records, id certs.ID, dry bool, change func(*state.Peer)) error {
	var peer state.Peer
	err := svc.Store.Change(dry, func(tx *state.Tx) (err error) {
		peer, _, err = tx.Peer(id)
		if err != nil {
			return err
		}
		peer.ID = id
		change(&peer)
		return tx.PutPeer(peer)
	})
	if err != nil {
		return fmt.Errorf("store peer %s: %w", id.Short(), err)
	}
	r.peers = append(slices.DeleteFunc(r.peers, func(p state.Peer) bool { return p.ID == id }), peer)
	return nil
}
