package tasks

import (
	"fmt"

	"btrmesh/mesh/core/event"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

// Confirm records that the target of some recovered tasks is trusted, and returns them. It enables those that
// waited for that, unless isPaused accepts them. They change together, so that a set starts from one snapshot.
func (svc *Service) Confirm(names []string, isPaused func(state.Task) bool) ([]state.Task, error) {
	confirmed := make([]state.Task, len(names))
	err := svc.Store.Update(func(tx *state.Tx) error {
		for i, name := range names {
			t, err := tx.NamedTask(name)
			if err != nil {
				return err
			}
			if t.ResumeOnTrust && !isPaused(t) {
				lifecycle.Record(&t, lifecycle.Enable, svc.Now())
			}
			t.Unconfirmed = false
			t.ResumeOnTrust = false
			if err := tx.PutTask(t); err != nil {
				return err
			}
			confirmed[i] = t
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("confirm recovered tasks: %w", err)
	}
	for _, t := range confirmed {
		if t.Enabled {
			event.TaskSwitched(t.Name, true).Publish(svc.Log)
		}
	}
	svc.WakeUp()
	return confirmed, nil
}
