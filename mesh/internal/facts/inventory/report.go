// Package inventory records which copies of which share exist where, who
// reported them, and when.
//
// Each appliance reads its own disks into a Report and asks the other members
// for theirs when they announce a change. A copy is in the inventory only if its holder reported it. Reports
// are exchanged and stored as JSON, so their fields may only be added to.
package inventory

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/model"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// ShareID identifies a share regardless of its name.
type ShareID struct {
	Appliance certs.ID   `json:"appliance"`
	Subvolume btrfs.UUID `json:"subvolume,omitzero"` // zero in the tasks of a legacy report
}

// ReplicaKey is the name under which a target stores a replica. It starts as
// the name of the share and does not follow renames.
type ReplicaKey string

// ReplicaID identifies a replica in the mesh.
type ReplicaID struct {
	Source certs.ID   `json:"source"`
	Holder certs.ID   `json:"holder"`
	Pool   btrfs.UUID `json:"pool"`
	Key    ReplicaKey `json:"key"`
}

// Report is one appliance's account of its own disks and tasks. All times are
// on the clock of the appliance that keeps the report.
type Report struct {
	At     time.Time `json:"at"` // the disks were read no earlier than this
	Pools  []Pool    `json:"pools,omitempty"`
	Tasks  []Task    `json:"tasks,omitempty"`
	Copies []Copy    `json:"copies,omitempty"`

	Version     uint64    `json:"version,omitempty"` // see versionOf; zero if the report cannot be watched
	ConfirmedAt time.Time `json:"-"`                 // see KnownAt

	ServiceOn bool           `json:"service_on,omitempty"` // false if unknown
	Goals     []Goal         `json:"goals,omitempty"`
	Policies  []state.Policy `json:"policies,omitempty"` // for the appliance that may replace this one
	Skipped   []btrfs.UUID   `json:"skipped,omitempty"`  // see Intent
	Paused    []btrfs.UUID   `json:"paused,omitempty"`   // shares whose tasks are all disabled
}

// Goal is the number of copies that the policies of the reporting appliance want of a share.
type Goal struct {
	Share    ShareID    `json:"share"`
	Name     string     `json:"name"`
	PoolName string     `json:"pool_name"`
	Set      btrfs.UUID `json:"set,omitzero"` // see state.Task.Set
	Policy   string     `json:"policy"`
	Wanted   int        `json:"wanted"`
	Local    bool       `json:"local,omitempty"`    // a copy in another pool of the source counts
	Shortage string     `json:"shortage,omitempty"` // why the share has too few tasks
	Hint     string     `json:"-"`                  // a command must not come from another appliance
	Surplus  string     `json:"-"`                  // a task that the share does not need
}

// IsShort reports whether a copy of the share could not be placed.
func (g Goal) IsShort() bool { return g.Shortage != "" }

// Pool is a pool of the reporting appliance.
type Pool struct {
	UUID     btrfs.UUID `json:"uuid,omitzero"` // zero if the pool has not been mounted since the daemon started
	Name     string     `json:"name"`
	Complete bool       `json:"complete,omitempty"` // all of its replicas were read

	Unplugged bool `json:"unplugged,omitempty"` // earlier releases do not report it
	Busy      bool `json:"busy,omitempty"`      // the daemon works on it
	Silent    bool `json:"silent,omitempty"`    // its file system hangs
}

// CopyState is the condition of the newest snapshot of a replica.
type CopyState string

// The states of a copy. Only Intact counts as protection.
const (
	Intact   CopyState = "intact"
	Damaged  CopyState = "damaged"  // unreadable, or verification found a difference
	Modified CopyState = "modified" // made writable or changed after it was received
	Promoted CopyState = "promoted" // a live share took over from it

	Unconfirmed CopyState = "unconfirmed" // intact, but in a vault whose key the owner has not entered
)

