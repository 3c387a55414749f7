package control

// ConvertFolder turns a folder into a share.
type ConvertFolder struct {
	Path string `json:"path"` // absolute, relative to a pool, or POOL:PATH
	Dry
}

// Conversion is the response to ConvertFolder.
type Conversion struct {
	Pool  string `json:"pool"`
	Share string `json:"share"`
	Path  string `json:"path"`
	Outer string `json:"outer,omitempty"` // the share in which it is nested

	Unchanged bool  `json:"unchanged,omitempty"` // it was a share already
	Resumed   bool  `json:"resumed,omitempty"`   // an interrupted conversion was completed, so Files and Bytes are zero
	Files     int64 `json:"files"`
	Bytes     int64 `json:"bytes"`

	LateChanges int64    `json:"late_changes,omitempty"` // made during the conversion, and carried over
	Conflicts   []string `json:"conflicts,omitempty"`    // paths in the share of late versions that lie beside a newer file
	HasTask     bool     `json:"has_task"`               // an enabled task takes its snapshots; false in a dry run

	Plan *Plan `json:"plan,omitempty"`
}
