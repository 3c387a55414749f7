package inventory

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Drift says how the data in use differs from the subvolume that a task is
// bound to. The zero value means that it does not.
type Drift string

// The kinds of drift.
const (
	Unreadable Drift = "unreadable"  // the source pool cannot be read
	Deleted    Drift = "deleted"     // the share is gone
	Replaced   Drift = "replaced"    // the share is gone, and an unrelated one has its name
	Undecided  Drift = "undecided"   // the subvolume that has its name may continue it or another share
	RolledBack Drift = "rolled_back" // the next run binds the task to a new subvolume
	Displaced  Drift = "displaced"   // a share without a task has its former name or is mounted instead
	Diverged   Drift = "diverged"    // the share has changes that its promoted replica lacks
	Reverting  Drift = "reverting"   // a rollback or failback in place has not finished
)

// Task is a task of the reporting appliance, with the state of its share.
type Task struct {
	Name     string         `json:"name"`
	Kind     lifecycle.Kind `json:"kind"`
	Phase    task.Phase     `json:"phase"`
	Settings task.Settings  `json:"settings"`
	Policy   string         `json:"policy,omitempty"`
	OfPlace  task.Keys      `json:"of_place,omitempty"` // the settings that come from its place
	StandIn  bool           `json:"stand_in,omitempty"` // its share stands in for its target

	Share     ShareID    `json:"share"`
	ShareName string     `json:"share_name"`
	Pool      btrfs.UUID `json:"pool,omitzero"`
	PoolName  string     `json:"pool_name"`

	ID       btrfs.UUID   `json:"id,omitzero"` // of the share
	Role     state.Role   `json:"role,omitempty"`
	ReadOnly bool         `json:"read_only,omitempty"` // see state.Share
	Former   []btrfs.UUID `json:"former,omitempty"`    // the subvolumes that the share has replaced
	TookOver btrfs.UUID   `json:"took_over,omitzero"`  // the target's subvolume whose state it last took over in place

	TookOverFrom btrfs.UUID `json:"-"` // the snapshot that TookOver had started from; known only on the source

	Target     certs.ID   `json:"target,omitzero"`
	TargetPool string     `json:"target_pool"`
	Key        ReplicaKey `json:"key"`

	Base        btrfs.UUID `json:"base,omitzero"`         // the newest snapshot that the target acknowledged
	CommittedAt time.Time  `json:"committed_at,omitzero"` // when it did; zero: never
	AsOf        time.Time  `json:"as_of,omitzero"`        // when the share last equalled Base
	Failing     bool       `json:"failing,omitempty"`
	Failure     string     `json:"failure,omitempty"`    // why, unless the connection was lost
	TargetOff   bool       `json:"target_off,omitempty"` // it failed because the target's service was off
	Fault       Fault      `json:"fault,omitzero"`
	FirstCopy   FirstCopy  `json:"first_copy,omitempty"`
	Behind      bool       `json:"behind,omitempty"` // Base lacks a change that a run to any place has failed to copy

	Searched openfiles.Checked `json:"searched,omitempty"` // set while its handover looks for open files

	BasePosition model.Position `json:"base_position,omitzero"` // zero unless the source still has Base

	// These are set only if the target may be away.
	CreatedAt time.Time `json:"created_at,omitzero"`
	Due       bool      `json:"due,omitempty"` // a run is in progress or about to start

	InodeFlags btrfs.InodeFlags `json:"inode_flags,omitempty"` // that its files have had; a member before 2.0.0 warns of them

	Scope    task.Scope `json:"scope,omitempty"`
	Excludes []string   `json:"excludes,omitempty"` // the paths of the parts that it leaves out

	Drift       Drift    `json:"drift,omitempty"`
	DisplacedBy string   `json:"displaced_by,omitempty"` // the name of the other share
	Omits       []string `json:"omits,omitempty"`        // nested subvolumes without a task, relative to the share
	Uncovered   []string `json:"uncovered,omitempty"`    // paths at which clients see files that are not in the share
	Remnant     string   `json:"remnant,omitempty"`      // if the share is gone, the newest local snapshot
	AbsorbedBy  string   `json:"absorbed_by,omitempty"`  // if it is gone, the enclosing share that has ordinary files at its path

	Absence Absence `json:"absence,omitzero"` // set if the task runs and its share is gone

	Keys     shares.KeyPresence `json:"-"` // in its share; known only on the source
	Stranded []StrandedPart     `json:"-"` // known only on the source

	// ShareExists is set for an archived task whose share is still there. Such a task has no Drift.
	ShareExists bool `json:"share_exists,omitempty"`
	// StillWritable is set if the share has stood down and is not read-only.
	StillWritable bool `json:"still_writable,omitempty"`
	// WorkLeftAt is as in state.Share. It identifies one undone failover, and is not adjusted to the reader's clock.
	WorkLeftAt time.Time `json:"work_left_at,omitzero"`

	Parts  []Part        `json:"parts,omitempty"`  // the nested subvolumes that have a task
	Alarms []model.Alarm `json:"alarms,omitempty"` // of its local snapshots

	Guard model.GuardSetting `json:"-"` // the share's own; known only on the source
	// Routine is the share's own. It is reported so that a recovery restores it.
	Routine     model.Routine `json:"routine,omitempty"`
	LatestChore int64         `json:"-"` // see model.LatestChore; known only on the source

	Settled      []model.Alarm `json:"-"` // alarms that no longer count, because the owner has acknowledged them in a place
	Inherited    []model.Alarm `json:"-"` // mass changes in its share whose snapshots only archived tasks hold
	Acknowledged []model.Alarm `json:"-"` // alarms that the owner has ended on the source; known only there
	UniqueWork   []string      `json:"-"` // the snapshots that are pinned for it; see model.Pin.UniqueWork

	Disk DiskRelation `json:"disk,omitempty"`
}

