package snapshots

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/pools"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Snapshot is one state of a share, with the places that keep it. Members send their lists in the format
// of the local API, which the JSON names follow.
type Snapshot struct {
	Name    string         `json:"snapshot"`
	Origin  btrfs.UUID     `json:"uuid"`
	Taken   time.Time      `json:"taken_at"`
	Changes *btrfs.Changes `json:"changes"` // since the snapshot taken before it; nil if unknown
	Copies  []Copy         `json:"copies"`

	state, repeats model.Point // see loss.Point; zero on another appliance
}

// Copy is a snapshot in one pool.
type Copy struct {
	Holder    certs.ID        `json:"-"`
	Pool      string          `json:"pool"`
	Replica   string          `json:"replica"` // empty on the source
	KeptBy    []string        `json:"kept_by"` // empty if retention is about to delete it
	Pins      []model.Pin     `json:"pins"`
	Alarm     model.AlarmKind `json:"alarm"`
	Condition model.Condition `json:"-"` // Unknown on another appliance, whose Problem also covers damage
	Problem   string          `json:"problem"`

	MissingParts []string `json:"missing_parts"` // see catalog.Item.Lacking

	poolUUID, local btrfs.UUID // zero on another appliance
}

// List returns the snapshots of s, newest first. For a share it includes those on its targets.
func (svc *Service) List(ctx context.Context, s Subject) (model.Listing[Snapshot], error) {
	listing, err := svc.list(ctx, s)
	if err != nil || s.Replica != nil {
		return listing, err
	}
	if err := svc.countOnSource(ctx, s, listing.Items); err != nil {
		svc.Log.Warn("changes not counted", "share", s.Name, "err", err)
	}
	return listing, nil
}

// list is like List, but does not count the changes of snapshots that no target has.
func (svc *Service) list(ctx context.Context, s Subject) (model.Listing[Snapshot], error) {
	if s.Replica != nil {
		local, err := svc.listLocal(ctx, s)
		return model.Listing[Snapshot]{Items: local}, err
	}
	onTargets := make([]model.Listing[Snapshot], len(s.Tasks))
	asked := map[inventory.Route]bool{}
	var g sync.WaitGroup
	for i, t := range s.Tasks {
		route := svc.Inventory.Task(t).Route()
		wasRemoved := t.Target != svc.Me && !svc.Members.Has(t.Target)
		if t.LocalOnly || asked[route] || wasRemoved {
			continue
		}
		asked[route] = true
		g.Go(func() { onTargets[i] = svc.onTarget(ctx, t, "") })
	}
	local, err := svc.listLocal(ctx, s)
	g.Wait()
	var listing model.Listing[Snapshot]
	if err != nil {
		listing.Gaps = []model.Gap{{Appliance: svc.Name(), Pool: s.Tasks[0].PoolName, Reason: err.Error()}}
	}
	lists := [][]Snapshot{local}
	for _, found := range onTargets {
		lists = append(lists, found.Items)
		listing.Gaps = append(listing.Gaps, found.Gaps...)
	}
	listing.Items = merge(lists)
	return listing, nil
}

// merge combines the lists of several places. They and the result are ordered newest first.
//
// A place counts changes since its own previous snapshot. The count is used only if no other place has a snapshot
// in between, because a new or slower place would repeat changes that are already listed.
func merge(lists [][]Snapshot) []Snapshot {
	type step struct{ from, to btrfs.UUID }
	counts := map[step]*btrfs.Changes{}
	histories := make([][]model.Snapshot, len(lists))
	combined := map[btrfs.UUID]Snapshot{}
	unidentified := []Snapshot{} // their snapshot.json is unreadable
	for i, list := range lists {
		var previous btrfs.UUID
		for _, s := range slices.Backward(list) {
			if s.Origin.IsZero() {
				unidentified = append(unidentified, s)
				continue
			}
			counted := step{previous, s.Origin}
			counts[counted] = largerCount(counts[counted], s.Changes)
			previous = s.Origin
			if known, ok := combined[s.Origin]; ok {
				known.Copies = append(known.Copies, s.Copies...)
				s = known
			}
			combined[s.Origin] = s
			histories[i] = append(histories[i], model.Snapshot{Origin: s.Origin, Taken: s.Taken})
		}
	}
	merged := []Snapshot{}
	var previous btrfs.UUID
	for _, next := range model.Merge(histories...) {
		s := combined[next.Origin]
		s.Changes = counts[step{previous, s.Origin}]
		previous = s.Origin
		merged = append(merged, s)
	}
	slices.Reverse(merged)
	return append(merged, unidentified...)
}

