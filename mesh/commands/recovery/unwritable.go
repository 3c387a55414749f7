package recovery

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/restore"
	"btrmesh/state"
)

// unwritablePlaces returns a notice for the backup disk that the recovery has only read, and for each vault in which
// the tasks cannot write.
func (r *recovering) unwritablePlaces() (notices []restore.Notice, err error) {
	if len(r.live) == 0 {
		return nil, nil
	}
	note := func(place, problem string) {
		notices = append(notices, restore.Notice{Kind: restore.PlaceUnwritable, Pool: place, Problem: problem})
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
			note(v.Name(), strings.TrimSuffix(problem.AsError(trouble).Msg, "."))
		}
	}
	return notices, nil
}
