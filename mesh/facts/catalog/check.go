package catalog

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

// Cause is the reason for a deletion.
type Cause uint8

// The causes.
const (
	// Retention deletes old snapshots after a run, on either side.
	Retention Cause = iota
	// Release deletes the local snapshots of a disabled task.
	Release
	// Removal deletes a replica or snapshot that the operator named.
	Removal
)

// Objection is a reason against deleting a snapshot. The values appear in lists of snapshots.
type Objection string

// The objections.
const (
	Needed    Objection = "base"
	Archived  Objection = "earlier share"
	LastCopy  Objection = "last copy"
	Abandoned Objection = "newer work"
	Pinned    Objection = "pinned"
	Guarded   Objection = "pinned by the guard" // on its source, while a place has a copy and a guard of its own
	Mounted   Objection = "mounted"
	BeingRead Objection = "being read"
	Leased    Objection = "path in use" // its path was given out recently
	SetPinned Objection = "pinned with its set"
	IsPart    Objection = "nested part" // a snapshot of the enclosing share is not whole without it
	NoRecord  Objection = "record unreadable"
)

// prevents reports whether the protection o prevents a deletion.
func (o Objection) prevents(cause Cause) bool {
	stopsOnlyRetention := o == Leased || o == IsPart || o == Guarded
	return o != "" && (cause == Retention || !stopsOnlyRetention)
}

// candidate describes one snapshot of a task or replica to checkDelete. The zero values of condition and
// redundant are the cautious ones.
type candidate struct {
	share     btrfs.UUID // identifies its share; equal across rollbacks where that is known
	condition model.Condition
	selected  bool      // the caller wants to delete it
	needed    bool      // a run or a task needs it as a parent or is sending it
	archived  bool      // it is the history of an earlier, unrelated share of the same name
	redundant bool      // its share, or an intact copy elsewhere, is confirmed to exist
	protected Objection // a pin, alarm, mount or reader, if there is one
}

// Ruling is the decision about one snapshot. A deletion despite an objection must be announced to the
// operator first.
type Ruling struct {
	Delete    bool
	Objection Objection
}

// checkDelete decides which of the selected snapshots may be deleted. It takes all snapshots of a task or
// replica, oldest first, and returns one ruling for each.
func checkDelete(cause Cause, candidates []candidate) []Ruling {
	rulings := make([]Ruling, len(candidates))
	best := map[btrfs.UUID]int{} // by share, the quality of the best newer snapshot
	for i, c := range slices.Backward(candidates) {
		superseded := best[c.share] >= max(quality(c.condition), readable)
		switch {
		case !c.selected:
		case c.protected.prevents(cause):
			rulings[i].Objection = c.protected
		case c.needed:
			rulings[i].Objection = Needed
		case c.archived && cause == Retention:
			rulings[i].Objection = Archived
		case !c.redundant && !superseded:
			rulings[i] = Ruling{Objection: LastCopy, Delete: cause == Removal}
		case c.protected == Guarded:
			rulings[i] = Ruling{Objection: Guarded, Delete: true}
		default:
			rulings[i].Delete = true
		}
		best[c.share] = max(best[c.share], quality(c.condition))
	}
	return rulings
}

// A snapshot supersedes an older one only if its quality is at least as high.
const (
	unusable = iota
	readable // apart from damaged files
	intact
)

func quality(c model.Condition) int {
	switch c {
	case model.Intact:
		return intact
	case model.Suspect, model.Damaged:
		return readable
	default:
		return unusable
	}
}
