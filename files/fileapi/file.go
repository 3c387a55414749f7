// Package fileapi defines the requests and answers with which clients find, list and restore files.
package fileapi

import (
	"time"

	"btrmesh/internal/phrase"
)

// In the file routes, every path, name and pattern has the form of shell.EscapePath. The Path of a request is
// absolute or SHARE/PATH, where SHARE may also be the address of a replica. If it names no share, it is taken
// relative to Cwd. Copies that could not be searched are listed in Head.Silent.

// Sizes of a page of files or changes.
const (
	DefaultFilePage = 1000
	MaxFilePage     = 10000
)

// FileRequest selects a share or a path in it.
type FileRequest struct {
	Path string `query:"path"`
	Cwd  string `query:"cwd"`
}

// ListFiles requests one page of a directory.
type ListFiles struct {
	Path string `query:"path"`
	Cwd  string `query:"cwd"`
	At   string `query:"at"` // a time or snapshot; empty: the newest snapshot that has Path
	// Deleted selects the entries that no longer exist. Without At, it searches all snapshots.
	Deleted bool   `query:"deleted"`
	After   string `query:"after"` // Next of the previous page
	Limit   int    `query:"limit"` // 0: DefaultFilePage

	Compare bool `query:"compare"` // set Since in the entries of a directory

	// Recursive extends Deleted to all directories and subvolumes below Path. It omits the content of a deleted directory, and
	// without At the states that a rollback has rejected.
	Recursive bool `query:"recursive"`
	// Moves extends Recursive: it sets MovedTo, and lists the contents of a directory instead of it if only some have moved.
	Moves bool `query:"moves"`
}

// FindFiles requests one page of the matching names below Path in all snapshots.
type FindFiles struct {
	Path    string `query:"path"`
	Cwd     string `query:"cwd"`
	Pattern string `query:"pattern"` // a glob or part of a name; case is ignored
	After   string `query:"after"`
	Limit   int    `query:"limit"`

	// Words splits Pattern at spaces. Each word must then match the name or a directory above it, and at least one the name.
	Words bool `query:"words"`
}

// DiffSnapshots requests one page of the changes below Path.
type DiffSnapshots struct {
	Path  string `query:"path"`
	Cwd   string `query:"cwd"`
	From  string `query:"from"`
	To    string `query:"to"` // empty: the live share, or the newest snapshot where there is none
	After string `query:"after"`
	Limit int    `query:"limit"`
}

// DownloadFile requests the content of a regular file, or a tar archive of anything else.
type DownloadFile struct {
	Path string `query:"path"`
	At   string `query:"at"`

	AllowMissing bool `query:"allow_missing"` // omit nested subvolumes of which there is no copy
	NoLimit      bool `query:"no_bwlimit"`    // see Bandwidth
}

// DownloadZip is like DownloadFile, but its archives have the ZIP format.
type DownloadZip struct {
	DownloadFile
	// Only selects some entries below the directory Path, with their contents. They take the place of At.
	Only []SelectedFile
}

// SelectedFile is one entry of a selection.
type SelectedFile struct {
	Path string // relative to the directory of the request
	At   string // as in ListFiles
}

// Bandwidth selects the limits of a restore that fetches data.
type Bandwidth struct {
	// NoLimit lifts the limits of this appliance and its tasks. The limit that a holder has set still applies.
	NoLimit bool `json:"no_bwlimit,omitempty"`
}

// Tolerance lists the shortfalls that a restore accepts. By default it fails before it creates anything.
type Tolerance struct {
	// AllowMissing leaves a nested subvolume empty if no copy of it is found.
	AllowMissing bool `json:"allow_missing,omitempty"`
	// SkipDamaged restores the readable files of a damaged snapshot. The restore then ends with the error
	// CodeRestoreIncomplete, which lists the others.
	SkipDamaged bool `json:"skip_damaged,omitempty"`
}

