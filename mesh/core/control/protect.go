package control

import "btrmesh/internal/phrase"

// Protect creates or extends a policy. Without Names and Shares it selects all shares. A new policy keeps one
// copy every 5 minutes unless the request says otherwise, and an existing one keeps every setting that is omitted.
// Name is optional: the daemon chooses a policy whose targets stay the same.
//
// A request with a setting changes the existing copies of the named shares in the named places. It adds copies only for
// a named share or place that has none, with All, or while nothing is protected.
//
// An entry of To may be the mount point of a disk. A btrfs disk is used as a pool, and any other gets a vault. Such a
// disk joins the local disks that rotate, or else its new policy lets it be away for 14 days.
type Protect struct {
	SetPolicy
	Names []string `json:"names,omitempty"` // existing shares, by name or path
	// JoinRotation adds To to the targets of the enabled policy that rotates local disks, if there is one. It
	// cannot be used with a selection of shares or a Name.
	JoinRotation bool `json:"join_rotation,omitempty"`
	// Initial has the settings of a new policy that Set omits, as a form has shown them. Existing copies do not get them.
	Initial *TaskSettings `json:"initial,omitempty"`
}

// Protected is the response to Protect.
type Protected struct {
	PolicyChange
	Created bool `json:"created,omitempty"` // the policy is new
	// OfCopies is set if the request concerns single copies or several policies. History then lists all changes, and
	// Policy is only one of those policies, or is empty.
	OfCopies bool `json:"of_copies,omitempty"`
	// OtherTasks lists the tasks that supply copies but keep their own settings, because the policy does not own them.
	OtherTasks []string `json:"other_tasks,omitempty"`
	// Uncopied describes, in sentences, the data on the appliance that no task can copy.
	Uncopied []phrase.Text `json:"uncopied,omitempty"`
	// UnconfirmedVaults lists the targets that do not count until their keys have been entered.
	UnconfirmedVaults []string `json:"unconfirmed_vaults,omitempty"`
	// Vaults lists the vaults on the disks in To that are new or unconfirmed. Except in a dry run, each has its sheet.
	Vaults []VaultChange `json:"vaults,omitempty"`
	// OtherCopies describes, in sentences, the copies of other appliances on the disks in To, and other disks with their names.
	OtherCopies []phrase.Text `json:"other_copies,omitempty"`
	// HistorySeconds is how far back each copy will reach if every run finds a change, up to 100 years.
	HistorySeconds *float64 `json:"history_seconds,omitempty"`
}

// DestinationKind says what a Destination is.
type DestinationKind string

// The kinds of destination.
const (
	DestinationVault DestinationKind = "vault"
	DestinationPool  DestinationKind = "pool" // a local one without shares
	DestinationDisk  DestinationKind = "disk" // a mounted disk without btrfs, which would get a vault
)

// Destination is a place of this appliance that could take copies, and gets none.
type Destination struct {
	To         string          `json:"to"` // selects it in Protect.To
	Kind       DestinationKind `json:"kind"`
	Pool       string          `json:"pool,omitempty"`        // empty for a disk
	FileSystem string          `json:"file_system,omitempty"` // of a disk
}