// Copy is a replica as its holder found it on disk.
type Copy struct {
	ID       ReplicaID  `json:"id"`
	Address  string     `json:"address"` // selects it in commands on the holder
	PoolName string     `json:"pool_name"`
	State    CopyState  `json:"state"`
	Share    btrfs.UUID `json:"share,omitzero"`    // the subvolume that the newest snapshot was taken of
	ShareID  btrfs.UUID `json:"share_id,omitzero"` // of that share; zero if an earlier release reports it
	Snapshot btrfs.UUID `json:"snapshot,omitzero"` // the newest; zero in a legacy report
	Sequence uint64     `json:"sequence,omitzero"` // of that snapshot, as in model.Provenance

	// Earlier releases omit these facts about that snapshot. See Inventory.Position.
	SnapshotName string      `json:"snapshot_name,omitempty"`
	Exact        bool        `json:"exact,omitempty"`
	Forks        model.Forks `json:"forks,omitempty"`

	TakenAt    time.Time `json:"taken_at,omitzero"`
	AsOf       time.Time `json:"as_of,omitzero"` // when the sender last had nothing newer
	VerifiedAt time.Time `json:"verified_at,omitzero"`
	ObservedAt time.Time `json:"observed_at"`
	Offline    bool      `json:"offline,omitempty"` // its pool is unavailable; the rest is as of ObservedAt

	OldestAt time.Time `json:"oldest_at,omitzero"` // the earliest time of an intact snapshot, by its source's clock

	EarlierShares []btrfs.UUID  `json:"earlier_shares,omitempty"` // other subvolumes of which it has an intact snapshot
	DamagedShares []btrfs.UUID  `json:"damaged_shares,omitempty"` // subvolumes whose snapshots verification put in doubt
	SourceDamaged bool          `json:"source_damaged,omitempty"` // verification could not read the source
	Inherited     bool          `json:"inherited,omitempty"`      // its source was replaced and has sent nothing since
	Archived      bool          `json:"archived,omitempty"`       // it is Inherited, and the replaced source had archived its task
	Promotion     Promotion     `json:"promotion,omitzero"`
	Settings      task.Settings `json:"settings,omitzero"` // as far as runs convey them

	ListsParts bool   `json:"lists_parts,omitempty"` // Parts is known
	Parts      []Part `json:"parts,omitempty"`       // that the newest snapshot needs to be whole

	Alarms     []model.Alarm `json:"alarms,omitempty"`
	Accepted   []model.Alarm `json:"-"` // alarms that no longer count on this appliance, their source
	MassChange MassChange    `json:"mass_change,omitzero"`
	Repairable bool          `json:"repairable,omitempty"` // its damage consists only of unreadable files

	Guard        model.GuardSetting `json:"guard,omitzero"`        // in force; earlier releases do not report it
	Acknowledged model.Point        `json:"acknowledged,omitzero"` // the owner has accepted the mass changes up to here
}

// setNewest describes the newest snapshot of c.
func (c *Copy) setNewest(s model.Snapshot) {
	position := s.Position()
	c.Share = s.Share
	c.Snapshot = s.Origin
	c.SnapshotName = s.Name
	c.Sequence = position.Sequence
	c.Exact = position.Exact
	c.Forks = position.Forks
	c.setParts(s.Provenance)
}

// Part is a subvolume that is nested directly in a share.
type Part struct {
	Path  string     `json:"path"`
	Share btrfs.UUID `json:"share"`
}

// MassChange is the earliest alarm of that kind, which is all that earlier releases report and read. The
// zero value means none.
type MassChange struct {
	Snapshot    string    `json:"snapshot"`
	Files       int64     `json:"files"`
	Lost        int64     `json:"lost"`
	PinnedUntil time.Time `json:"pinned_until"`
}