// RestoreFile requests the restore of a file or directory. Closing the connection cancels it.
//
// Without Overwrite, a directory that exists gets only its missing entries. Without At, each of them comes from the newest
// snapshot that has it and that no rollback has rejected.
type RestoreFile struct {
	DryRun bool   `json:"dry_run,omitempty"`
	Path   string `json:"path"`
	Cwd    string `json:"cwd,omitempty"`
	At     string `json:"at,omitempty"`
	// To is the new absolute path, or a directory to restore into if it ends with a slash. The default is the
	// original place.
	To        string `json:"to,omitempty"`
	Overwrite bool   `json:"overwrite,omitempty"`
	// Force overrides the refusals that protect the destination: it is open, it cannot be saved in a snapshot first, it equals the
	// newest version, or it is a journal that does not fit its database.
	Force bool `json:"force,omitempty"`
	// Since selects the missing entries that may have been deleted after a time or snapshot. It excludes At and Overwrite.
	Since string `json:"since,omitempty"`
	// SkipMoved leaves out the missing entries that have only moved within the live share. The default is true, unless
	// Overwrite is set.
	SkipMoved *bool `json:"skip_moved,omitempty"`
	// Only selects some missing entries of the directory Path, with their contents. The paths are relative to it.
	Only []string `json:"-"`
	Tolerance
	Bandwidth
}

// SkipsMoved returns SkipMoved or its default.
func (r RestoreFile) SkipsMoved() bool { return !r.Overwrite && (r.SkipMoved == nil || *r.SkipMoved) }

// IsDry reports whether the request is a dry run.
func (r RestoreFile) IsDry() bool { return r.DryRun }

// FileType is the type of a File.
type FileType string

// The file types.
const (
	FileRegular   FileType = "file"
	FileDirectory FileType = "directory"
	FileSymlink   FileType = "symlink"
	FileSpecial   FileType = "special" // a device, FIFO or socket
)

// File describes a path in a snapshot.
type File struct {
	Path       string    `json:"path"` // relative to the share, whose root is "."
	Name       string    `json:"name"`
	Type       FileType  `json:"type"`
	SizeBytes  int64     `json:"size_bytes"`
	Mode       string    `json:"mode"` // octal, such as 0644
	UID        uint32    `json:"uid"`
	GID        uint32    `json:"gid"`
	ModifiedAt time.Time `json:"modified_at,omitzero"` // absent outside the years 1 to 9999
	LinkTarget string    `json:"link_target,omitempty"`
}

// FileSnapshot is a snapshot from which files can be read.
type FileSnapshot struct {
	Snapshot  string    `json:"snapshot"` // its name; a valid At
	TakenAt   time.Time `json:"taken_at"`
	Locations []string  `json:"locations"` // APPLIANCE:POOL, local ones first
}

// FileVersion is one state of a path, with the newest snapshot and all locations that have it.
type FileVersion struct {
	File
	FileSnapshot
	FirstSeenAt time.Time `json:"first_seen_at"` // time of the oldest snapshot that has it
	Snapshots   int       `json:"snapshots"`
}

// FileEntry is a path with the newest of the searched snapshots that has it.
type FileEntry struct {
	File
	FileSnapshot
	// Since compares its metadata with the live share, or else with the newest snapshot. It is set only on request,
	// and not for a directory that still exists.
	Since FileChangeKind `json:"since,omitempty"`
	// MovedTo is the last path of a missing entry that has moved within its subvolume, and may have been deleted there. It is
	// relative to the share, like Path, and set only on request.
	MovedTo string `json:"moved_to,omitempty"`
	// PartlyMoved marks a missing directory whose files have moved in part, or to several places. It is set only with Since.
	PartlyMoved bool `json:"-"`
	// GoneAt is a time by which a missing entry was gone. It is set only in FoundFiles.
	GoneAt time.Time `json:"gone_at,omitzero"`
}

// FileList is a page of entries, sorted by path.
type FileList struct {
	Share   string        `json:"share"`
	Path    string        `json:"path"`
	LiveDir string        `json:"live_dir,omitempty"` // of the share; without one, a restore needs To
	At      *FileSnapshot `json:"at,omitempty"`       // absent if all snapshots were searched
	Entries []FileEntry   `json:"entries"`
	Next    string        `json:"next,omitempty"` // absent on the last page
	// Namesake is the searched directory in another share of the same name. It is set only if a search found nothing.
	Namesake string `json:"namesake,omitempty"`
}

