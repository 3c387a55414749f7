package plan

import (
	"fmt"
	"slices"

	"btrmesh/btrfs"
)

// Situation is the input to Next: the state of the share and the snapshots on both sides. It is
// read from the disks at the start of each run, so it does not depend on stored records.
type Situation struct {
	Generation uint64       // transaction of the share's last change
	MadeFrom   btrfs.UUID   // snapshot that the share was created from, as by a rollback; or zero
	Here       []Snapshot   // snapshots on the source pool, in any order
	There      []Snapshot   // intact snapshots of the replica, newest first
	Own        []btrfs.UUID // the target's own source snapshots, usable as parents for failback
	Partial    []Partial    // partly received snapshots of the replica
	Stalled    int          // consecutive resumes without progress
	Full       bool         // the operator requested a full send, even if a replica exists
}

// Partial is a snapshot that the target has received in part.
type Partial struct {
	Snapshot btrfs.UUID
	CTransID uint64     // of Snapshot when it was sent
	Parent   btrfs.UUID // zero: a full stream
	At       string     // resume position, interpreted by the sender
}

// Action is what a run does.
type Action string

// The actions, from cheapest to most expensive.
const (
	Nothing   Action = "nothing"   // Decision.Snapshot on the target is up to date
	Resume    Action = "resume"    // resume Decision.Snapshot at Decision.At
	Increment Action = "increment" // send the changes from Decision.Parent to Decision.Snapshot, or to a new snapshot
	Full      Action = "full"      // send all of Decision.Snapshot, or of a new snapshot
	Refuse    Action = "refuse"    // the operator must decide
)

// Decision is the action chosen for a run, with its reason. Fields that the action does not use are
// zero.
type Decision struct {
	Action   Action
	Snapshot btrfs.UUID
	Parent   btrfs.UUID // zero when resuming a full stream
	At       string
	Reason   string // human-readable
}

// MaxStalledResumes limits consecutive resumes without progress. At the limit the snapshot is presumed
// faulty, for example because of an unreadable file, and the run takes a new one.
const MaxStalledResumes = 5

// Next decides what a run does.
func Next(s Situation) Decision {
	if p, ok := s.resumable(); ok {
		return Decision{
			Action: Resume, Snapshot: p.Snapshot, Parent: p.Parent, At: p.At,
			Reason: "resuming an interrupted run",
		}
	}
	parent, found := s.parent()
	newestOnTarget := len(s.There) > 0 && parent.UUID == s.There[0].UUID
	shareUnchanged := !parent.Former && s.Generation <= parent.OTransID
	switch {
	case s.Full:
		return Decision{Action: Full, Reason: "a full send was requested"}
	case found && newestOnTarget && shareUnchanged && s.oldestWaiting(parent).IsZero():
		return Decision{Action: Nothing, Snapshot: parent.UUID, Reason: "the share has not changed since " + parent.Name}
	case found:
		reason := parent.Name + " is on both sides"
		return Decision{Action: Increment, Snapshot: s.oldestWaiting(parent), Parent: parent.UUID, Reason: reason}
	case len(s.There) == 0:
		return Decision{Action: Full, Snapshot: s.oldestWaiting(Snapshot{}), Reason: "the target has no snapshot of this share"}
	}
	reason := fmt.Sprintf("none of the target's snapshots (%d) exists unmodified on the source", len(s.There))
	return Decision{Action: Refuse, Reason: reason}
}

// oldestWaiting returns the oldest snapshot of the backlog that is newer than parent, or zero.
func (s Situation) oldestWaiting(parent Snapshot) btrfs.UUID {
	for _, h := range oldestFirst(s.Here) {
		// The share descends from a former parent, although the local copy of that may be younger than the backlog.
		isNewer := parent.Former || h.OTransID > parent.OTransID
		if h.Waiting && h.usable() && !h.Former && isNewer {
			return h.UUID
		}
	}
	return btrfs.UUID{}
}

// resumable returns the first partly received snapshot that can be resumed.
func (s Situation) resumable() (Partial, bool) {
	for _, p := range s.Partial {
		same := func(h Snapshot) bool { return h.UUID == p.Snapshot && h.CTransID == p.CTransID && h.usable() }
		isParent := func(c Snapshot) bool { return c.UUID == p.Parent }
		based := !s.Full && slices.ContainsFunc(s.common(), isParent)
		if p.Parent.IsZero() { // a withdrawn full run must not hold up incremental ones
			based = s.Full || !s.HasParent()
		}
		if s.Stalled < MaxStalledResumes && based && slices.ContainsFunc(s.Here, same) {
			return p, true
		}
	}
	return Partial{}, false
}

// common returns the snapshots that both sides hold unchanged, oldest first.
func (s Situation) common() []Snapshot {
	onTarget := make(map[btrfs.UUID]bool, len(s.There)+len(s.Own))
	for _, t := range s.There {
		if t.usable() {
			onTarget[t.UUID] = true
		}
	}
	for _, uuid := range s.Own {
		onTarget[uuid] = true
	}
	var common []Snapshot
	for _, h := range s.Here {
		if onTarget[h.UUID] && h.usable() && !h.UUID.IsZero() {
			common = append(common, h)
		}
	}
	return oldestFirst(common)
}

// parent returns the newest common snapshot of the share's subvolume. If all common snapshots predate
// a rollback or promotion, it prefers the one that the share was created from, to avoid transferring
// the reversal of later changes.
func (s Situation) parent() (Snapshot, bool) {
	common := s.common()
	if len(common) == 0 {
		return Snapshot{}, false
	}
	for _, c := range slices.Backward(common) {
		if !c.Former {
			return c, true
		}
	}
	if i := slices.IndexFunc(common, func(c Snapshot) bool { return c.UUID == s.MadeFrom }); i >= 0 {
		return common[i], true
	}
	return common[len(common)-1], true
}

// HasParent reports whether an incremental run is possible.
func (s Situation) HasParent() bool { return len(s.common()) > 0 }
