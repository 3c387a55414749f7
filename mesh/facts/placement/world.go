// Package placement decides which tasks the policies of one source need. Its functions are pure.
package placement

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// World is the inventory as one source sees it.
type World struct {
	Now    time.Time
	Source certs.ID
	Shares []Share // each after the share that contains it
	Pools  []LocalPool
	// MovedAway lists the shares that were handed over and then deleted.
	MovedAway []btrfs.UUID
	Local     []Task   // the tasks without a target
	Holders   []Holder // all members, including the source

	Exclusions map[string]task.Exclusions // by the name of a task

	// ConnectedFor is how long at least half of the other members have been online.
	ConnectedFor time.Duration
	// Starved means that the source has lacked CPU time so recently that others may only seem to be offline.
	Starved bool
}

// LocalPool is a pool of the source, which may be unplugged.
type LocalPool struct {
	state.ProtectedPool
	IsRead bool // World.Shares has all its shares
	IsOwn  bool // the owner has configured, adopted or used it
}

// AllPools returns the pools of the source.
func (w World) AllPools() (pools []state.ProtectedPool) {
	for _, pool := range w.Pools {
		pools = append(pools, pool.ProtectedPool)
	}
	return pools
}

// Share is a writable subvolume of the source, or a read-only one with data of its own.
type Share struct {
	UUID, Parent   btrfs.UUID // Parent is the share that contains it, if any
	ID             btrfs.UUID // see state.Share; zero if it has had no other than UUID, or has no task
	IsClone        bool       // it was made from a snapshot or another subvolume
	Pool           btrfs.UUID
	Name, PoolName string
	Path           string       // empty if it is not mounted
	Size           int64        // estimated bytes; needed only if it lacks a copy
	Swap           bool         // it has an active swap file
	System         bool         // it belongs to the operating system
	HasKeys        bool         // it contains the identity key or the vault keys
	IsState        bool         // it is the state directory of the container that runs btrmesh
	CopiesIn       []btrfs.UUID // pools that already have a snapshot of it

	// VaultsBeside and VaultsInside have the pool names of the vaults on its file system, and of those below its path.
	VaultsBeside, VaultsInside []string
	// ByProduct is Restored, Promoted or MovedAside if an operation left the share behind.
	ByProduct SkipReason
	// HasOwnFiles is set if files were saved in a by-product, or in one of its parts, which nothing else has.
	HasOwnFiles bool
	// OnReplacement is set if its disk can still take the place of a missing pool. A task on that disk would prevent it.
	OnReplacement bool
	// RockstorReplica is set if Rockstor's replication receives into it, and no task copies a share of its name.
	RockstorReplica bool
	// WasRestored is set for any share that btrmesh made from a snapshot, even one that is live now.
	WasRestored bool
	// Original is the name of the replicated share that it is a restored copy of, if there is one.
	Original string
}

// Holder is an appliance that may hold copies.
type Holder struct {
	ID               certs.ID
	Site             string
	Online, Draining bool
	Successor        certs.ID    // chosen for its copies if it is Draining; may be zero
	Trust            state.Trust // only a trusted holder is chosen; one that a policy names needs no trust
	IsOwn            bool        // it has the same owner, so no other person can read its copies
	NamedByRecovery  bool        // the owner has not named it, so it needs trust even if a policy names it
	HasNoPool        bool        // it has answered, and has none at all, like a server that is only a gateway
	Silent           bool        // it did not answer when it was asked for its Pools
	LastSeen         time.Time
	Pools            []Pool   // usable and granted; needed only if a share lacks a copy
	Unplugged        []Pool   // granted, but not mounted; known together with Pools
	PoolNames        []string // of all its pools; empty until it is asked
}

// Pool is a pool that grants the source access.
type Pool struct {
	UUID   btrfs.UUID
	Name   string
	Room   int64 // bytes within both its free space and the quota
	Shares model.AllowedShares
}

// Task is a task that replicates a share and is not archived.
type Task struct {
	Name, Policy     string
	Share, Set       btrfs.UUID
	Target, Replaces certs.ID
	TargetPool       string
	Phase            task.Phase
	Scope            task.Scope
	Stored           bool          // its first copy was committed
	Confirmed        bool          // the target reports an intact, current copy
	Failing          bool          // its last run failed
	MayBeAway        time.Duration // for how long its place may be off
	RefusedSince     time.Time     // zero unless the target is full or otherwise refuses it
}

// Action is the kind of a Change.
type Action uint8

// The actions. None deletes a snapshot.
const (
	Add     Action = iota // create Task, which has no name yet
	Archive               // archive Task
	Regroup               // store Task.Set
	Settle                // clear Task.Replaces, because that drain has ended
)

