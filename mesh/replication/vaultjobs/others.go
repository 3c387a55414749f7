package vaultjobs

import (
	"fmt"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Others returns the value of Provenance.Others for the snapshot of the run.
func (s *Session) Others() (model.Checks, error) {
	tasks, err := state.Read(s.svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return model.Checks{}, fmt.Errorf("read tasks: %w", err)
	}
	var all []model.Check
	for _, t := range tasks {
		asOf := s.svc.Fresh.Task(t)
		if s.svc.writesTo(t, s.vault) && t.Name != s.task.Name && t.Phase != task.Archived && !asOf.IsZero() {
			all = append(all, model.Check{Share: t.ShareUUID, AsOf: asOf})
		}
	}
	return model.SummarizeChecks(all), nil
}
