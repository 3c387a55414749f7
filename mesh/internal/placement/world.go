// Package placement decides which tasks the policies of one source need. Its functions are pure.
package placement

import (
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/state/task"
)

// World is the inventory as one source sees it.
type World struct {
	Now     time.Time
	Source  certs.ID
	Shares  []Share  // each after the share that contains it
	Holders []Holder // all members, including the source

	// ConnectedFor is how long at least half of the other members have been online.
	ConnectedFor time.Duration
}

// Share is a writable subvolume of the source.
type Share struct {
	UUID, Parent   btrfs.UUID // Parent is the share that contains it, if any
	Pool           btrfs.UUID
	Name, PoolName string
	Size           int64        // estimated bytes; needed only if it lacks a copy
	Swap           bool         // it has an active swap file
	CopiesIn       []btrfs.UUID // pools that already have a snapshot of it
}

// Holder is an appliance that may hold copies.
type Holder struct {
	ID               certs.ID
	Name, Site       string
	Online, Draining bool
	LastSeen         time.Time
	Pools            []Pool // usable and granted; needed only if a share lacks a copy
}

// Pool is a pool that grants the source access.
type Pool struct {
	UUID   btrfs.UUID
	Name   string
	Room   int64    // bytes within both its free space and the quota
	Shares []string // the only shares that it accepts; empty: any
}

// Task is a task that replicates a share and is not archived.
type Task struct {
	Name, Policy     string
	Share, Set       btrfs.UUID
	Target, Replaces certs.ID
	TargetPool       string
	Phase            task.Phase
	Stored           bool      // its first copy was committed
	Confirmed        bool      // the target reports an intact, current copy
	RefusedSince     time.Time // zero unless the target is full or otherwise refuses it
}

// Action is the kind of a Change.
type Action uint8

// The actions. None deletes a snapshot.
const (
	Add     Action = iota // create Task, which has no name yet
	Archive               // archive Task
	Regroup               // store Task.Set
)

// Change is one step towards the state that the policies describe.
type Change struct {
	Action Action
	Task   Task
	Like   string // for Add, the task whose settings to use instead of the policy's
	Reason string
}

// Goal describes the copies of a share that a policy selects or a drain affects, after the changes.
type Goal struct {
	Share    Share
	Policy   string     // empty for a drain
	Set      btrfs.UUID // see state.Task.Set
	Wanted   int
	Tasks    []Task // that count towards Wanted; there may be fewer or more
	Shortage string // why there are fewer
	Hint     string // the command that ends the shortage
	Surplus  string // a task of the policy that is not needed
}

// Skipped is a share that a policy would select but leaves out.
type Skipped struct {
	Share          Share
	Policy, Reason string
}

// Result is the outcome of Reconcile.
type Result struct {
	Changes []Change
	Goals   []Goal
	Skipped []Skipped

	Unmatched []Pattern // of enabled policies
}

// Pattern is a pattern with which a policy selects or excludes shares.
type Pattern struct{ Policy, Text string }
