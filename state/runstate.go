package state

// RunState is the stage of a run.
//
//	planned → sending → committing → done
//	   └─────────┴───────────┴─────→ failed | cancelled | paused
//
// A run with nothing to send goes directly from planned to done. A run is first stored when it
// starts sending; the committing state is not stored.
//
//	planned     both sides find out what there is to send
//	sending     there may be a part of the snapshot on the target
//	committing  all is sent; the target may or may not have it
//	done        committed and durable on the target
//
// A crash leaves a run unfinished. The target's data determines the outcome, which the source
// learns at the start of the next run.
type RunState uint8

// The states of a run.
const (
	Planned    RunState = 1
	Sending    RunState = 4
	Committing RunState = 5
	Done       RunState = 6
	Failed     RunState = 7
	Cancelled  RunState = 8
	Paused     RunState = 9 // the next run resumes the transfer
)

// String returns "planned", "sending", "committing", "done", "failed", "cancelled" or
// "paused".
func (s RunState) String() string {
	return nameOf("run state", uint8(s), "none", "planned", "", "", "sending", "committing", "done", "failed",
		"cancelled", "paused")
}

// Final reports whether a run in state s has ended.
func (s RunState) Final() bool { return s >= Done }

// CanBecome reports whether the transition from s to next is valid.
func (s RunState) CanBecome(next RunState) bool {
	switch next {
	case Sending:
		return s == Planned
	case Committing:
		return s == Sending
	case Done, Failed, Cancelled, Paused:
		return s.valid() && !s.Final()
	default:
		return false
	}
}

func (s RunState) valid() bool { return s == Planned || s >= Sending && s <= Paused }
