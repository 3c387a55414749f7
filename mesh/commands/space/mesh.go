package space

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/places"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Report describes the local pools, followed by the replicas that other members keep for this appliance. If
// share is not empty, it covers only the shares and replicas of that name, and those nested in them.
func (svc *Service) Report(ctx context.Context, share string) (model.Listing[Pool], error) {
	tasks, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return model.Listing[Pool]{}, fmt.Errorf("read tasks: %w", err)
	}
	named := sharetree.OfNames([]string{share})
	selects := func(name string) bool { return share == "" || named.At(name).IsCovered() }
	tasks = seq.Filter(tasks, func(t state.Task) bool { return selects(t.Share) })
	holders := svc.holdersOf(tasks)
	answers := make([]model.Listing[Pool], len(holders))
	var asking sync.WaitGroup
	for i, id := range holders {
		asking.Go(func() { answers[i] = svc.ask(ctx, id) })
	}
	listing, err := svc.Local(ctx)
	asking.Wait()
	if err != nil {
		return model.Listing[Pool]{}, err
	}
	for _, answer := range answers {
		listing.Add(answer)
	}
	if share == "" {
		return listing, nil
	}
	for i, pool := range listing.Items {
		listing.Items[i].Holdings = seq.Filter(pool.Holdings, func(h Holding) bool {
			isRenamed := h.Source == svc.Me && slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Replica() == h.Share })
			return selects(h.Share) || h.Name == share || isRenamed
		})
	}
	listing.Items = seq.Filter(listing.Items, func(p Pool) bool { return len(p.Holdings) > 0 })
	return listing, nil
}

// holdersOf returns the other members that the tasks send to, or that still keep their replicas.
func (svc *Service) holdersOf(tasks []state.Task) []certs.ID {
	inv := svc.Inventory.Current()
	var holders []certs.ID
	for _, member := range svc.Peers.Others() {
		holds := func(t state.Task) bool {
			_, hasCopy := inv.Copy(inventory.Route{Source: svc.Me, Target: t.Target, Pool: t.TargetPool, Key: inventory.ReplicaKey(t.Replica())})
			return t.Target == member.ID && (t.Phase != task.Archived || hasCopy)
		}
		if slices.ContainsFunc(tasks, holds) {
			holders = append(holders, member.ID)
		}
	}
	return holders
}

// ask reads the pools in which a member keeps replicas of this appliance.
func (svc *Service) ask(ctx context.Context, member certs.ID) model.Listing[Pool] {
	name := svc.Peers.NameOf(member)
	if !svc.Peers.Get(member).Online {
		return model.Listing[Pool]{Gaps: []model.Gap{{Appliance: name, Reason: "it is offline"}}}
	}
	parts, err := places.Read[Pool](ctx, svc.Contact, member, places.Request{Section: places.Space})
	if err != nil {
		return model.Listing[Pool]{Gaps: []model.Gap{{Appliance: name, Reason: err.Error()}}}
	}
	listing := model.Listing[Pool]{Gaps: parts.Gaps}
	for _, part := range parts.Items {
		part.Appliance = name
		if last := len(listing.Items) - 1; last >= 0 && listing.Items[last].Name == part.Name {
			listing.Items[last].Holdings = append(listing.Items[last].Holdings, part.Holdings...)
		} else {
			listing.Items = append(listing.Items, part)
		}
	}
	return listing
}

// pagingMaxAge lets the later pages of an answer use the measurement of the first.
const pagingMaxAge = 10 * time.Minute

// HeldFor describes the replicas of a member, each as a Pool with one holding, so that any number of them can be paged.
func (svc *Service) HeldFor(ctx context.Context, member certs.ID, isFirstPage bool) (model.Listing[Pool], error) {
	replicas, err := svc.Inventory.ListInPools(ctx)
	if err != nil {
		return model.Listing[Pool]{}, fmt.Errorf("list replicas: %w", err)
	}
	maxAge := pagingMaxAge
	if isFirstPage {
		maxAge = 0
	}
	listing, err := svc.local(ctx, maxAge, func(disk *pools.Pool) bool {
		return slices.ContainsFunc(replicas.Items, func(r inventory.Replica) bool { return r.ID.Source == member && r.ID.Pool == disk.UUID })
	})
	if err != nil {
		return model.Listing[Pool]{}, err
	}
	parts := model.Listing[Pool]{Items: []Pool{}, Gaps: listing.Gaps}
	for _, pool := range listing.Items {
		own := seq.Filter(pool.Holdings, func(h Holding) bool { return h.Source == member })
		slices.SortFunc(own, func(a, b Holding) int { return strings.Compare(a.Name, b.Name) }) // sizes may change between pages
		for _, holding := range own {
			pool.Holdings = []Holding{holding}
			parts.Items = append(parts.Items, pool)
		}
	}
	return parts, nil
}
