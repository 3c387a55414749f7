package health

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/lifecycle"
	"btrmesh/state/task"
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

// Snapshot describes one snapshot of a task or replica to CheckDelete. The zero
// value of Redundant is the cautious one.
type Snapshot struct {
	Share     btrfs.UUID // identifies its share; equal across rollbacks where that is known
	Selected  bool       // the caller wants to delete it
	Unusable  bool       // it is modified or unreadable
	InUse     bool       // a run or an enabled task needs it as a parent or is sending it
	Archived  bool       // it is the history of an earlier, unrelated share of the same name
	Redundant bool       // its share, or an intact copy elsewhere, is confirmed to exist
	Protected Objection  // a pin, mount or reader, if there is one
}

// Objection is a reason against deleting a snapshot.
type Objection string

// The objections.
const (
	InUse     Objection = "base"
	Archived  Objection = "earlier share"
	LastCopy  Objection = "last copy"
	Pinned    Objection = "pinned"
	Mounted   Objection = "mounted"
	BeingRead Objection = "being read"
	Leased    Objection = "path in use" // its path was given out recently
	SetPinned Objection = "pinned with its set"
)

// Prevents reports whether the protection o prevents a deletion. A lease stops only retention.
func (o Objection) Prevents(cause Cause) bool { return o != "" && (o != Leased || cause == Retention) }

// Ruling is the decision about one snapshot. A deletion despite an objection
// must be announced to the operator first.
type Ruling struct {
	Delete    bool
	Objection Objection
}

// CheckDelete decides which of the selected snapshots may be deleted. It takes
// all snapshots of a task or replica, oldest first, and returns one ruling for
// each. A deletion and its dry run call it with the same arguments.
func CheckDelete(cause Cause, snapshots []Snapshot) []Ruling {
	rulings := make([]Ruling, len(snapshots))
	seen := map[btrfs.UUID]bool{} // shares with a newer usable snapshot
	for i, s := range slices.Backward(snapshots) {
		switch {
		case !s.Selected:
		case s.Protected.Prevents(cause):
			rulings[i].Objection = s.Protected
		case s.InUse:
			rulings[i].Objection = InUse
		case s.Archived && cause == Retention:
			rulings[i].Objection = Archived
		case !s.Redundant && !seen[s.Share]:
			rulings[i] = Ruling{Objection: LastCopy, Delete: cause == Removal}
		default:
			rulings[i].Delete = true
		}
		seen[s.Share] = seen[s.Share] || !s.Unusable
	}
	return rulings
}

// ConfirmedElsewhere reports whether, at or after the given time, a share was seen
// by its source or an intact copy of it by its holder. It ignores the replica except.
func ConfirmedElsewhere(inv *inventory.Inventory, share btrfs.UUID, except inventory.ReplicaID, since time.Time) bool {
	for _, c := range inv.CopiesOf(share) {
		usable := c.State == inventory.Promoted || (c.State == inventory.Intact && c.ID != except)
		if usable && !c.Offline && !c.ObservedAt.Before(since) {
			return true
		}
	}
	for _, t := range inv.Tasks() {
		source, _ := inv.Member(t.Share.Appliance)
		exists := t.Drift == "" || t.Drift == inventory.Displaced || t.Drift == inventory.Diverged
		inspected := t.Kind == lifecycle.Replicate && t.Phase != task.Archived
		if inspected && t.Share.Subvolume == share && exists && !source.At.Before(since) {
			return true
		}
	}
	return false
}