// largerCount chooses between two counts of the same step, which may be nil. A place that ignores files counts too few.
func largerCount(a, b *btrfs.Changes) *btrfs.Changes {
	files := func(c *btrfs.Changes) int64 { return c.Added + c.Modified + c.Deleted }
	if a == nil || (b != nil && files(b) > files(a)) {
		return b
	}
	return a
}

func (svc *Service) listLocal(ctx context.Context, s Subject) ([]Snapshot, error) {
	pool, leave, err := svc.Pools.Look(ctx, svc.poolOf(s))
	if err != nil {
		return nil, err
	}
	defer leave()
	items, err := svc.read(ctx, pool, s)
	if err != nil {
		return nil, err
	}
	var counts map[btrfs.UUID]btrfs.Changes
	if s.Replica != nil {
		counts = svc.receivedChanges(pool, *s.Replica, items)
	}
	list := make([]Snapshot, 0, len(items))
	for _, item := range slices.Backward(items) {
		described := svc.describe(pool, s, item)
		if changes, isKnown := counts[item.Local]; isKnown {
			described.Changes = &changes
		}
		list = append(list, described)
	}
	return list, nil
}

// onTarget asks the target of t for its snapshots. If keep is set, their reasons are those of that policy.
func (svc *Service) onTarget(ctx context.Context, t state.Task, keep string) model.Listing[Snapshot] {
	if gap, isUnlisted := svc.Inventory.UnlistedDisk(t); isUnlisted {
		return model.Listing[Snapshot]{Gaps: []model.Gap{gap}}
	}
	listing, err := svc.askTarget(ctx, t.Target, places.Selector{Pool: t.TargetPool, Key: t.Replica(), Keep: keep})
	if err != nil {
		reason := err.Error()
		if refusal, isRefusal := errors.AsType[*wire.Refusal](err); isRefusal && refusal.Text != "" {
			reason = refusal.Text
		}
		listing.Gaps = append(listing.Gaps, model.Gap{Appliance: svc.Peers.NameOf(t.Target), Pool: t.TargetPool, Reason: reason})
	}
	return listing
}

func (svc *Service) askTarget(ctx context.Context, target certs.ID, which places.Selector) (model.Listing[Snapshot], error) {
	if target == svc.Me {
		list, err := svc.HeldFor(ctx, svc.Me, which)
		return model.Listing[Snapshot]{Items: list}, err
	}
	if !svc.Peers.Get(target).Online && !svc.Peers.Connected(target) {
		return model.Listing[Snapshot]{}, errors.New("it is offline, so its snapshots are not listed")
	}
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	listing, err := places.Read[Snapshot](ctx, svc.Contact, target, places.Request{Section: places.Snapshots, Replica: which})
	if err != nil {
		return model.Listing[Snapshot]{}, err
	}
	listing.Items = seq.Filter(listing.Items, func(s Snapshot) bool { return len(s.Copies) == 1 })
	for _, s := range listing.Items {
		s.Copies[0].Holder = target
	}
	return listing, nil
}

// HeldFor lists the snapshots of a replica for its source.
func (svc *Service) HeldFor(ctx context.Context, source certs.ID, which places.Selector) ([]Snapshot, error) {
	route := inventory.Route{Source: source, Target: svc.Me, Pool: which.Pool, Key: inventory.ReplicaKey(which.Key)}
	replicas, err := svc.Inventory.Find(ctx, route)
	if err != nil {
		return nil, err
	}
	for _, r := range replicas.Items {
		if r.Route() == route {
			r.Label.Keep = cmp.Or(which.Keep, r.Label.Keep)
			return svc.listLocal(ctx, OfReplica(r))
		}
	}
	for _, gap := range replicas.Gaps {
		if gap.Pool == which.Pool {
			return nil, &wire.Refusal{Code: wire.PoolAbsent, Text: gap.Reason}
		}
	}
	return nil, svc.checkNoneKnown(route)
}

// checkNoneKnown fails if a replica that no pool has is on a disk that is not mounted.
func (svc *Service) checkNoneKnown(route inventory.Route) error {
	isListed := slices.ContainsFunc(svc.Pools.Places(), func(v pools.View) bool { return v.Name == route.Pool && v.IsOpen() })
	if c, isKnown := svc.Inventory.Current().Copy(route); isKnown && !isListed {
		return &wire.Refusal{Code: wire.PoolAbsent, Text: "pool " + c.PoolName + " is not mounted"}
	}
	return nil
}
