package ownersim

import (
	"context"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func (s *sim) execReplica(ctx context.Context, c command) error {
	switch c.verb {
	case "replica repair":
		return s.execRepair(ctx, c)
	case "replica delete":
		return s.execDeleteReplica(ctx, c)
	case "replica guard":
		return s.execSetGuard(ctx, c)
	}
	return s.unknown(c)
}

// familiesIn returns the families of the subvolumes that were nested in a snapshot.
func (s *sim) familiesIn(snapshot volume) (families []int) {
	for _, parts := range s.moments[snapshot.Origin()].layouts {
		for _, part := range parts {
			families = append(families, part.family)
		}
	}
	return families
}

// execDeleteReplica expects both the dry run and the deletion to announce the loss of a last copy.
func (s *sim) execDeleteReplica(ctx context.Context, c command) error {
	plan, err := call(ctx, c.on, control.RouteReplicaDelete, c.object, control.DeleteReplica{Pool: c.pool, Dry: dryRun})
	if err != nil {
		return err
	}
	s.observe()
	doomed := filter(s.disks.addressed(c.on, c.object), func(v volume) bool { return v.pool == plan.Pool })
	done, err := call(ctx, c.on, control.RouteReplicaDelete, c.object, control.DeleteReplica{Pool: c.pool})
	if err != nil {
		return err
	}
	s.checkAnnounced(doomed, plan.LastCopy && done.LastCopy)
	return nil
}

// execVerify expects a deep verification to find damage exactly if the disk has it.
func (s *sim) execVerify(ctx context.Context, c command) error {
	history := s.disks.addressed(c.on, c.object)
	head, exists := last(history)
	sourceRotten := s.hasRottenOriginal(s.disks, head)
	req := control.Verify{Share: c.object, Deep: &c.deep, NoNested: true} // the oracle judges one replica
	end, err := call(ctx, c.on, control.RouteVerify, "", req)
	err = outcome(end.Operation, err)
	damaged := hasCode(err, problem.CodeReplicaDamaged)
	if damaged {
		s.suspectAll(history)
	}
	if s.observe() || !exists || sourceRotten {
		return err // it may have examined a newer snapshot, or failed to read the original
	}
	falseAlarm := damaged && head.good()
	missed := err == nil && c.deep && !head.good()
	if falseAlarm || missed {
		s.fail("the verification is wrong about %s: %v", head, err)
	}
	if err == nil && c.deep {
		s.suspect[head.UUID] = false
	}
	if damaged && head.ReadOnly {
		s.knownBad[head.UUID] = true
	}
	return err
}

func (s *sim) hasRottenOriginal(disks volumes, head volume) bool {
	return slices.ContainsFunc(disks, func(v volume) bool {
		return v.corrupt && !v.isVault() && v.UUID != head.UUID && v.Origin() == head.Origin() && v.on.Name() == head.sender()
	})
}

func (s *sim) suspectAll(snapshots volumes) {
	for _, v := range snapshots {
		s.suspect[v.UUID] = true
	}
}

// execRepair expects a successful repair to leave a good newest snapshot.
func (s *sim) execRepair(ctx context.Context, c command) error {
	before := s.disks.addressed(c.on, c.object)
	head, _ := last(before)
	sourceRotten := s.hasRottenOriginal(s.disks, head)
	if head.corrupt {
		s.suspectAll(before)
	}
	req := control.RepairReplica{NoNested: true}
	err := outcome(call(ctx, c.on, control.RouteReplicaRepair, c.object, req))
	s.observe()
	if head, ok := last(s.disks.addressed(c.on, c.object)); ok && err == nil && !sourceRotten {
		if !head.good() {
			s.fail("the repair left %s", head)
		}
		s.Tally.add("checked: repaired replica")
		s.suspect[head.UUID] = false
	}
	return err
}
