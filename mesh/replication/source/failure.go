package source

import (
	"fmt"

	"btrmesh/certs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/contact"
	"btrmesh/state"
)

// A task's failure stands until a run succeeds; see state.Task.FailedRun. The count of failures cannot say that,
// because it paces the retries and restarts after a pause.

// standingFailure returns the number of the run whose failure stands after rec has failed. before is that number so far.
func standingFailure(before uint64, rec state.Run, wasAccepted bool) uint64 {
	switch rec.Code {
	case problem.CodeShareNotFound, problem.CodeReplicaPromoted, problem.CodeServiceOff, problem.CodePoolNotFound:
		return before // the inventory reports these for as long as they last
	case problem.CodePoolAbsent:
		if before != 0 || !wasAccepted {
			return before
		}
	}
	if contact.WasLost(state.Run{Code: rec.Code}) {
		return before
	}
	return rec.Number
}

// endRefusal ends a standing failure that the target has disproved by accepting a run.
func (s *sending) endRefusal(tx *state.Tx) error {
	if s.task.FailedRun == 0 {
		return nil
	}
	failed, _, err := tx.Run(state.Send, certs.ID{}, s.task.Name, s.task.FailedRun)
	if err != nil {
		return fmt.Errorf("read run %d: %w", s.task.FailedRun, err)
	}
	switch failed.Code {
	case problem.CodeNotGranted, problem.CodeNoCommonSnapshot, problem.CodeReplicaModified, problem.CodeProtocolMismatch:
		return s.change(tx, func(t *state.Task) { t.FailedRun = 0 })
	default:
		return nil
	}
}