// FileChangeKind says how a path differs between two snapshots.
type FileChangeKind string

// The kinds of change.
const (
	FileAdded    FileChangeKind = "added"
	FileModified FileChangeKind = "modified"
	FileDeleted  FileChangeKind = "deleted"

	FileUnchanged FileChangeKind = "unchanged" // only in FileEntry.Since
)

// FileChange is a changed path in its new state, or in its old state if it was deleted.
type FileChange struct {
	File
	Change FileChangeKind `json:"change"`
}

// SnapshotDiff is a page of changes, sorted by path.
type SnapshotDiff struct {
	Share   string        `json:"share"`
	From    FileSnapshot  `json:"from"`
	To      *FileSnapshot `json:"to,omitempty"` // absent for the live share
	Changes []FileChange  `json:"changes"`
	Next    string        `json:"next,omitempty"`
	Path    string        `json:"path,omitempty"` // the compared directory, relative to Share
}

// FileRestore is the progress or, once Done is set, the result of a restore. Locations lists the copies that
// supplied data.
type FileRestore struct {
	File
	FileSnapshot
	To          string        `json:"to"`
	Overwrites  bool          `json:"overwrites"`
	Done        bool          `json:"done"`
	Entries     int64         `json:"entries"`
	DoneBytes   int64         `json:"done_bytes"`   // without holes
	ClonedBytes int64         `json:"cloned_bytes"` // the part of DoneBytes that was reflinked
	Warnings    []phrase.Text `json:"warnings,omitempty"`

	ResumedBytes int64 `json:"resumed_bytes,omitempty"` // the part of DoneBytes that an interrupted restore had fetched

	MayLackFiles bool `json:"may_lack_files,omitempty"` // a place that is away may have other files or newer versions

	EarlierPaths int64 `json:"earlier_paths,omitempty"` // of a deleted folder, those that come from snapshots before Snapshot

	Unchanged     bool   `json:"unchanged,omitempty"`      // there is no other accepted version, so nothing was written
	SavedSnapshot string `json:"saved_snapshot,omitempty"` // has To as it was before the restore
	CanUndo       bool   `json:"can_undo,omitempty"`       // an UndoRestore of To removes the entries that it has created

	MissingOnly  bool     `json:"missing_only,omitempty"`  // To exists, and only its missing entries are restored
	MissingPaths int64    `json:"missing_paths,omitempty"` // the number of those; a directory stands for its contents
	Missing      []string `json:"missing,omitempty"`       // the first 20 of them, relative to To

	SelectedPaths int64 `json:"-"` // those in Only of which something was restored

	SinceAt   time.Time  `json:"since_at,omitzero"`   // earlier deletions are not reversed
	Deletions []Deletion `json:"deletions,omitempty"` // the missing paths, last deleted first; absent if At was given

	MovedPaths   int64       `json:"moved_paths,omitempty"`   // missing paths that have only moved
	Moved        []MovedPath `json:"moved,omitempty"`         // the first 20 of them
	SkippedMoved bool        `json:"skipped_moved,omitempty"` // they were left out

	LeftPaths   int64    `json:"left_paths,omitempty"`    // that an overwrite has kept, because the snapshot lacks them
	Left        []string `json:"left,omitempty"`          // the first 20 of them, relative to To
	CanRollBack bool     `json:"can_roll_back,omitempty"` // a rollback of To to Snapshot would remove them
}

// MovedPath is a missing path whose content is elsewhere in its share.
type MovedPath struct {
	Path    string `json:"path"`     // relative to the restored directory
	MovedTo string `json:"moved_to"` // absolute
}

// Deletion is a group of paths that were deleted between two snapshots.
type Deletion struct {
	LastSeenAt time.Time `json:"last_seen_at"`
	GoneAt     time.Time `json:"gone_at,omitzero"` // absent if no later snapshot exists
	Count      int64     `json:"count"`
	Paths      []string  `json:"paths"` // the first 20
}
