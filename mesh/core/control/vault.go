package control

import (
	"time"

	"btrmesh/internal/bandwidth"
	"btrmesh/internal/phrase"
)

// VaultState summarises a vault.
type VaultState string

// The states of a vault. Its copies count only in VaultOK and VaultFull.
const (
	VaultOK          VaultState = "ok"
	VaultFull        VaultState = "full"        // the last run found no room
	VaultUnavailable VaultState = "unavailable" // not mounted, not reachable, or access is denied
	VaultTakenOver   VaultState = "taken_over"  // another appliance writes it
	VaultUnconfirmed VaultState = "unconfirmed" // the owner has not entered its key
	VaultInMemory    VaultState = "in_memory"   // it is on a tmpfs, so it does not count as a copy
	VaultUnchecked   VaultState = "unchecked"   // its files have not been checked in the last two days, or since a move or a sign of damage
)

// VaultKind is a kind of storage for a vault.
type VaultKind string

// The kinds of storage.
const (
	VaultInDirectory  VaultKind = "directory"
	VaultInBucket     VaultKind = "bucket"
	VaultOnRESTServer VaultKind = "rest"
	VaultAtFriend     VaultKind = "friend"
	VaultOnSSHServer  VaultKind = "sftp"
)

// Vault is an encrypted repository in restic's format.
type Vault struct {
	Name      string     `json:"name"`
	Pool      string     `json:"pool"` // stands for the vault wherever a task, a copy or a run names a pool
	Location  string     `json:"location"`
	Kind      VaultKind  `json:"kind,omitempty"`
	IsBucket  bool       `json:"is_bucket"`
	State     VaultState `json:"state"`
	Health    CopyHealth `json:"health,omitzero"` // the worst of the copies that tasks send to it
	Confirmed bool       `json:"confirmed"`
	ReadData  bool       `json:"read_data"` // scheduled checks read all of its data

	LimitBytesPerSecond *int64          `json:"limit_bytes_per_second,omitempty"` // for all tasks together; nil: off
	LimitHours          bandwidth.Hours `json:"limit_hours,omitzero"`             // when the limit applies

	Shares           []string `json:"shares"`
	Snapshots        int64    `json:"snapshots"`
	DamagedSnapshots int64    `json:"damaged_snapshots"`
	StoredBytes      int64    `json:"stored_bytes"`
	SizeBytes        *int64   `json:"size_bytes,omitempty"` // of its disk, or its quota at a friend's
	FreeBytes        *int64   `json:"free_bytes,omitempty"`

	AnsweredAt time.Time `json:"answered_at,omitzero"` // when its storage last answered a request

	CreatedAt time.Time `json:"created_at"`
	CheckedAt time.Time `json:"checked_at,omitzero"`
	ReadAt    time.Time `json:"read_at,omitzero"` // when a check last read all of its data
	PrunedAt  time.Time `json:"pruned_at,omitzero"`

	Warnings []Condition `json:"warnings,omitempty"`

	Parts []string `json:"parts,omitempty"` // those of Shares that are nested in another
}

// AddVault creates a vault or opens an existing one. With the name of a known vault, it changes that one's location,
// credentials or ReadData.
type AddVault struct {
	Name        string `json:"name,omitempty"`        // with MustExist, the default is its name on its last appliance
	Location    string `json:"location"`              // or the code from a friend
	At          string `json:"at,omitempty"`          // with a code: the address of the friend's appliance or of its gateway
	Credentials string `json:"credentials,omitempty"` // the content of the file; for an SSH server, it may be a private key
	CACert      string `json:"cacert,omitempty"`      // PEM certificates to trust for its server, besides those of the system
	Key         string `json:"key,omitempty"`         // confirms a new vault; empty: one is generated
	ReadData    *bool  `json:"read_data,omitempty"`
	MustExist   bool   `json:"must_exist,omitempty"`
	TakeOver    bool   `json:"take_over,omitempty"`    // from the appliance that writes it
	AsOf        string `json:"as_of,omitempty"`        // first return a versioned bucket or a friend's vault to its state at this time
	SkipDamaged bool   `json:"skip_damaged,omitempty"` // with AsOf: even if that state is incomplete
	HostKey     string `json:"host_key,omitempty"`     // the fingerprint of an SSH server
	Dry
}

