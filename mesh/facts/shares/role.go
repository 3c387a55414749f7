package shares

import (
	"cmp"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

// The roles. The values are stored and appear in reports.
const (
	Live        state.Role = "live"         // it is in use here
	HandingOver state.Role = "handing_over" // it becomes read-only and sends its last changes
	HandedOver  state.Role = "handed_over"  // it is read-only, and its target has all of it
	TakingBack  state.Role = "taking_back"  // a handover was undone, but it may still be read-only
	Superseded  state.Role = "superseded"   // another appliance took it over without a handover
	Copy        state.Role = "copy"         // the owner has decided to use it elsewhere
	Deleted     state.Role = "deleted"      // the owner has deleted it on purpose
)

// Event is something that may change the role of a share.
type Event uint8

// The events.
const (
	HandOver  Event = iota + 1
	Deliver         // the target has the final state
	TakeBack        // the owner undoes a handover
	Thaw            // the subvolume is writable again
	Supersede       // a target has refused a run, because the share is live there
	Resume          // a failback, or the end of the failover that superseded it
	GiveUp          // the owner stops the task to the appliance that has the share now
	StandDown       // the owner ends a failover in favour of the other appliance
	Delete          // the owner stops the last task of a share that is gone
	Protect         // the owner adds or enables a task
)

// transitions has the role that follows each event. Any other event leaves the role as it is, because the
// result of a run may arrive after a command.
var transitions = map[state.Role]map[Event]state.Role{
	Live:        {HandOver: HandingOver, Supersede: Superseded, GiveUp: Copy, StandDown: Copy, Delete: Deleted},
	HandingOver: {Deliver: HandedOver, TakeBack: TakingBack, Resume: Live, StandDown: Copy},
	HandedOver:  {TakeBack: TakingBack, Resume: Live, GiveUp: Copy, StandDown: Copy},
	TakingBack:  {Thaw: Live, Resume: Live, HandOver: HandingOver, StandDown: Copy},
	Superseded:  {Resume: Live, GiveUp: Copy, HandOver: HandingOver, StandDown: Copy},
	Copy:        {Resume: Live, Protect: Live, HandOver: HandingOver},
	Deleted:     {Resume: Live, Protect: Live, StandDown: Copy},
}

// Step returns s after an event.
func Step(s state.Share, event Event) state.Share {
	s.Role = cmp.Or(transitions[s.Role][event], s.Role)
	if !MayBeFrozen(s.Role) {
		s.Handover = state.Handover{}
	}
	if s.Role != Copy {
		s.WorkLeftAt = time.Time{}
	}
	return s
}

// MayBeFrozen reports whether a handover may have made a share read-only.
func MayBeFrozen(role state.Role) bool {
	return role == HandingOver || role == HandedOver || role == TakingBack
}

// HasMoved reports whether a share has left for another appliance.
func HasMoved(role state.Role) bool { return role == HandedOver || role == Superseded || role == Copy }

// RoleImpliedBy returns the role that the phase of a task implies for its share.
func RoleImpliedBy(phase task.Phase) state.Role {
	switch phase {
	case task.HandingOver:
		return HandingOver
	case task.HandedOver:
		return HandedOver
	case task.Retired:
		return Superseded
	default:
		return Live
	}
}

// carriesRole reports whether t leads to the appliance that takes or has taken its share.
func carriesRole(t state.Task) bool {
	phase := lifecycle.PhaseOf(t)
	return phase.InHandover() || phase == task.Retired
}

// eventOf returns the meaning for a share of an event that has taken one of its tasks from one phase to another.
// It is zero if there is none.
func eventOf(event lifecycle.Event, from, to task.Phase) Event {
	isStop := event == lifecycle.Disable || event == lifecycle.Archive
	switch {
	case isStop && (from == task.Retired || to == task.Retired), from == task.HandedOver && to == task.Archived:
		return GiveUp
	case from == to || isStop:
		return 0
	case event == lifecycle.TakeBack:
		return TakeBack
	case to == task.HandingOver:
		return HandOver
	case to == task.HandedOver:
		return Deliver
	case to == task.Retired:
		return Supersede
	case from == task.Retired:
		return Resume
	case event == lifecycle.Enable:
		return Protect
	}
	return 0
}

// Apply is like lifecycle.Apply, and also gives the share of t the role that follows. The caller stores t.
func Apply(tx *state.Tx, t *state.Task, event lifecycle.Event, now time.Time) (changed bool, err error) {
	before, err := Of(tx, *t)
	if err != nil {
		return false, err
	}
	from := lifecycle.PhaseOf(*t)
	if changed, err = lifecycle.Apply(t, event, now); err != nil {
		return false, err
	}
	s := Step(before, eventOf(event, from, lifecycle.PhaseOf(*t)))
	if s.Role == before.Role {
		return changed, nil
	}
	if s.Role == HandingOver {
		s.Handover = state.Handover{Root: s.Subvolume, Began: now}
	}
	pointAt(s, t)
	return changed, put(tx, s)
}

// Note applies an event that changes no phase to the share of t. The caller stores t.
func Note(tx *state.Tx, t *state.Task, event Event) error {
	return change(tx, t, func(s *state.Share) { *s = Step(*s, event) })
}

// SetHome records for which appliance the share of t stands in, or that it belongs here if home is zero. The caller
// stores t.
func SetHome(tx *state.Tx, t *state.Task, home certs.ID) error {
	return change(tx, t, func(s *state.Share) { s.Home = home })
}

// NoteWorkLeft sets [state.Share.WorkLeftAt] for the share of t. The caller stores t.
func NoteWorkLeft(tx *state.Tx, t *state.Task, at time.Time) error {
	return change(tx, t, func(s *state.Share) { s.WorkLeftAt = at })
}

// NoteNewDisk records that the pool of t has got another file system. The caller stores t.
func NoteNewDisk(tx *state.Tx, t *state.Task) error {
	if !lifecycle.KindOf(*t).OfShare() || t.ShareUUID.IsZero() { // it has no record
		return nil
	}
	return change(tx, t, func(s *state.Share) { s.OnFormerDisk = true })
}

// Reclaim records that the share of t is live again after a takeover in place. The caller stores t.
func Reclaim(tx *state.Tx, t *state.Task, ended state.Takeover, home certs.ID) error {
	return change(tx, t, func(s *state.Share) {
		*s = Step(*s, Resume)
		s.TookOver = ended
		s.Home = home
	})
}

// JoinHandover makes the share of t a part of the handover of root. The caller stores t.
func JoinHandover(tx *state.Tx, t *state.Task, root btrfs.UUID) error {
	return change(tx, t, func(s *state.Share) { s.Handover.Root = root })
}

// InSameHandover reports whether two different tasks take parts of one handover to its target.
func (table Table) InSameHandover(a, b state.Task) bool {
	root := table.Of(a).Handover.Root
	return a.Name != b.Name && placeOf(a) == placeOf(b) && !root.IsZero() && root == table.Of(b).Handover.Root
}

// PendingHandover returns a task that keeps the handover of t from being complete, which may be t itself.
func (table Table) PendingHandover(t state.Task) (state.Task, bool) {
	if lifecycle.PhaseOf(t) == task.HandingOver {
		return t, true
	}
	for _, other := range table.Tasks {
		if lifecycle.PhaseOf(other) == task.HandingOver && table.InSameHandover(t, other) {
			return other, true
		}
	}
	return state.Task{}, false
}
