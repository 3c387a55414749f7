package control

import (
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Protection says how well one share of the mesh is protected.
type Protection struct {
	Appliance    string      `json:"appliance"` // the source
	Pool         string      `json:"pool,omitempty"`
	Share        string      `json:"share"`
	ShareUUID    btrfs.UUID  `json:"share_uuid,omitzero"`
	State        string      `json:"state"`            // ShareSafe, ShareAway, or a word for the problem, such as "late" or "no_copy"
	Level        string      `json:"level,omitempty"`  // Degraded or Critical; empty if the share is safe or away
	Reason       phrase.Text `json:"reason,omitempty"` // a sentence
	IntactCopies int64       `json:"intact_copies"`
	Copies       []Copy      `json:"copies"`
	Lacking      []Copy      `json:"lacking,omitempty"`   // the places of its tasks that have no copy of it on another disk
	Omits        []string    `json:"omits,omitempty"`     // nested subvolumes that no copy contains, at most 100
	Uncovered    []string    `json:"uncovered,omitempty"` // paths at which clients see files that no copy contains, at most 100

	Hints hint.List `json:"hints,omitempty"` // resume a paused share

	WantedCopies  int64 `json:"wanted_copies,omitempty"` // by a policy
	CurrentCopies int64 `json:"current_copies"`          // confirmed, current and on distinct appliances

	// PartOf names the outermost share in the same list that this subvolume is nested in.
	PartOf string `json:"part_of,omitempty"`
	// ShareID is equal for the entries that count as one share: its parts, and its versions on other appliances.
	ShareID btrfs.UUID `json:"share_id,omitzero"`
}

// AllCopies returns Copies and Lacking.
func (p Protection) AllCopies() []Copy { return slices.Concat(p.Copies, p.Lacking) }

// Copy is a copy of a share as its holder last reported it.
type Copy struct {
	Appliance  string     `json:"appliance"` // the holder
	Pool       string     `json:"pool"`
	Replica    string     `json:"replica"` // selects it in commands on the holder
	Health     CopyHealth `json:"health,omitzero"`
	State      string     `json:"state,omitempty"` // of its content: intact, incomplete, empty, damaged, modified or promoted
	AgeSeconds *float64   `json:"age_seconds,omitempty"`
	Late       bool       `json:"late,omitempty"`
	Offline    bool       `json:"offline,omitempty"` // the holder or its disk is unavailable
	Away       bool       `json:"away,omitempty"`    // it is on a rotating disk that is unplugged; Late then means overdue
	Stopped    bool       `json:"stopped,omitempty"` // its state is copystate.Paused
	SeenAt     time.Time  `json:"seen_at,omitzero"`
	VerifiedAt time.Time  `json:"verified_at,omitzero"`
	OldestAt   time.Time  `json:"oldest_at,omitzero"` // of its oldest intact snapshot

	// Unverified means that it continues the copy of another tool, and that no verification has read that data yet.
	Unverified bool `json:"unverified,omitempty"`

	// The files that its newest snapshot leaves out, as in TaskSettings.
	Ignore       string `json:"ignore,omitempty"`
	IgnoreCaches bool   `json:"ignore_caches,omitempty"`
	// IgnoredUncopied means that no current copy is known to have those files.
	IgnoredUncopied bool `json:"ignored_uncopied,omitempty"`
}

// The states of a share that is not at risk.
const (
	ShareSafe = "safe"
	ShareAway = "away" // no copy is current, but one on a disk that may be unplugged is not due yet

	SharePaused = "paused" // only in Verdict.Paused
)

// The states of the shares in Status.Unprotected.
const (
	ShareUnprotected = "unprotected"
	ShareLeftOut     = "left_out" // policies or tasks omit it on purpose
)

// IsUnprotected reports whether no task is meant to copy the share.
func (p Protection) IsUnprotected() bool {
	return p.State == ShareUnprotected || p.State == ShareLeftOut
}

// CopyIntact is the state of a Copy that protects its share.
const CopyIntact = "intact"