// Promotion is the live share that was made from a replica.
type Promotion struct {
	Subvolume btrfs.UUID `json:"subvolume,omitzero"` // zero in a legacy report
	Name      string     `json:"name"`
	Snapshot  btrfs.UUID `json:"snapshot,omitzero"` // that it started from; zero if its holder cannot end a promotion
}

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
	StandIn  bool           `json:"stand_in,omitempty"` // its share stands in for its target

	Share     ShareID    `json:"share"`
	ShareName string     `json:"share_name"`
	Pool      btrfs.UUID `json:"pool,omitzero"`
	PoolName  string     `json:"pool_name"`

	ID       btrfs.UUID   `json:"id,omitzero"` // of the share; zero for an earlier release
	Role     state.Role   `json:"role,omitempty"`
	Former   []btrfs.UUID `json:"former,omitempty"`   // the subvolumes that the share has replaced
	TookOver btrfs.UUID   `json:"took_over,omitzero"` // the target's subvolume whose state it last took over in place

	Target     certs.ID   `json:"target,omitzero"`
	TargetPool string     `json:"target_pool"`
	Key        ReplicaKey `json:"key"`

	Base        btrfs.UUID `json:"base,omitzero"`         // the newest snapshot that the target acknowledged
	CommittedAt time.Time  `json:"committed_at,omitzero"` // when it did; zero: never
	AsOf        time.Time  `json:"as_of,omitzero"`        // when the share last equalled Base
	Failing     bool       `json:"failing,omitempty"`
	Failure     string     `json:"failure,omitempty"`    // why, unless the connection was lost
	TargetOff   bool       `json:"target_off,omitempty"` // it failed because the target's service was off
	FirstCopy   FirstCopy  `json:"first_copy,omitempty"`

	BasePosition model.Position `json:"base_position,omitzero"` // zero unless the source still has Base

	// These are set only if the target may be away.
	CreatedAt time.Time `json:"created_at,omitzero"`
	Due       bool      `json:"due,omitempty"` // a run is in progress or about to start

	InodeFlags btrfs.InodeFlags `json:"inode_flags,omitempty"` // that its files have had

	Drift       Drift    `json:"drift,omitempty"`
	DisplacedBy string   `json:"displaced_by,omitempty"` // the name of the other share
	Omits       []string `json:"omits,omitempty"`        // nested subvolumes without a task, relative to the share
	Remnant     string   `json:"remnant,omitempty"`      // if the share is gone, the newest local snapshot
	AbsorbedBy  string   `json:"absorbed_by,omitempty"`  // if it is gone, the enclosing share that has ordinary files at its path

	Keys shares.KeyPresence `json:"-"` // in its share; known only on the source

	// ShareExists is set for an archived task whose share is still there. Such a task has no Drift.
	ShareExists bool `json:"share_exists,omitempty"`
	// StillWritable is set if the share has stood down and is not read-only.
	StillWritable bool `json:"still_writable,omitempty"`

	Parts  []Part        `json:"parts,omitempty"`  // the nested subvolumes that have a task
	Alarms []model.Alarm `json:"alarms,omitempty"` // of its local snapshots

	Settled      []model.Alarm `json:"-"` // alarms that no longer count, because the owner has acknowledged them in a place
	Acknowledged []model.Alarm `json:"-"` // alarms that the owner has ended on the source; known only there
}

// Route is the way in which a task addresses its replica. Unlike a ReplicaID,
// it names the pool, so it stays the same when the target's disk is replaced.
type Route struct {
	Source, Target certs.ID
	Pool           string
	Key            ReplicaKey
}

// Route returns the route of the replica that t writes.
func (t Task) Route() Route { return Route{t.Share.Appliance, t.Target, t.TargetPool, t.Key} }

// IsGone reports whether the share of t no longer exists.
func (t Task) IsGone() bool { return t.Drift == Deleted || t.Drift == Replaced }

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

// IsExcused reports whether the owner expects the target of t to be unavailable at times.
func (t Task) IsExcused() bool { return t.Settings.MayBeAway() || t.Phase == task.Archived }

// Route returns the route by which tasks reach c.
func (c Copy) Route() Route { return Route{c.ID.Source, c.ID.Holder, c.PoolName, c.ID.Key} }

// Covers reports whether a replica that r does not list is certainly not in the named pool. A pool that r
// does not list either may be a disk that is unplugged.
func (r Report) Covers(pool string) bool {
	isNamed := func(p Pool) bool { return p.Name == pool }
	isUnread := func(p Pool) bool { return isNamed(p) && !p.Complete }
	return !r.At.IsZero() && slices.ContainsFunc(r.Pools, isNamed) && !slices.ContainsFunc(r.Pools, isUnread)
}

// maxAhead is how far in the future a time may lie because of small corrections of a clock.
const maxAhead = time.Minute

// forgetFuture makes the times unknown at which copies were current, if they come from a clock that was ahead.
func (r *Report) forgetFuture(now time.Time) {
	forget := func(t *time.Time) {
		if t.Sub(now) > maxAhead {
			*t = time.Time{}
		}
	}
	for i := range r.Tasks {
		forget(&r.Tasks[i].AsOf)
		forget(&r.Tasks[i].CreatedAt)
	}
	for i := range r.Copies {
		forget(&r.Copies[i].AsOf)
		forget(&r.Copies[i].TakenAt)
	}
}

