package plan

import (
	"fmt"
	"slices"

	"btrmesh/btrfs"
)

// Situation is what a run finds before it does anything: the share, the snapshots on
// its pool, and what the target says it holds. All of it comes from the disks, so
// there is nothing between two runs that could be wrong.
type Situation struct {
	Generation uint64       // of the share: the transaction of its last change
	MadeFrom   btrfs.UUID   // the snapshot that the share was made from, as after a rollback; zero: none
	Here       []Snapshot   // on the share's pool, in any order
	There      []Snapshot   // sound ones of the replica, newest first
	Own        []btrfs.UUID // source snapshots of the target itself, to which the share may come home
	Partial    []Partial    // of There's replica
	Stalled    int          // resumes in a row that brought nothing
	Full       bool         // the word of a person that a replica that exists may be sent in full again
}

// Partial is a snapshot that the target has received in part.
type Partial struct {
	Snapshot btrfs.UUID
	CTransID uint64     // of Snapshot when it was sent
	Parent   btrfs.UUID // zero: a full stream
	At       string     // where its stream goes on; text for the one who sends
}

// Action is what a run does.
type Action string

// The actions, from the cheapest to the dearest.
const (
	Nothing   Action = "nothing"   // the target has the share as it is: Decision.Snapshot
	Resume    Action = "resume"    // go on with Decision.Snapshot from Decision.At
	Increment Action = "increment" // take a snapshot, and send what has changed since Decision.Parent
	Full      Action = "full"      // take a snapshot, and send all of it
	Refuse    Action = "refuse"    // a person has to decide
)

// Decision is what a run does, and why. Fields that its action does not name are zero.
type Decision struct {
	Action   Action
	Snapshot btrfs.UUID
	Parent   btrfs.UUID // of Resume: zero for a full stream
	At       string
	Reason   string // for a person
}

// mostStalled is how many resumes in a row may bring nothing: then something about
// that snapshot is wrong, such as a file that cannot be read, and a new one is taken.
const mostStalled = 5

// Next decides what a run does.
func Next(s Situation) Decision {
	if p, ok := s.resumable(); ok {
		return Decision{Action: Resume, Snapshot: p.Snapshot, Parent: p.Parent, At: p.At, Reason: "a run that was cut is completed first"}
	}
	parent, found := s.parent()
	switch {
	case s.Full:
		return Decision{Action: Full, Reason: "a full send was asked for"}
	case found && len(s.There) > 0 && parent.UUID == s.There[0].UUID && !parent.Former && s.Generation <= parent.OTransID:
		return Decision{Action: Nothing, Snapshot: parent.UUID, Reason: "the share has not changed since " + parent.Name}
	case found:
		return Decision{Action: Increment, Parent: parent.UUID, Reason: parent.Name + " is on both sides"}
	case len(s.There) == 0:
		return Decision{Action: Full, Reason: "the target has nothing of this share"}
	}
	return Decision{Action: Refuse, Reason: fmt.Sprintf("none of the target's snapshots (%d) is still here as it was sent", len(s.There))}
}

// resumable returns the first thing that was received in part and can be gone on with.
func (s Situation) resumable() (Partial, bool) {
	for _, p := range s.Partial {
		same := func(h Snapshot) bool { return h.UUID == p.Snapshot && h.CTransID == p.CTransID && h.usable() }
		isParent := func(c Snapshot) bool { return c.UUID == p.Parent }
		based := !s.Full && slices.ContainsFunc(s.common(), isParent)
		if p.Parent.IsZero() { // a withdrawn full run must not hold up incremental ones
			based = s.Full || !s.HasParent()
		}
		if s.Stalled < mostStalled && based && slices.ContainsFunc(s.Here, same) {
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

// parent is the newest common snapshot. But as long as none of them was taken of the share
// since a rollback or a promotion, it is the one that the share was made from: the newest
// would cost what was undone.
func (s Situation) parent() (Snapshot, bool) {
	common := s.common()
	isCurrent := func(c Snapshot) bool { return !c.Former }
	i := slices.IndexFunc(common, func(c Snapshot) bool { return c.UUID == s.MadeFrom })
	if i >= 0 && !slices.ContainsFunc(common, isCurrent) {
		return common[i], true
	}
	if len(common) == 0 {
		return Snapshot{}, false
	}
	return common[len(common)-1], true
}

// HasParent reports whether an incremental run is possible.
func (s Situation) HasParent() bool { return len(s.common()) > 0 }
