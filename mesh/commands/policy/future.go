package policy

import (
	"context"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// PlacesWithout returns the enabled tasks of the share outer whose places the policies would not give a copy of a new
// part. It also reports whether any place would get one. part needs its names, pool, path and size.
func (svc *Service) PlacesWithout(ctx context.Context, outer string, part placement.Share) (lacking []state.Task, isCopied bool, _ error) {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return nil, false, err
	}
	defer done()
	o := svc.observe(ctx, r)
	part.UUID = btrfs.UUID{1} // any that no subvolume has
	for _, s := range o.Shares {
		if s.Pool == part.Pool && s.Name == outer {
			part.Parent = s.UUID
			part.System = s.System
			part.VaultsBeside = s.VaultsBeside
		}
	}
	o.Shares = append(o.Shares, part)
	svc.addPools(ctx, o, peers.AskTimeout)
	var planned []placement.Task
	for _, goal := range placement.Reconcile(r.policies, o.World, o.tasks).Goals {
		if goal.Share.UUID == part.UUID {
			planned = append(planned, goal.Tasks...)
		}
	}
	for _, t := range r.tasks {
		isSamePlace := func(other placement.Task) bool { return other.Target == t.Target && other.TargetPool == t.TargetPool }
		if t.Enabled && t.ShareUUID == part.Parent && !slices.ContainsFunc(planned, isSamePlace) {
			lacking = append(lacking, t)
		}
	}
	return lacking, len(planned) > 0, nil
}