// IsGone reports whether the share of t no longer exists.
func (t Task) IsGone() bool { return t.Drift == Deleted || t.Drift == Replaced }

// IsLive reports whether the record of the share of t has it in use.
func (t Task) IsLive() bool { return t.Role == shares.Live }

// HasMoved reports whether the record of the share of t has it in use on another appliance.
func (t Task) HasMoved() bool { return shares.HasMoved(t.Role) }

// HasSameShare reports whether the task of another appliance belongs to the share of t, before or after a move.
func (t Task) HasSameShare(other Task) bool {
	hasSameID := !t.ID.IsZero() && other.ID == t.ID
	wasTakenOver := !t.TookOver.IsZero() && other.Share.Subvolume == t.TookOver
	return other.Kind.OfShare() && (hasSameID || wasTakenOver)
}

// IsSendingLast reports whether t has yet to send the final state of a read-only share.
func (t Task) IsSendingLast() bool { return t.Phase == task.HandingOver }

// HasSentLast reports whether the replica of t has the final state of a read-only share.
func (t Task) HasSentLast() bool { return t.Phase == task.HandedOver }

// HasLeft reports whether the target of t has taken over its share, or is about to. A retired task of a share that is live
// again belongs to an earlier move.
func (t Task) HasLeft() bool {
	return t.Phase.InHandover() || t.Phase == task.TargetPromoted || (t.Phase == task.Retired && shares.HasMoved(t.Role))
}

// HasEnded reports whether the share of a local task has taken over from a promotion, which its next run will end.
func (t Task) HasEnded(p Promotion) bool {
	return t.TookOver == p.Subvolume && t.TookOverFrom == p.Snapshot
}

// HasStoodDown reports whether a failover has ended with the share of t in use elsewhere.
func (t Task) HasStoodDown() bool { return t.Role == shares.Copy && t.Phase == task.Disabled }

// CanResume reports whether the share of t could be the live one again if its failover were undone.
func (t Task) CanResume() bool {
	if t.Phase == task.Archived {
		return t.ShareExists
	}
	return !t.IsGone() && t.Drift != Unreadable && !t.HasStoodDown()
}

// IsGivenUp reports whether the owner does not want the share of t back through this task after a loss.
func (t Task) IsGivenUp() bool {
	return t.Phase == task.Archived || t.Role == shares.Deleted || t.HasStoodDown()
}

// Continues reports whether c is the replica beside the share of t from which a failover or failback gave that share its state.
func (t Task) Continues(c Copy) bool {
	if c.ID.Holder != t.Share.Appliance || c.ID.Pool != t.Pool || t.Role != shares.Live || c.ID.Source == c.ID.Holder {
		return false
	}
	isPromoted := c.Promotion.Subvolume == t.Share.Subvolume
	isFromHome := t.StandIn && c.ID.Source == t.Target && c.ShareID == t.ID
	return isPromoted || isFromHome
}
