package control

import (
	"time"

	"btrmesh/internal/hint"
)

// HistoryChange is what a command changes and deletes. Its dry run and its result have the same one.
type HistoryChange struct {
	Shares []ShareHistory `json:"shares"` // by name; a nested subvolume has its own
}

// ShareHistory is the part of a HistoryChange that concerns one subvolume.
type ShareHistory struct {
	Share  string        `json:"share"`
	PartOf string        `json:"part_of,omitempty"` // see Protection
	Places []PlaceChange `json:"places"`            // those that the command affects

	// Gone has the deleted snapshots that no readable place keeps. The places in Unread may have some of them.
	Gone   *Period  `json:"gone,omitempty"`
	Unread []string `json:"unread,omitempty"` // APPLIANCE:POOL
	// Filtered has the deleted snapshots that remain only in vaults that ignore files.
	Filtered *Period `json:"filtered,omitempty"`
	// LastCopy means that all places were read, and none keeps any snapshot of the share.
	LastCopy bool     `json:"last_copy,omitempty"`
	Pins     []string `json:"pins,omitempty"` // the pinned snapshots among Gone
}

// Period is a set of snapshots, with the times of the oldest and the newest.
type Period struct {
	Snapshots int64     `json:"snapshots"`
	From      time.Time `json:"from"`
	To        time.Time `json:"to"`
}

// PlaceChange is what a command does to the snapshots of one subvolume in one place.
type PlaceChange struct {
	Place string `json:"place"`           // APPLIANCE:POOL
	Local bool   `json:"local,omitempty"` // the snapshots beside the share

	Settings *SettingsChange `json:"settings,omitempty"` // of the task that writes there

	Deleted []string    `json:"deleted,omitempty"` // oldest first; after a change of settings, a later run deletes them
	TakenAt []time.Time `json:"-"`                 // of each in Deleted
	Unknown bool        `json:"unknown,omitempty"` // the place could not be asked, and may delete more
	Room    Room        `json:"room,omitempty"`

	// If Unknown is set, these are the times of the oldest and the newest snapshot that the place last reported, or zero.
	OldestAt time.Time `json:"oldest_at,omitzero"`
	NewestAt time.Time `json:"newest_at,omitzero"`
}

// Room says whether thinning makes the waiting runs fit into a full place. It is empty unless that was measured.
type Room string

// The values of Room.
const (
	RoomMade    Room = "made"
	RoomNotMade Room = "not_made" // and nothing is deleted for it
)

// SettingsChange has the settings of a task before and after a command.
type SettingsChange struct {
	Task   string       `json:"task"`
	Before TaskSettings `json:"before"`
	After  TaskSettings `json:"after"`

	// How far back the retention of the copy reaches, once the task has run for long enough.
	BeforeSeconds float64 `json:"history_seconds_before"`
	AfterSeconds  float64 `json:"history_seconds_after"`

	ReducesRetention bool `json:"reduces_retention,omitempty"` // of the copy or of the snapshots beside the share

	Kept []string  `json:"kept,omitempty"` // the settings that do not follow the policy, because that would cost history
	Hint hint.Hint `json:"hint,omitzero"`  // the command that makes them follow it
}

// Exception has the settings of one copy that do not come from its policy. For those of a whole place, it has no Share, Pool or Task.
type Exception struct {
	Share    string          `json:"share"`
	Pool     string          `json:"pool"`
	Place    string          `json:"place"` // APPLIANCE:POOL
	Task     string          `json:"task"`
	Settings []SettingOrigin `json:"settings"`
}

// SettingOrigin is a setting with the reason for its value.
type SettingOrigin struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Origin string `json:"origin"` // OriginException, OriginHistory or OriginPlace
}

// The origins of a setting that does not come from a policy.
const (
	OriginException = "exception" // the owner chose it for this copy
	OriginPlace     = "place"     // the owner chose it for all copies there
	OriginHistory   = "history"   // the copy was found with a longer retention, and has kept it
)
