// Package policy stores the policies of an appliance and keeps its tasks in line with them. Package
// placement makes the decisions.
package policy

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/contact"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/placement"
	"btrmesh/mesh/internal/tasks"
	"btrmesh/mesh/internal/turns"
	"btrmesh/mesh/peers"
	"btrmesh/mesh/pools"
	"btrmesh/state"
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
	Contact *contact.Service
	Log     *slog.Logger
	WakeUp  func()           // makes the scheduler plan again
	Now     func() time.Time // the wall clock
	Placing *atomic.Bool     // set while policies add tasks, whose first runs wait so that they start from one snapshot

	Inventory *inventory.Service
	Tasks     *tasks.Service
}

// Service manages policies and drains. It is safe for concurrent use.
type Service struct {
	Deps

	turn           turns.Set // guards the fields below, and makes changes run one at a time
	connectedSince time.Time // zero while this appliance is cut off
	sizes          map[btrfs.UUID]measuredSize
}

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// records is the stored state that reconciliation depends on. A dry run changes it in memory.
type records struct {
	policies []state.Policy
	tasks    []state.Task
	peers    []state.Peer
}

// withRecords calls do with the stored state while no other change is in progress.
func (svc *Service) withRecords(ctx context.Context, do func(records) error) error {
	done, err := svc.turn.Take(ctx, btrfs.UUID{})
	if err != nil {
		return err
	}
	defer done()
	r, err := state.Read(svc.Store, func(tx *state.Tx) (r records, err error) {
		var errs [3]error
		r.policies, errs[0] = tx.Policies()
		r.tasks, errs[1] = tx.Tasks()
		r.peers, errs[2] = tx.Peers()
		return r, errors.Join(errs[:]...)
	})
	if err != nil {
		return err
	}
	return do(r)
}

// Reconcile creates the tasks that the policies need. If nothing is missing, it writes nothing and asks nobody.
func (svc *Service) Reconcile(ctx context.Context) error {
	needed, err := state.Read(svc.Store, func(tx *state.Tx) (bool, error) {
		policies, err := tx.Policies()
		peers, peersErr := tx.Peers()
		return len(policies) > 0 || slices.ContainsFunc(peers, func(p state.Peer) bool { return p.Draining }), errors.Join(err, peersErr)
	})
	if err != nil {
		return err
	}
	if !needed {
		svc.Inventory.SetIntent(inventory.Intent{})
		return nil
	}
	return svc.withRecords(ctx, func(r records) error {
		svc.reconcile(ctx, r, false)
		return nil
	})
}

// reconcile decides and, unless dry is set, acts. A change that fails becomes the shortage of its share.
func (svc *Service) reconcile(ctx context.Context, r records, dry bool) placement.Result {
	o := svc.observe(ctx, r)
	result := placement.Reconcile(r.policies, o.World, o.tasks)
	if slices.ContainsFunc(result.Goals, func(g placement.Goal) bool { return g.Shortage != "" }) {
		svc.addCapacity(ctx, o, result.Goals)
		result = placement.Reconcile(r.policies, o.World, o.tasks)
	}
	if dry {
		return result
	}
	if len(result.Changes) > 0 {
		svc.Placing.Store(true)
		defer svc.WakeUp()
		defer svc.Placing.Store(false)
	}
	var done []placement.Change
	for _, c := range result.Changes {
		if ctx.Err() != nil {
			break
		}
		if err := svc.execute(ctx, r, o, c); err != nil {
			noteFailure(result.Goals, c, control.AsError(err))
			svc.Log.Warn("policy not applied", "policy", c.Task.Policy, "err", err)
			continue
		}
		done = append(done, c)
	}
	result.Changes = done
	svc.Inventory.SetIntent(svc.intent(result))
	return result
}

func noteFailure(goals []placement.Goal, c placement.Change, failure *control.Error) {
	for i := range goals {
		if g := &goals[i]; g.Share.UUID == c.Task.Share && c.Action == placement.Add {
			g.Tasks = slices.DeleteFunc(g.Tasks, func(t placement.Task) bool { return t == c.Task })
			g.Shortage, g.Hint = strings.TrimSuffix(failure.Msg, "."), cmp.Or(failure.Hints...)
		}
	}
}

// intent converts a result for the inventory. Of several goals for a share, the most demanding applies.
func (svc *Service) intent(result placement.Result) (intent inventory.Intent) {
	index := map[btrfs.UUID]int{}
	for _, g := range result.Goals {
		if g.Policy == "" {
			continue
		}
		goal := inventory.Goal{
			Share: inventory.ShareID{Appliance: svc.Me, Subvolume: g.Share.UUID}, Name: g.Share.Name, PoolName: g.Share.PoolName,
			Set: g.Set, Policy: g.Policy, Wanted: g.Wanted, Shortage: g.Shortage, Hint: g.Hint, Surplus: g.Surplus,
			Local: slices.ContainsFunc(g.Tasks, func(t placement.Task) bool { return t.Target == svc.Me }),
		}
		if g.Shortage != "" { // copies elsewhere do not make up for a named target
			goal.Wanted = max(g.Wanted, len(g.Tasks)+1)
		}
		if i, known := index[g.Share.UUID]; !known {
			index[g.Share.UUID], intent.Goals = len(intent.Goals), append(intent.Goals, goal)
		} else if goal.Wanted > intent.Goals[i].Wanted {
			intent.Goals[i] = goal
		}
	}
	for _, s := range result.Skipped {
		intent.Skipped = append(intent.Skipped, s.Share.UUID)
	}
	return intent
}
