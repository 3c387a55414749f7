package fileapi

import "time"

// TestRestore restores one small file from a copy to a new name and compares it with the source's snapshot. It
// never overwrites anything.
type TestRestore struct {
	// Path is the share, directory or file to test. By default it is the first share that has a suitable file.
	Path string `json:"path,omitempty"`
	Cwd  string `json:"cwd,omitempty"`
	To   string `json:"to,omitempty"` // an absolute directory; by default that of the file

	DryRun bool `json:"dry_run,omitempty"`
}

// IsDry reports whether the request is a dry run.
func (r TestRestore) IsDry() bool { return r.DryRun }

// RestoreTest is a test restore whose file matched, or the one that a dry run would make.
type RestoreTest struct {
	Path      string    `json:"path"`     // SHARE/PATH; a valid TestRestore.Path
	To        string    `json:"to"`       // the new file
	Location  string    `json:"location"` // APPLIANCE:POOL of the copy
	SizeBytes int64     `json:"size_bytes"`
	TakenAt   time.Time `json:"taken_at"`           // of the snapshot
	TestedAt  time.Time `json:"tested_at,omitzero"` // absent in a dry run
}
