package contact

import (
	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/problem"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// EndStates maps the outcomes in wire messages to final run states.
func EndStates() map[wire.Outcome]state.RunState {
	return map[wire.Outcome]state.RunState{
		wire.EndedOK: state.Done, wire.EndedFailed: state.Failed, wire.EndedCancelled: state.Cancelled, wire.EndedPaused: state.Paused,
	}
}

// RunKind returns the kind of a run with the given parent snapshot.
func RunKind(parent btrfs.UUID) state.Kind {
	if parent.IsZero() {
		return state.Full
	}
	return state.Incremental
}

// ArgReverseTask is the argument of a wire.ReplicaPromoted refusal that names the task
// replicating the promoted share back. It tells the source to retire its own task.
const ArgReverseTask = "homeward"

// WasLost reports whether a run failed to reach or lost its target, or ended with an outcome that
// only the target knows.
func WasLost(rec state.Run) bool {
	switch rec.Code {
	case problem.CodePeerUnreachable, problem.CodeConnectionLost, wire.ShuttingDown.String():
		return true
	}
	return rec.State != 0 && !rec.State.Final()
}

// RestoreTaskPrefix starts the name of a task that sends a snapshot back to its source.
const RestoreTaskPrefix = "return-"

// AllowedShares returns the shares that a target accepts, according to its description of a grant.
func AllowedShares(grant wire.GrantInfo) model.AllowedShares {
	return model.AllowedShares{Names: grant.Shares, ExactOnly: !grant.Nested}
}
