package control

import "time"

// SetService turns replication on or off on this appliance. Active runs pause at a checkpoint.
type SetService struct {
	On  bool `json:"on"`
	Now bool `json:"now,omitempty"` // accepted, and has no effect
	Dry
}

// ServiceChange is the response to SetService.
type ServiceChange struct {
	On            bool  `json:"on"`
	Unchanged     bool  `json:"unchanged,omitempty"`
	CancelledRuns int64 `json:"cancelled_runs,omitempty"` // runs that were asked to stop
	Plan          *Plan `json:"plan,omitempty"`
}

// StateCheck reports how much of the database was checked. Damage is returned as an error.
type StateCheck struct {
	Entries int64 `json:"entries"`
	Bytes   int64 `json:"bytes"`
}

// BackUpState requests a backup. The private key allows impersonating the appliance, but a restore on a new disk
// needs it.
type BackUpState struct {
	WithKey *bool `json:"with_key,omitempty"` // nil means true
}

// StateBackup is the response to BackUpState.
type StateBackup struct {
	Content []byte `json:"content"` // the backup file
}

// WebLink is a single-use login link for the web UI.
type WebLink struct {
	URL         string    `json:"url"`
	ExpiresAt   time.Time `json:"expires_at"`
	IsLocal     bool      `json:"local,omitempty"`       // the web UI listens only on loopback
	Fingerprint string    `json:"fingerprint,omitempty"` // SHA-256 of the self-signed certificate, if it is in use
}

// SetWebPassword changes the password of the web UI and ends all sessions.
type SetWebPassword struct {
	Password string `json:"password"`
}

// SetWebListen sets the address of the web UI to HOST:PORT, or disables it with "off".
type SetWebListen struct {
	Listen string `json:"listen"`
	// OnlyNearby makes an address for all networks answer only clients on loopback, private, Tailscale and on-link addresses.
	OnlyNearby bool `json:"only_nearby,omitempty"`
}

// WebAccess describes how to reach the web UI.
type WebAccess struct {
	Listen      string `json:"listen"`                // or "off"
	URL         string `json:"url,omitempty"`         // empty if the web UI is off
	Fingerprint string `json:"fingerprint,omitempty"` // SHA-256 of the self-signed certificate, if it is in use
	OnlyNearby  bool   `json:"only_nearby,omitempty"` // see SetWebListen
}
