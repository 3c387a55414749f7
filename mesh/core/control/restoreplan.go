package control

import (
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

// RestoreShare creates the writable share As from a snapshot. Share is a local share, a task or a local replica. For a share or
// task, it searches all places.
type RestoreShare struct {
	Share string `json:"share"`
	As    string `json:"as,omitempty"`
	At    string `json:"at,omitempty"`   // a time or the name of a snapshot; the default is the newest intact one
	Pool  string `json:"pool,omitempty"` // of the new share, if there is a choice
	Test  bool   `json:"test,omitempty"` // instead of As: read the restored files, and discard them
	fileapi.Tolerance
	fileapi.Bandwidth
	Dry
}

// RestorePlan describes a restore of whole shares. Every such command has one, in its dry run and in its result.
type RestorePlan struct {
	Parts []RestorePart     `json:"parts"` // each share before its nested subvolumes
	Space []RestoreSpace    `json:"space,omitempty"`
	Gaps  []problem.Silence `json:"gaps,omitempty"` // places that have copies and were not searched
}

// PartAction says what a restore does with a subvolume.
type PartAction string

// The actions of a RestorePart.
const (
	PartCreate  PartAction = "create"
	PartInPlace PartAction = "in_place"
	PartKeep    PartAction = "keep"    // the live subvolume stays as it is
	PartEmpty   PartAction = "empty"   // it was excluded
	PartMissing PartAction = "missing" // no copy was found
)

// RestorePart is a share, or a subvolume inside it. The warnings of the command explain its three flags.
type RestorePart struct {
	Share     string     `json:"share"`
	Pool      string     `json:"pool"`
	Action    PartAction `json:"action"`
	Gap       PartGap    `json:"gap,omitempty"`
	Snapshot  string     `json:"snapshot,omitempty"`
	TakenAt   time.Time  `json:"taken_at,omitzero"`
	From      string     `json:"from,omitempty"`       // APPLIANCE:POOL
	SizeBytes int64      `json:"size_bytes,omitempty"` // of its files; estimated or absent if they take long to count

	Alarm     bool `json:"alarm,omitempty"`      // the snapshot follows a mass change
	Damage    bool `json:"damage,omitempty"`     // it or a newer one is damaged
	NewerWork bool `json:"newer_work,omitempty"` // another snapshot has, or may have, work that it lacks
}

// PartGap says what a subvolume of the share had, and its restore lacks.
type PartGap string

// The gaps.
const (
	GapMissing      PartGap = "missing"       // no copy of that state was found
	GapPaused       PartGap = "paused"        // the same, because its tasks were disabled
	GapExcluded     PartGap = "excluded"      // it was not meant to be copied
	GapElsewhere    PartGap = "elsewhere"     // only other places get it
	GapTool         PartGap = "tool"          // it is a layer of a container tool, or has snapper's snapshots
	GapIgnoredFiles PartGap = "ignored_files" // it is restored without them
)

// RestoreSpace compares the data that a restore brings into a pool with its free space.
type RestoreSpace struct {
	Pool      string `json:"pool"`
	NeedBytes int64  `json:"need_bytes"`
	FreeBytes int64  `json:"free_bytes"`
}

// Fits reports whether the pool has room.
func (s RestoreSpace) Fits() bool { return s.NeedBytes <= s.FreeBytes }
