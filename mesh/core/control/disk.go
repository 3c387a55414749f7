package control

import "time"

// DiskState says what a rotating disk is doing.
type DiskState string

// The states. More may be added.
const (
	DiskReady    DiskState = "ready"    // it can be unplugged
	DiskInUse    DiskState = "in_use"   // its copies are current, but a run is due or the daemon reads it
	DiskUpdating DiskState = "updating" // it is mounted and lacks a current copy
	DiskBlocked  DiskState = "blocked"  // it is mounted, but cannot take copies
	DiskAway     DiskState = "away"     // it is not mounted, or its appliance sleeps
	DiskUnknown  DiskState = "unknown"  // its appliance has not reported recently
)

// Disk is a pool that tasks allow to be unplugged.
type Disk struct {
	Appliance string    `json:"appliance"`
	Pool      string    `json:"pool"`
	State     DiskState `json:"state"`
	AsOf      time.Time `json:"as_of,omitzero"` // the time of its oldest copy; zero if it has none
	DueAt     time.Time `json:"due_at"`         // by when it must have been updated again
	Overdue   bool      `json:"overdue,omitempty"`
	HasShares bool      `json:"has_shares,omitempty"` // it also has replicated shares of its own, so it must stay mounted
}
