package source

import (
	"context"
	"fmt"

	"btrmesh/mesh/core/event"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// askAndInherit opens the conversation. If the task inherits longer rules from its replica, it makes the offer again,
// because the target prunes by the rules in the offer.
func (s *sending) askAndInherit(ctx context.Context, open []state.Run) (wire.Have, error) {
	have, err := s.to.ask(ctx, open)
	if err != nil || s.dry {
		return have, err
	}
	offered := s.task.KeepTarget
	if err := s.inherit(have.Keep); err != nil {
		s.to.hangUp(ctx, err)
		return wire.Have{}, fmt.Errorf("store the retention: %w", err)
	}
	if s.task.KeepTarget == offered {
		return have, nil
	}
	event.RetentionInherited(s.task.Name, offered, s.task.KeepTarget).Publish(s.svc.Log)
	s.to.hangUp(ctx, &wire.Refusal{Code: wire.Cancelled, Text: "the source adopts the retention of the replica"})
	return s.to.ask(ctx, open)
}

// inherit applies lifecycle.Inherit to the task. It writes only if that changes something.
func (s *sending) inherit(found string) error {
	before := s.task
	lifecycle.Inherit(&s.task, found)
	if s.task == before {
		return nil
	}
	return s.svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeTask(s.task.Name, func(t *state.Task) { lifecycle.Inherit(t, found) })
	})
}
