package ownersim

import (
	"context"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func (s *sim) execReplica(ctx context.Context, c command) error {
	switch c.verb {
	case "replica restore", "replica promote":
		return s.execRestoreReplica(ctx, c)
	case "replica reverse":
		return s.execReverse(ctx, c)
	case "replica verify":
		return s.execVerify(ctx, c)
	case "replica repair":
		return s.execRepair(ctx, c)
	case "replica delete":
		return s.execDeleteReplica(ctx, c)
	case "replica guard":
		return s.execSetGuard(ctx, c)
	case "replica acknowledge":
		s.acknowledge(c)
		return errorOf(call(ctx, c.on, control.RouteReplicaAcknowledge, c.object, control.AcknowledgeReplica{Snapshot: c.operand}))
	}
	return s.unknown(c)
}

// execReverse expects the new task to inherit the settings that the owner gave the one that it reverses.
func (s *sim) execReverse(ctx context.Context, c command) error {
	head, exists := last(s.disks.addressed(c.on, c.object))
	if exists {
		c.on.accepted[head.sender()] = true
	}
	clear(s.protected)
	for _, share := range s.disks.shares(c.on) {
		if s.promotions[share.UUID].Replica == head.Replica {
			s.adopt(c.on, share.Path)
		}
	}
	tasks, err := call(ctx, c.on, control.RouteTasks, "", control.TasksRequest{})
	if err != nil {
		return err
	}
	req := control.ReverseReplica{Pool: c.pool, EverySeconds: c.settings.EverySeconds}
	done, err := call(ctx, c.on, control.RouteReplicaReverse, c.object, req)
	if err != nil {
		return err
	}
	for name, setting := range c.on.tasks { // the interval also applies to resumed tasks of the parts
		isRelay := slices.ContainsFunc(tasks, func(t control.Task) bool { return t.Relay && t.Name == name })
		if !isRelay && slices.Contains(s.familiesIn(head), s.contents[s.lastHeld[taskID{c.on, name}]].family) {
			c.on.tasks[name] = setting.with(c.settings)
		}
	}
	want, resumed := c.on.tasks[done.Task.Name]
	source := s.node(head.sender())
	original, _ := last(filter(s.disks, func(v volume) bool { return v.on == source && len(v.Tasks) > 0 && v.Origin() == head.Origin() }))
	if !resumed && len(original.Tasks) == 1 && len(s.headsOf(s.shareOf(head))) == 1 {
		want.TaskSettings = source.tasks[original.Tasks[0]].TaskSettings
	}
	c.on.tasks[done.Task.Name] = want.with(c.settings)
	return nil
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
	req := control.VerifyReplica{Deep: c.deep, VerifyScope: control.VerifyScope{NoNested: true}} // the oracle judges one replica
	err := outcome(call(ctx, c.on, control.RouteReplicaVerify, c.object, req))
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
	req := control.RepairReplica{VerifyScope: control.VerifyScope{NoNested: true}}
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
