package ownersim

import (
	"fmt"
	"slices"
	"time"

	"btrmesh/mesh/control"
)

// maxBackoff is how long a task that failed during a simulation may wait for its next attempt.
const maxBackoff = 3 * time.Minute

// repair ends a simulation. The owner gives up the tasks and replicas that have
// no future and runs the other tasks. The mesh then has to be healthy and say so.
func (s *sim) repair() {
	s.note(s.at, "repair the mesh")
	s.powerOn()
	s.removePolicies()
	s.unpinAll()
	for _, n := range s.running() {
		if n.serviceOff {
			s.must(s.run(n, "service", "on"))
		}
	}
	for _, share := range filter(s.disks, volume.isShare) {
		_, promoted := s.promotions[share.UUID]
		if promoted || len(tasksOf(share)) == 0 || s.contested(share) {
			s.erase(share)
		}
	}
	s.settle()

	s.eachEnabledTask(func(n *node, t control.Task) {
		if !sendsShare(t) && !s.node(t.Target).lost {
			return // it has to end by itself
		}
		if t.Phase.InHandover() {
			s.try(n, "task", "takeback", t.Name)
		}
		if _, exists := s.disks.find(t.ShareUUID); !exists || s.node(t.Target).lost {
			s.must(s.run(n, "task", "disable", t.Name))
		} else if !s.upToDate(t) || t.Code != "" {
			s.must(s.run(n, "task", "run", t.Name, "--full"))
		}
	})
	s.await(s.abandonedRestore)

	s.erase(filter(s.disks, func(v volume) bool { return v.isShare() && len(tasksOf(v)) == 0 })...)
	var needed volumes
	s.eachEnabledTask(func(_ *node, t control.Task) { needed = append(needed, s.replicaOf(t)...) })
	for _, head := range s.disks.heads() {
		if !slices.ContainsFunc(needed, func(v volume) bool { return v.UUID == head.UUID }) {
			s.must(s.run(head.on, "replica", "delete", head.Replica))
		}
	}
	s.await(s.flaw)
}

// await checks the mesh until a problem that the daemons have to solve alone is gone.
func (s *sim) await(problem func() error) {
	deadline := time.Now().Add(maxBackoff)
	for s.settle(); problem() != nil; s.settle() {
		if time.Now().After(deadline) {
			s.fail("the mesh does not recover: %v", problem())
		}
		s.sleep(5 * time.Second)
	}
}

func (s *sim) abandonedRestore() (err error) {
	s.eachEnabledTask(func(n *node, t control.Task) {
		if !sendsShare(t) {
			err = fmt.Errorf("%s still has the task %s", n.Name(), t.Name)
		}
	})
	return err
}

func (s *sim) eachEnabledTask(do func(*node, control.Task)) {
	for _, n := range s.running() {
		for _, t := range n.tasks {
			if t.Enabled {
				do(n, t)
			}
		}
	}
}
