package source

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/operation"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// StartReturn names, stores and starts a temporary task that sends one snapshot of a replica back.
func (svc *Service) StartReturn(ctx context.Context, t state.Task) (state.Task, error) {
	if err := svc.stopAbandoned(ctx, t); err != nil {
		return state.Task{}, err
	}
	if err := svc.Store.Update(func(tx *state.Tx) error { return svc.storeReturn(tx, &t) }); err != nil {
		return state.Task{}, fmt.Errorf("store the task that returns %s: %w", t.Received(), err)
	}
	event.RestoreRequested(t.Name, t.Returns).Publish(svc.Log)
	svc.WakeUp()
	return t, nil
}

// abandonedBy returns the name of the task that an earlier request for the same destination left, or "".
// Such a request cannot be waiting any more.
func abandonedBy(t state.Task, all []state.Task) string {
	for _, other := range all {
		sameDestination := other.Target == t.Target && other.TargetPool == t.TargetPool && other.Replica() == t.Replica()
		if sameDestination && lifecycle.KindOf(other) == lifecycle.Restore {
			return other.Name
		}
	}
	return ""
}

// stopAbandoned ends the run of an abandoned restore, which would end the new task when it finishes.
func (svc *Service) stopAbandoned(ctx context.Context, t state.Task) error {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return fmt.Errorf("read tasks: %w", err)
	}
	name := abandonedBy(t, all)
	if name == "" {
		return nil
	}
	return operation.Poll(ctx, svc.Runs.Turned, func() (bool, error) {
		live, running := svc.Runs.Get(runs.Key{Side: state.Send, Task: name})
		if running {
			live.Cancel(runs.ErrCancelled)
		}
		return !running, nil
	})
}

// storeReturn gives t a name that no other task uses, and stores it.
func (svc *Service) storeReturn(tx *state.Tx, t *state.Task) error {
	all, err := tx.Tasks()
	if err != nil {
		return err
	}
	isTaken := func(name string) bool {
		_, isRunning := svc.Runs.Get(runs.Key{Side: state.Send, Task: name})
		return isRunning || slices.ContainsFunc(all, func(other state.Task) bool { return other.Name == name })
	}
	t.Name = abandonedBy(*t, all)
	if t.Name == "" {
		t.Name = plan.TaskName(contact.RestoreTaskPrefix+t.Received(), svc.Peers.NameOf(t.Target), isTaken)
	}
	last, _, err := tx.LastRun(t.Name) // continue the numbering of earlier restores
	if err != nil {
		return err
	}
	t.NextRun = last.Number + 1
	return tx.PutTask(*t)
}

// requestedBin returns the bin that a restore task sends as its only entry, or nothing if there is no such bin.
func (s *sending) requestedBin(ctx context.Context) ([]catalog.Entry, error) {
	got, err := s.pool.BinAsSnapshot(ctx, s.task.ReceivedFrom.String(), s.task.Received(), s.task.Returns)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	bin := model.Snapshot{Origin: got.UUID, Local: got.UUID, Share: got.UUID, Lineage: got.UUID, Taken: got.Taken, Condition: model.Intact}
	return []catalog.Entry{{Snapshot: bin, Received: got}}, nil
}

// holdBegunRestore holds the requested snapshot if the requester has a checkpoint of it, so that the run can resume.
// The task that began to send it has released its own copy when it ended.
func (s *sending) holdBegunRestore(ctx context.Context) error {
	isBegun := func(p wire.Partial) bool { return p.Snapshot == s.task.Returns }
	if !s.isRestore() || !slices.ContainsFunc(s.have.Partial, isBegun) {
		return nil
	}
	return s.holdReceived(ctx, s.received)
}
