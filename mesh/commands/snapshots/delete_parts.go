package snapshots

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
)

// removal is the deletion of some snapshots of one subvolume.
type removal struct {
	Subject
	plan catalog.Plan
}

func (r removal) doomed() Doomed {
	doomed := Doomed{Subject: r.Subject, Origins: []btrfs.UUID{}}
	for _, item := range r.plan.Doomed() {
		doomed.Origins = append(doomed.Origins, item.Origin)
	}
	return doomed
}

// withParts returns outer, followed by the removals of its parts at any depth. A snapshot of a part stays if a remaining
// snapshot lists it, or if there is any objection.
func (svc *Service) withParts(ctx context.Context, pool *pools.Pool, outer removal) ([]removal, error) {
	all := []removal{outer}
	going := map[btrfs.UUID]bool{} // by local UUID
	for i := 0; i < len(all); i++ {
		var parts []btrfs.UUID // their origins
		for _, item := range all[i].plan.Doomed() {
			going[item.Local] = true
			parts = append(parts, item.Provenance.PartOrigins()...)
		}
		subjects, err := svc.holdersOf(ctx, pool, outer.Subject, parts)
		if err != nil {
			return nil, fmt.Errorf("find the parts of %s: %w", all[i].Name, err)
		}
		for _, s := range subjects {
			plan, err := svc.planRemoval(ctx, pool, s, func(e catalog.Entry) bool { return slices.Contains(parts, e.Origin) && !going[e.Local] })
			if err != nil {
				return nil, err
			}
			plan.Spare(func(item catalog.Item) bool { return item.Objection != "" || plan.IsPartOfOther(item, going) })
			if len(plan.Doomed()) > 0 {
				all = append(all, removal{s, plan})
			}
		}
	}
	return all, nil
}

// holdersOf returns the shares or replicas beside outer that have a snapshot with one of some origins.
func (svc *Service) holdersOf(ctx context.Context, pool *pools.Pool, outer Subject, parts []btrfs.UUID) ([]Subject, error) {
	switch {
	case len(parts) == 0:
		return nil, nil
	case outer.Replica != nil:
		return svc.replicasOf(ctx, *outer.Replica, parts)
	}
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, err
	}
	entries, err := svc.Catalog.In(pool).SourceSnapshots(ctx)
	if err != nil {
		return nil, err
	}
	var subjects []Subject
	isListed := map[btrfs.UUID]bool{}
	for _, e := range seq.Filter(entries, func(e catalog.Entry) bool { return slices.Contains(parts, e.Origin) }) {
		share := e.Source.ShareUUID
		own := seq.Filter(all, func(t state.Task) bool { return t.Pool == outer.Tasks[0].Pool && t.ShareUUID == share })
		if len(own) > 0 && !isListed[share] {
			isListed[share] = true
			subjects = append(subjects, Subject{Name: own[0].Share, Tasks: own})
		}
	}
	return subjects, nil
}

func (svc *Service) replicasOf(ctx context.Context, outer inventory.Replica, parts []btrfs.UUID) ([]Subject, error) {
	listing, err := svc.Inventory.List(ctx)
	if err != nil {
		return nil, err
	}
	var subjects []Subject
	for _, r := range listing.Items {
		isBeside := r.ID.Source == outer.ID.Source && r.ID.Pool == outer.ID.Pool
		if isBeside && slices.ContainsFunc(r.Entries, func(e catalog.Entry) bool { return slices.Contains(parts, e.Origin) }) {
			subjects = append(subjects, OfReplica(r))
		}
	}
	return subjects, nil
}
