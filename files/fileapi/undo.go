package fileapi

import "time"

// UndoRestore requests the removal of the unchanged entries that the last restore has created at or below Path.
type UndoRestore struct {
	DryRun bool   `json:"dry_run,omitempty"`
	Path   string `json:"path"`
	Cwd    string `json:"cwd,omitempty"`
}

// UndoneRestore is the result of an UndoRestore.
type UndoneRestore struct {
	Path       string    `json:"path"` // absolute
	RestoredAt time.Time `json:"restored_at"`

	RemovedFiles int64    `json:"removed_files"`
	Removed      []string `json:"removed,omitempty"` // the first 20 of them, relative to Path
	KeptFiles    int64    `json:"kept_files"`        // that have changed since, are open for writing or are immutable
	Kept         []string `json:"kept,omitempty"`    // like Removed
}
