package ownersim

import (
	"fmt"
	"slices"

	"btrmesh/mesh/core/control"
)

// rotationPolicy is the name of the policy for the USB disks.
const rotationPolicy = "disks"

// rotateDisks copies the episode's share to the USB disks of its source and of its holder, with one of them
// unplugged at all times. The mesh must stay in order, and each disk must catch up by itself.
func (s *sim) rotateDisks() bool {
	share, ok := s.outermost()
	isLeftOut := func(v volume) bool { return s.spare[v.UUID] || s.at.excludes(v.Path) }
	if !ok || slices.ContainsFunc(s.disks.tree(share), isLeftOut) {
		return false
	}
	t, ok := s.pickPeerTask()
	if !ok {
		return false
	}
	here, away := s.at, s.node(t.Target)
	s.must(s.run(away, "pool", "allow", USB, s.at.Name()))
	req := control.SetPolicy{Name: rotationPolicy, Shares: []string{share.Path}, To: []string{here.Name() + ":" + USB, away.Name() + ":" + USB}}
	req.Set.EverySeconds = new(int64(300))
	req.Set.AwaySeconds = new(int64(14 * 24 * 3600))
	if s.oneIn(2) {
		here, away = away, here
	}
	s.plugUSB(away, false)
	s.awaitPool(away, control.PoolAbsent)
	s.note(s.at, "add a policy for the rotating disks %v", req.To)
	s.must(errorOf(call(s.t.Context(), s.at, control.RoutePolicyAdd, "", req)))
	for range 2 {
		s.write()
		s.must(s.run(s.at, "sync"))
		s.expectRotation(here, away)
		s.plugUSB(away, true)
		s.plugUSB(here, false)
		here, away = away, here
		s.expectRotation(here, away)
	}
	s.plugUSB(away, true)
	s.awaitPool(away, control.PoolOpen)
	s.must(s.run(s.at, "sync"))
	return true
}

// awaitPool waits until an appliance has noticed the state of its USB disk.
func (s *sim) awaitPool(n *node, want control.PoolState) {
	s.await(func(statuses map[*node]control.Status) error {
		if !slices.ContainsFunc(statuses[n].Pools, func(p control.Pool) bool { return p.Self && p.Name == USB && p.State == want }) {
			return fmt.Errorf("the USB disk of %s is not %s", n.Name(), want)
		}
		return nil
	})
}

// expectRotation waits for a status without warnings in which one disk is away, and the other has the present
// state of the share and can be unplugged.
func (s *sim) expectRotation(here, away *node) {
	want := map[string]control.DiskState{here.Name(): control.DiskReady, away.Name(): control.DiskAway}
	s.await(func(statuses map[*node]control.Status) error {
		st := statuses[s.at]
		if len(filter(st.Disks, func(d control.Disk) bool { return d.State == want[d.Appliance] })) != len(want) {
			return fmt.Errorf("the disks are %+v, want %v\n%s", st.Disks, want, describe(st))
		}
		share, _ := s.share()
		for _, v := range s.disks.tree(share) {
			if !slices.ContainsFunc(s.currentCopies(v), func(head volume) bool { return head.place == place{here, USB} }) {
				return fmt.Errorf("the USB disk of %s lacks a current copy: %s", here.Name(), v)
			}
		}
		for _, n := range s.running() {
			if err := s.checkOrder(statuses[n]); err != nil {
				return fmt.Errorf("%w\nstatus of %s: %s", err, n.Name(), describe(statuses[n]))
			}
		}
		return nil
	})
	s.Tally.add("checked: rotated disk")
}

func (s *sim) endRotation() bool {
	policies, err := call(s.t.Context(), s.at, control.RoutePolicies, "", control.None{})
	s.must(err)
	exists := slices.ContainsFunc(policies, func(p control.Policy) bool { return p.Name == rotationPolicy })
	return exists && s.try(s.at, "policy", "remove", rotationPolicy)
}
