package recovery

import (
	"fmt"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/finding"
	"btrmesh/state"
)

// unwritablePlaces returns a notice for the backup disk that the recovery has only read, and for each vault in which
// the tasks cannot write.
func (r *recovering) unwritablePlaces() (notices []finding.Notice, err error) {
	if len(r.live) == 0 {
		return nil, nil
	}
	note := func(place string, problem phrase.Text) {
		notices = append(notices, finding.Of(finding.PlaceUnwritable{Place: place, Problem: problem}))
	}
	if disk := r.plan.options.Disk; disk != "" { // prepare clears it once the disk has been taken over
		note(disk, "it is not a writable pool")
	}
	tasks, err := state.Read(r.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	for _, v := range r.VaultJobs.Vaults.All() {
		writesHere := func(t state.Task) bool { return t.Enabled && t.Target == r.Me && t.TargetPool == v.PoolName() }
		if trouble := v.WriteProblem(); trouble != nil && slices.ContainsFunc(tasks, writesHere) {
			note(v.Name(), problem.AsError(trouble).Msg.Clause())
		}
	}
	return notices, nil
}