// Change is one step towards the state that the policies describe.
type Change struct {
	Action Action
	Task   Task
	Like   string // for Add, the task whose settings to use instead of the policy's
	Reason Reason // for Add
}

// Reason says why a holder was chosen.
type Reason uint8

// The reasons.
const (
	MostSpace Reason = iota
	NewSite          // no other copy is at its site
	HasSnapshot
	HoldsParent  // it receives the enclosing share
	Named        // by the policy
	NamedButAway // the same, and the disk is unplugged
	Successor    // the owner chose it for a drain
	OnlyChoice   // no other trusted appliance can take the copy
	SameOwner    // unlike another choice
)

// Goal describes the copies of a share that a policy selects or a drain affects, after the changes.
type Goal struct {
	Share    Share
	Policy   string     // empty for a drain
	Set      btrfs.UUID // see state.Task.Set
	Wanted   int
	Rotates  bool     // its targets may be away, so one current copy is enough
	Tasks    []Task   // that count towards Wanted; there may be fewer or more
	Shortage Shortage // why there are fewer
	Surplus  string   // a task of the policy that is not needed
}

// IsShort reports whether the share lacks a copy that could not be placed.
func (g Goal) IsShort() bool { return g.Shortage.Cause != NoShortage }

// Shortage says why a copy could not be placed. Its Cause says which fields are set.
type Shortage struct {
	Cause  Cause
	Holder certs.ID
	Pool   string
	Task   string
	Err    error
}

// Cause is the kind of a Shortage.
type Cause uint8

// The causes.
const (
	NoShortage   Cause = iota
	NoAppliance        // every other member has a copy
	Drained            // only Holder is left, which is drained
	Untrusted          // Holder could take the copy, but lacks the owner's consent
	TargetGone         // a named target was removed or drained
	TaskDisabled       // Task sends to a named target
	Offline            // Holder
	NotGranted         // Holder grants no usable pool, or not Pool if that is set
	ShareRefused       // the grant for Pool of Holder lists other shares
	PartRefused        // the grant of Holder for Pool is for exact names, and lists only the enclosing share
	NoRoom             // in Pool of Holder, or in its other pools
	SamePool           // Pool is the only one that Holder offers, and has the share itself
	KeysInShare        // the share has the keys, so no pool can replace the drained place of Task
	Failed             // adding the task failed with Err; only the caller sets it
)

// Skipped is a share that a policy would select but leaves out.
type Skipped struct {
	Share  Share
	Policy string
	Reason SkipReason
}

// SkipReason says why a policy leaves out a share.
type SkipReason uint8

// The reasons for skipping a share.
const (
	NotSkipped    SkipReason = iota
	Moved                    // to another appliance
	NotUTF8                  // its name
	OnReplacement            // see Share.OnReplacement
	Namesake                 // it has taken the name of a share that the policy selects
	Excluded
	OtherPool // the owner has not protected its pool
	Swap
	OnVaultDisk     // it is on the disk of the vault or pool that would receive it
	System          // it belongs to the operating system
	OwnState        // see Share.IsState
	HoldsKeys       // a readable copy would expose the keys in it
	RockstorReplica // see Share.RockstorReplica
	Transient       // a container tool creates and deletes it
	Restored        // a copy beside the original
	Promoted        // it awaits the task that sends it back
	MovedAside      // replaced by a rollback, a failback or a manual swap
	InsideByProduct // nested in a share of the four kinds above
)

// IsByProduct reports whether the share was left behind by a tool or an operation.
func (r SkipReason) IsByProduct() bool { return r >= Transient }

// YieldsToName reports whether the policy would take the share if it named it.
func (r SkipReason) YieldsToName() bool { return r >= OtherPool || r == OnReplacement || r == Namesake }

// IsDeliberate reports whether the share is not meant to be copied, rather than impossible to copy.
func (r SkipReason) IsDeliberate() bool { return r >= Excluded }

// Result is the outcome of Reconcile.
type Result struct {
	Demands []Demand
	Changes []Change
	Local   []Change // add tasks without a target
	Parts   []Share  // those that Changes give a task outside any goal
	Goals   []Goal
	Skipped []Skipped
	LeftOut []btrfs.UUID // the parts that have no task, because those around them exclude them

	Unmatched []Pattern // of enabled policies
}

// Pattern is a pattern with which a policy selects or excludes shares.
type Pattern struct{ Policy, Text string }

// Outline arranges shares by the names of their pools.
func Outline(all []Share) *sharetree.Outline[Share] {
	return sharetree.Arrange(all, func(s Share) (string, string) { return s.PoolName, s.Name })
}
