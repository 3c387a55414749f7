package runs

import (
	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/plan"
	"btrmesh/state"
)

// Received converts the snapshots of a replica into input for the retention planner.
func Received(r receive.Replica) []plan.Snapshot {
	all := make([]plan.Snapshot, 0, len(r.Snapshots))
	for _, s := range r.Snapshots {
		all = append(all, plan.Snapshot{
			UUID: s.Snapshot, CTransID: s.CTransID, Taken: s.Taken, Received: s.Received, Name: s.Dir,
			ReadOnly: s.ReadOnly, Modified: s.Modified || s.Problem != "",
		})
	}
	return all
}

// Preview describes the expected first run of a new task.
type Preview struct {
	Kind  state.Kind
	Base  string // name of the parent snapshot, if any
	Bytes int64  // estimated stream size; 0 if unknown
}
