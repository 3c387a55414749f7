package control

import "time"

// GuestState summarises a guest.
type GuestState string

// The states of a guest.
const (
	GuestOK          GuestState = "ok"
	GuestFull        GuestState = "full"        // less than a twentieth of its quota is free
	GuestInvited     GuestState = "invited"     // it has not used its code
	GuestExpired     GuestState = "expired"     // it did not use its code in time
	GuestUnavailable GuestState = "unavailable" // its directory cannot be used
)

// Guest is someone outside the mesh who keeps an encrypted vault on this appliance.
type Guest struct {
	Name           string     `json:"name"`
	Directory      string     `json:"directory"`
	State          GuestState `json:"state"`
	Problem        string     `json:"problem,omitempty"`
	QuotaBytes     int64      `json:"quota_bytes"`
	UsedBytes      int64      `json:"used_bytes"` // including DeletedBytes
	DeletedBytes   int64      `json:"deleted_bytes"`
	MinKeepSeconds int64      `json:"min_keep_seconds"` // of deleted files
	InvitedAt      time.Time  `json:"invited_at"`
	ExpiresAt      time.Time  `json:"expires_at,omitzero"` // of an unused code
	SeenAt         time.Time  `json:"seen_at,omitzero"`    // its last request since the daemon started
	Address        string     `json:"address,omitempty"`   // of that request, or of the gateway that carried it
}

// HostVault offers a directory to a guest. Repeating it replaces a code that has not been used.
type HostVault struct {
	Directory      string `json:"directory"`
	Name           string `json:"name,omitempty"` // default: the last element of Directory
	QuotaBytes     *int64 `json:"quota_bytes,omitempty"`
	MinKeepSeconds *int64 `json:"min_keep_seconds,omitempty"` // default: 30 days
	TTLSeconds     int64  `json:"ttl_seconds,omitempty"`      // of the code
	Dry
}

// LimitGuest changes the terms of a guest. A nil field keeps its value.
type LimitGuest struct {
	Guest          string `json:"-" query:"guest"`
	QuotaBytes     *int64 `json:"quota_bytes,omitempty"`
	MinKeepSeconds *int64 `json:"min_keep_seconds,omitempty"`
	Dry
}

// EndGuest ends the access of a guest. Its files stay.
type EndGuest struct {
	Guest string `json:"-" query:"guest"`
	Dry
}

// GuestChange is the response to a change of a guest.
type GuestChange struct {
	Guest    Guest    `json:"guest"`
	Code     string   `json:"code,omitempty"`     // only in the answer to HostVault
	Address  string   `json:"address,omitempty"`  // for --at, as far as the host knows it
	Gateways []string `json:"gateways,omitempty"` // for --at, from another network
	Warnings []string `json:"warnings,omitempty"`
	Plan     *Plan    `json:"plan,omitempty"`
}