// backdated returns r with the observations that are dated after now moved into the recent past.
func (r Report) backdated(now time.Time) Report {
	backdate := func(t *time.Time) {
		if t.After(now) {
			*t = now.Add(-maxAhead)
		}
	}
	backdate(&r.At)
	backdate(&r.ConfirmedAt)
	if slices.ContainsFunc(r.Copies, func(c Copy) bool { return c.ObservedAt.After(now) }) {
		r.Copies = slices.Clone(r.Copies) // readers share the original
		for i := range r.Copies {
			backdate(&r.Copies[i].ObservedAt)
		}
	}
	return r
}

// attribute makes r a report by the appliance from, requested at the local time
// asked. An appliance cannot speak for another one or report the future.
func (r *Report) attribute(from certs.ID, asked time.Time) {
	r.forgetFuture(r.At)
	toLocal := func(times ...*time.Time) {
		for _, t := range times {
			if !t.IsZero() {
				*t = asked.Add(min(t.Sub(r.At), 0))
			}
		}
	}
	for i := range r.Tasks {
		t := &r.Tasks[i]
		t.Share.Appliance = from
		t.Role = cmp.Or(t.Role, shares.ReleasedRole(t.Phase))
		toLocal(&t.CommittedAt, &t.AsOf, &t.CreatedAt)
	}
	for i := range r.Goals {
		r.Goals[i].Share.Appliance = from
	}
	for i := range r.Copies {
		c := &r.Copies[i]
		c.ID.Holder = from
		if change := c.MassChange; len(c.Alarms) == 0 && change.Snapshot != "" {
			c.Alarms = []model.Alarm{{
				Kind: model.MassChange, Snapshot: change.Snapshot, Files: change.Files, Lost: change.Lost, Until: change.PinnedUntil,
			}}
		}
		toLocal(&c.TakenAt, &c.AsOf, &c.VerifiedAt, &c.ObservedAt)
	}
	r.At = asked
}

// carryOver adds the copies from an earlier report whose pools cannot be read now. They keep the time at
// which they were last seen. A pool that was found automatically leaves the report when it is unmounted.
// Its copies stay for as long as isWritten reports that a task expects them.
func (r *Report) carryOver(earlier Report, isWritten func(Route) bool) {
	listed := make(map[ReplicaID]bool, len(r.Copies))
	for _, c := range r.Copies {
		listed[c.ID] = true
	}
	for _, c := range earlier.Copies {
		if listed[c.ID] || len(r.Copies) >= maxEntries {
			continue
		}
		unreadable := slices.ContainsFunc(r.Pools, func(p Pool) bool {
			same := p.UUID == c.ID.Pool || (p.UUID.IsZero() && p.Name == c.PoolName)
			return same && !p.Complete
		})
		unplugged := !slices.ContainsFunc(r.Pools, func(p Pool) bool { return p.UUID == c.ID.Pool || p.Name == c.PoolName })
		isRemovedVault := unplugged && model.IsVault(c.PoolName)
		if unreadable || (unplugged && !isRemovedVault && isWritten(c.Route())) {
			c.Offline = true
			if stepBack := earlier.At.Sub(r.At); stepBack > maxAhead && !c.AsOf.IsZero() { // the copy keeps its age
				c.AsOf = c.AsOf.Add(-stepBack)
			}
			r.Copies = append(r.Copies, c)
		}
	}
}

// writes reports whether a task of r that is not archived has the given route.
func (r Report) writes(route Route) bool {
	return slices.ContainsFunc(r.Tasks, func(t Task) bool { return t.Route() == route && t.Phase != task.Archived })
}

// sameShape reports whether two reports differ only by the progress of runs.
// Such a change is not worth waking the disk that holds the state.
func sameShape(a, b Report) bool {
	sameTask := func(a, b Task) bool {
		return a.Share == b.Share && a.Phase == b.Phase && a.Role == b.Role && a.Settings == b.Settings && a.InodeFlags == b.InodeFlags
	}
	return slices.EqualFunc(a.Tasks, b.Tasks, sameTask) && slices.EqualFunc(a.Copies, b.Copies, sameCopyShape) &&
		reflect.DeepEqual(a.Policies, b.Policies) && slices.Equal(a.Skipped, b.Skipped)
}

func sameCopyShape(a, b Copy) bool {
	return a.ID == b.ID && a.Share == b.Share && a.State == b.State && a.Offline == b.Offline && a.Guard == b.Guard &&
		len(a.Alarms) == len(b.Alarms) && a.MassChange.Snapshot == b.MassChange.Snapshot
}
