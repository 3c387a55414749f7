package control

import "time"

// ShareStatus describes one share, with its nested subvolumes.
type ShareStatus struct {
	Appliance string `json:"appliance"` // the source
	Pool      string `json:"pool,omitempty"`
	Share     string `json:"share"`
	// SizeBytes estimates the data of the live share, or on a target that of the newest snapshot. It is nil if
	// this appliance has neither, or if measuring takes too long.
	SizeBytes *int64 `json:"size_bytes,omitempty"`
	Span             // over all of Places
	// Places lists the snapshots that this appliance can see: all of them on the source, and its own on a target.
	Places []PlaceSpan `json:"places"`

	Routine *Routine `json:"routine,omitempty"` // the answer that this appliance has got
}

// Span says how far back a share can be restored.
type Span struct {
	Snapshots int64     `json:"snapshots"`
	OldestAt  time.Time `json:"oldest_at,omitzero"`
	NewestAt  time.Time `json:"newest_at,omitzero"`
}

// PlaceSpan is the history of a share in one pool.
type PlaceSpan struct {
	Appliance string `json:"appliance"`
	Pool      string `json:"pool"`
	Span
}