// VaultChange is the response to a change of a vault.
type VaultChange struct {
	Vault     Vault       `json:"vault"` // in the dry run of an addition, only the name, the location and the shares are set
	Created   bool        `json:"created,omitempty"`
	Known     bool        `json:"known,omitempty"` // this appliance had it already
	Unchanged bool        `json:"unchanged,omitempty"`
	Sheet     *VaultSheet `json:"sheet,omitempty"` // of a new vault, or of one that is not confirmed yet

	PreviousOwner string    `json:"previous_owner,omitempty"` // from which it is taken over
	LastWrittenAt time.Time `json:"last_written_at,omitzero"` // the time of its newest snapshot
	// TakeoverPending means that the vault cannot be written. It names PreviousOwner as its writer until it can.
	TakeoverPending bool `json:"takeover_pending,omitempty"`

	GivenUp *GivenUp `json:"given_up,omitempty"` // of a removal

	Warnings []phrase.Text `json:"warnings,omitempty"`
	Plan     *Plan         `json:"plan,omitempty"`

	History *HistoryChange `json:"history,omitempty"` // of a removal: the snapshots that only the recovery sheet opens afterwards
}

// VaultSheet has all that a recovery needs, apart from the credentials of a bucket or a server.
type VaultSheet struct {
	Vault     string    `json:"vault"`
	Appliance string    `json:"appliance"`
	Location  string    `json:"location"`
	Kind      VaultKind `json:"kind"`
	IsBucket  bool      `json:"is_bucket"`
	Key       string    `json:"key,omitempty"`    // omitted if the request gave it
	CACert    string    `json:"cacert,omitempty"` // as in AddVault
	HostKey   string    `json:"host_key,omitempty"`
}

// VaultRequest selects a vault.
type VaultRequest struct {
	Vault string `json:"-" query:"vault"`
}

// ConfirmVault shows that the owner has the key of a vault.
type ConfirmVault struct {
	Vault string `json:"-" query:"vault"`
	Key   string `json:"key"`
	Dry
}

// RekeyVault replaces the recovery key of a vault.
type RekeyVault struct {
	Vault string `json:"-" query:"vault"`
	Key   string `json:"key,omitempty"` // the new one; empty: one is generated, and the old one works until ConfirmVault
	Dry
}

// LimitVault limits the total traffic to a vault, in bytes per second. 0 removes the limit.
type LimitVault struct {
	Vault               string          `json:"-" query:"vault"`
	LimitBytesPerSecond int64           `json:"limit_bytes_per_second"`
	LimitHours          bandwidth.Hours `json:"limit_hours,omitzero"` // when the limit applies
	Dry
}

// UnlockVault removes the locks that other appliances have left in a vault. One that is still at work stops.
type UnlockVault struct {
	Vault string `json:"-" query:"vault"`
	Dry
}

// RemoveVault makes the appliance forget a vault and its key, and ends its tasks and its part in policies. The repository stays.
type RemoveVault struct {
	Vault string `json:"-" query:"vault"`
	Lost  bool   `json:"lost,omitempty"` // has no effect
	Dry
}

// CheckVault checks the files of a vault and repairs what it can.
type CheckVault struct {
	Vault    string `json:"-" query:"vault"`
	ReadData bool   `json:"read_data,omitempty"` // read everything instead of a sample
	Cancel   bool   `json:"cancel,omitempty"`
}

// PruneVault reclaims the space of deleted snapshots.
type PruneVault struct {
	Vault  string `json:"-" query:"vault"`
	Cancel bool   `json:"cancel,omitempty"`
	Dry
}

// VaultCheck is the result of a check.
type VaultCheck struct {
	ReadAll          bool  `json:"read_all"`
	ReadBytes        int64 `json:"read_bytes"`
	HarmedFiles      int64 `json:"harmed_files"`      // missing or altered
	PutBackSnapshots int64 `json:"put_back"`          // whose files had disappeared
	LostSnapshots    int64 `json:"lost_snapshots"`    // that disappeared with their data
	DamagedSnapshots int64 `json:"damaged_snapshots"` // that lack data now
}

// VaultPrune is the result of a prune, or what it would be.
type VaultPrune struct {
	FreedBytes    int64 `json:"freed_bytes"`
	RepackedBytes int64 `json:"repacked_bytes"` // downloaded and uploaded again
	StoredBytes   int64 `json:"stored_bytes"`
	FreedLater    bool  `json:"freed_later,omitempty"` // the host keeps deleted files for a time, within the quota
}
