// Package tidy deletes what the owner no longer needs of a whole share: the leftovers of an ended failover, or the snapshots
// and copies of a share that is no longer to be copied.
//
// Each call works on one appliance, because no member may make another delete anything. It derives the remaining work from
// the disks, so repeating it completes an interrupted call. Whatever is protected stays, and the result says why.
package tidy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/ignore"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/recovery"
	"btrmesh/mesh/commands/revert"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/loss"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// Deps are the dependencies of a Service.
type Deps struct {
	Me      certs.ID
	Store   *state.Store
	Pools   *pools.Set
	Catalog *catalog.Catalog
	Peers   *peers.Set
	Runs    *runs.Set
	Now     func() time.Time // the wall clock

	Inventory *inventory.Service
	Tasks     *tasks.Service
	Policies  *policy.Service
	Reverts   *revert.Service
	Recovery  *recovery.Service
	Snapshots *snapshots.Service
}

// Service is safe for concurrent use.
type Service struct{ Deps }

// New returns a Service.
func New(d Deps) *Service { return &Service{Deps: d} }

// Kind says what an Item is.
type Kind uint8

// The kinds.
const (
	Share     Kind = iota + 1 // with its parts and local snapshots
	Snapshots                 // the local ones of a share and its parts
	Copy                      // the replicas of a share and its parts in one place
)

// Item is something that is deleted or kept.
type Item struct {
	Kind      Kind
	Name      string // of the share, or SHARE@SOURCE
	Pool      string
	Snapshots int   // of the outermost subvolume
	LastCopy  bool  // it may have files that exist nowhere else
	Kept      error // why it stays, or nil

	LeftOutElsewhere ignore.Filter // see loss.Survey.LeftOut

	replicas copySet            // of a Copy that is within reach
	local    []snapshots.Doomed // of Snapshots
}

// Result is the work of a call, or in a dry run the work that it would do.
type Result struct {
	Share     string   // the name of a forgotten share of this appliance
	Policies  []string // that exclude the share from now on
	Tasks     []string // that are archived
	Items     []Item
	Elsewhere []certs.ID // the members that have more to delete
	Loss      loss.Account

	remote []inventory.Copy // on other members, and part of Loss
}

func (r *Result) noteElsewhere(member certs.ID) {
	if !slices.Contains(r.Elsewhere, member) {
		r.Elsewhere = append(r.Elsewhere, member)
	}
}

// survey has every member read its pools.
func (svc *Service) survey(ctx context.Context) (*sharetree.Tree, error) {
	svc.Inventory.Expire()
	inv, err := svc.Inventory.Refresh(ctx, peers.AskTimeout)
	if err != nil {
		return nil, err
	}
	return sharetree.Of(inv), nil
}

// releaseSnapshots deletes the local snapshots of a share and its parts, apart from the protected ones. It returns an item
// for those that it deletes, and one for those that stay, unless there are none.
func (svc *Service) releaseSnapshots(ctx context.Context, pool *pools.Pool, whole *sharetree.Share, dry bool) ([]Item, error) {
	var deleted, kept []btrfs.UUID // of the outermost subvolume
	var refusal error
	var doomed []snapshots.Doomed
	for _, part := range slices.Backward(whole.WithParts()) { // the outer snapshots go last, because they show that the share lives on
		for _, reported := range part.Tasks {
			t, err := state.Read(svc.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(reported.Name) })
			if err != nil {
				return nil, err
			}
			plan, err := svc.Catalog.In(pool).PlanRelease(ctx, t, func(btrfs.UUID) bool { return true })
			if err != nil {
				return nil, fmt.Errorf("list the snapshots of %s: %w", t.Name, err)
			}
			if protected := plan.Refusal(); protected != nil && (refusal == nil || protected.Objection != catalog.SetPinned) {
				refusal = catalog.Explain(t.Name, protected)
			}
			for _, item := range plan.Items {
				switch {
				case part != whole:
				case item.Delete && !slices.Contains(deleted, item.Local):
					deleted = append(deleted, item.Local)
				case !item.Delete && !slices.Contains(kept, item.Local):
					kept = append(kept, item.Local)
				}
			}
			origins := []btrfs.UUID{}
			for _, item := range plan.Doomed() {
				origins = append(origins, item.Origin)
			}
			doomed = append(doomed, snapshots.Doomed{Tasks: []state.Task{t}, Origins: origins})
			if dry {
				continue
			}
			if _, err := svc.Catalog.In(pool).Execute(ctx, plan); err != nil {
				return nil, catalog.Explain(t.Name, err)
			}
		}
	}
	var items []Item
	if len(deleted) > 0 {
		items = append(items, Item{Kind: Snapshots, Name: whole.Name, Pool: pool.Name, Snapshots: len(deleted), local: doomed})
	}
	if refusal != nil {
		items = append(items, Item{Kind: Snapshots, Name: whole.Name, Pool: pool.Name, Snapshots: len(kept), Kept: refusal})
	}
	return items, nil
}

// copySet is the replicas of a share and its parts in one pool, outermost first.
type copySet []inventory.Replica

// groupReplicas arranges replicas by their source, pool and outermost share.
func groupReplicas(tree *sharetree.Tree, replicas []inventory.Replica) []copySet {
	type origin struct {
		source certs.ID
		pool   btrfs.UUID
	}
	byOrigin := map[origin][]inventory.Replica{}
	var order []origin
	for _, r := range replicas {
		key := origin{r.ID.Source, r.ID.Pool}
		if byOrigin[key] == nil {
			order = append(order, key)
		}
		byOrigin[key] = append(byOrigin[key], r)
	}
	var sets []copySet
	for _, key := range order {
		outline := sharetree.InPool(byOrigin[key], func(r inventory.Replica) string {
			writer, _ := tree.Writer(r.Route())
			return writer.PoolName + ":" + r.ShareName()
		})
		for _, root := range outline.Roots() {
			sets = append(sets, root.All())
		}
	}
	return sets
}

// deleteCopy deletes all replicas of a set, or none if one of them must stay.
func (svc *Service) deleteCopy(ctx context.Context, set copySet, dry bool) (Item, error) {
	item := itemOf(set)
	lost, err := svc.Recovery.DeleteTogether(ctx, set, dry)
	item.LastCopy = lost.IsLastCopy
	item.Kept = err
	if item.Kept != nil && !isRefusal(item.Kept) {
		return Item{}, item.Kept
	}
	return item, nil
}

func itemOf(set copySet) Item {
	root := set[0]
	return Item{Kind: Copy, Name: root.ShareName() + "@" + root.From, Pool: root.Pool.Name, Snapshots: len(root.Snapshots), replicas: set}
}

// isRefusal reports whether err says that something must stay.
func isRefusal(err error) bool {
	code := problem.AsError(err).Code
	return code == problem.CodeSnapshotProtected || code == problem.CodeReplicaNeeded
}
