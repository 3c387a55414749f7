package ownersim

import (
	"slices"

	"btrmesh/mesh/core/control"
)

// lookAtSpace checks that the report covers every snapshot in the replicas of an appliance.
func (s *sim) lookAtSpace() bool {
	s.note(s.at, "space")
	s.observe()
	before := s.disks
	pools, err := call(s.t.Context(), s.at, control.RouteSpace, "", control.SpaceRequest{})
	s.must(err)
	s.observe()
	for _, pool := range filter(pools, func(p control.PoolSpace) bool { return p.Self }) {
		var shown int64
		for _, use := range filter(pool.Uses, func(u control.SpaceUse) bool { return u.Kind == "replica" }) {
			shown += use.Snapshots
		}
		lasting := filter(s.disks, func(v volume) bool {
			_, existed := before.find(v.UUID)
			return existed && v.place == place{s.at, pool.Pool} && v.Replica != ""
		})
		if shown < int64(len(lasting)) {
			s.fail("space shows %d received snapshots in pool %s, which has %d", shown, pool.Pool, len(lasting))
		}
	}
	return true
}

// purge removes all data from the episode's source or from a holder. The oracle checks that every share stays.
func (s *sim) purge() bool {
	n := s.at
	if head, ok := s.pickReplica(); ok && !head.on.down && s.oneIn(2) {
		n = head.on
	}
	ctx := s.t.Context()
	s.note(n, "purge")
	plan, err := call(ctx, n, control.RoutePurge, "", control.Purge{Dry: dryRun})
	s.must(err)
	if plan.Blocked {
		return false
	}
	s.observe()
	s.stopProtecting(n)
	n.policy = nil
	clear(n.tasks)
	clear(n.grants)
	clear(n.open)
	done, err := call(ctx, n, control.RoutePurge, "", control.Purge{})
	s.must(err)

	isDoomed := func(v volume) bool { return v.on == n && !v.isShare() && !v.isVault() && v.reachable() }
	for _, v := range filter(s.disks, isDoomed) {
		isAnnounced := func(l control.PurgeLoss) bool { return l.Kind == "last_copy" }
		isOtherCopy := func(other volume) bool { return other.family == v.family && !isDoomed(other) }
		if v.family != 0 && !slices.ContainsFunc(s.disks, isOtherCopy) && !slices.ContainsFunc(done.Losses, isAnnounced) {
			s.fail("a purge deleted the last copy without a warning: %s", v)
		}
		s.condemn(v)
		s.forsake(v.family)
		s.released[v.Origin()] = true
		delete(s.pinned, v.UUID)
	}
	s.observe()
	if left := filter(s.disks, isDoomed); len(left) > 0 {
		s.fail("a purge left %s", left[0])
	}
	return true
}
