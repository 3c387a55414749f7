// Package lifecycle is the state machine of a task. Only Apply changes a task's phase.
package lifecycle

import (
	"errors"
	"time"

	"btrmesh/certs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Kind says what a task sends. It never changes.
type Kind string

// The kinds of task.
const (
	Replicate Kind = "replicate" // a share
	Relay     Kind = "relay"     // a replica, to a further target
	Restore   Kind = "restore"   // one snapshot of a replica, back to its source
	Local     Kind = "local"     // nothing; it only takes snapshots of a share
)

// OfShare reports whether tasks of this kind take snapshots of a live share.
func (k Kind) OfShare() bool { return k == Replicate || k == Local }

// Event is something that may change the phase of a task.
type Event uint8

// Commands of the operator, then results of runs.
const (
	Enable Event = iota
	Disable
	HandOver
	TakeBack
	Archive

	Committed      // the target committed a snapshot
	CommittedFinal // the target has everything in the read-only share
	Promoted       // the target refused the run because the replica was promoted
	Superseded     // the target replicates the share back, or no longer awaits the restore
	Reclaimed      // a failback has taken the share back from the promoted replica
	StoodDown      // a failover has ended, and the share is in use elsewhere
)

// Errors for commands that the phase or kind does not allow.
var (
	ErrDisabled      = errors.New("the task is disabled")
	ErrHandedOver    = errors.New("the share was handed over")
	ErrNotHandedOver = errors.New("the share was not handed over")
	ErrNotAShare     = errors.New("the task sends a replica")
)

// Transition returns the phase that follows an event. The result of a run is
// never an error, because the operator may change the phase during the run.
func Transition(kind Kind, from task.Phase, event Event) (task.Phase, error) {
	switch event {
	case Enable:
		switch from {
		case task.HandedOver:
			return from, ErrHandedOver
		case task.Disabled, task.Retired, task.Archived:
			return task.Active, nil
		default:
		}
	case Disable:
		switch from {
		case task.HandingOver:
			return from, ErrHandedOver
		case task.Active:
			return task.Disabled, nil
		case task.TargetPromoted:
			return task.Retired, nil
		default:
		}
	case HandOver:
		switch {
		case from.InHandover():
		case !from.Runs():
			return from, ErrDisabled
		case kind != Replicate:
			return from, ErrNotAShare
		default:
			return task.HandingOver, nil
		}
	case TakeBack:
		if !from.InHandover() {
			return from, ErrNotHandedOver
		}
		return task.Active, nil
	case Archive:
		if from == task.HandingOver {
			return from, ErrHandedOver
		}
		return task.Archived, nil
	case Committed:
		if kind == Restore {
			return task.Retired, nil
		}
		if from == task.TargetPromoted {
			return task.Active, nil
		}
	case CommittedFinal:
		if from == task.HandingOver {
			return task.HandedOver, nil
		}
	case Reclaimed:
		if from == task.TargetPromoted {
			return task.Active, nil
		}
	case StoodDown:
		if from != task.Archived {
			return task.Disabled, nil
		}
	case Promoted:
		if from == task.Active {
			return task.TargetPromoted, nil
		}
	case Superseded:
		if from == task.Archived {
			return from, nil
		}
		if from.InHandover() {
			return task.HandedOver, nil
		}
		return task.Retired, nil
	}
	return from, nil
}

// KindOf returns the kind of t.
func KindOf(t state.Task) Kind {
	switch {
	case !t.Returns.IsZero():
		return Restore
	case !t.ReceivedFrom.IsZero():
		return Relay
	case t.LocalOnly:
		return Local
	default:
		return Replicate
	}
}

// PhaseOf returns the phase of t. A task that has had no transition has only the flag Enabled.
func PhaseOf(t state.Task) task.Phase {
	switch {
	case t.Phase != "" && t.Phase.Runs() == t.Enabled:
		return t.Phase
	case t.Enabled:
		return task.Active
	default:
		return task.Disabled
	}
}

// Apply moves t to the phase that follows event and reports whether that is a change.
func Apply(t *state.Task, event Event, now time.Time) (changed bool, err error) {
	from := PhaseOf(*t)
	to, err := Transition(KindOf(*t), from, event)
	if err != nil || to == from {
		return false, err
	}
	if to.Runs() != from.Runs() {
		t.Changed = now
	}

	if to == task.Archived {
		t.Replaces = certs.ID{} // enabling it later is no part of a drain
	}
	t.Phase = to
	t.Enabled = to.Runs()
	return true, nil
}

// Record applies an event that cannot fail or change the role of the share; see shares.Apply for the others.
func Record(t *state.Task, result Event, now time.Time) {
	_, _ = Apply(t, result, now) // only commands can fail
}
