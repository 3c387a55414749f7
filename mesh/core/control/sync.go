package control

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

// SyncShares runs the tasks of shares and of their nested subvolumes now. Without Shares it runs all enabled tasks.
// Closing the connection ends the reports but not the runs.
type SyncShares struct {
	Shares []string `json:"shares,omitempty"` // by name or path
	// To limits the sync to one place: an appliance, a local pool or vault, APPLIANCE:POOL, or the mount point of a disk.
	// That place must not be away. If it is local, the sync also waits until nothing uses it.
	To string `json:"to,omitempty"`
	Dry
}

// Sync is the progress or, once Done is set, the result of SyncShares.
type Sync struct {
	Tasks          int64   `json:"tasks"`
	EndedTasks     int64   `json:"ended_tasks"`
	DoneBytes      int64   `json:"done_bytes"`
	EstimateBytes  int64   `json:"estimate_bytes"` // including the waiting runs, once they are measured
	BytesPerSecond float64 `json:"bytes_per_second"`
	Waiting        string  `json:"waiting,omitempty"` // why no run is active

	PlaceProgress []PlaceProgress `json:"place_progress,omitempty"` // of the places that the sync still waits for

	Done     bool           `json:"done"`
	Copies   []SyncCopy     `json:"copies,omitempty"`
	Disabled []string       `json:"disabled,omitempty"` // the tasks that were left out
	Returned []string       `json:"returned,omitempty"` // those of them that the end of a failover has stopped
	Error    *problem.Error `json:"error,omitempty"`    // nil if everything was copied

	Idle []string `json:"idle,omitempty"` // the local disks that SyncShares.To names, once they can be unmounted

	Warnings []string  `json:"warnings,omitempty"` // about a mass change, or mounts that do not show the copied shares
	Next     hint.List `json:"next,omitempty"`     // the commands that correct those
}

// SyncCopy is the outcome for one share in one place.
type SyncCopy struct {
	Share  string         `json:"share"`
	Place  string         `json:"place,omitempty"` // APPLIANCE:POOL; empty if the share has no place or only local snapshots
	Task   string         `json:"task,omitempty"`
	Result Result         `json:"result,omitempty"` // empty in a dry run
	Bytes  int64          `json:"bytes"`
	Error  *problem.Error `json:"error,omitempty"`

	Health CopyHealth `json:"health,omitzero"` // after the sync

	PartOf string `json:"part_of,omitempty"` // see Protection
}
