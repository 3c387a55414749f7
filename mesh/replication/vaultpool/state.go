package vaultpool

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/bandwidth"
	"btrmesh/internal/throttle"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/s3"
	"btrmesh/vault/sftp"
)

// The format versions of vault.json, which also cover the credentials. Fields may be added without raising them.
const (
	stateVersion    = 1
	sshStateVersion = 2 // only for a vault on an SSH server
)

// State is what an appliance stores about a vault, apart from its secrets and snapshots.
type State struct {
	Version  int       `json:"version"`
	ID       format.ID `json:"id"` // of the repository
	Location Location  `json:"location"`
	ReadData bool      `json:"read_data,omitempty"` // scheduled checks may download everything from a bucket

	SkipsData bool `json:"skips_data,omitempty"` // the owner wants scheduled checks to read only a sample
	ReadUntil int  `json:"read_until,omitempty"` // the end of the last repo.Part that checks have read since ReadAt

	LimitBytesPerSecond int64           `json:"limit_bytes_per_second,omitempty"` // for all tasks together; 0: none
	LimitHours          bandwidth.Hours `json:"limit_hours,omitzero"`

	CACert   string     `json:"cacert,omitempty"`   // PEM certificates to trust for its server
	StoredOn btrfs.UUID `json:"stored_on,omitzero"` // see pools.View

	HostKey sftp.HostKey `json:"host_key,omitzero"` // of its SSH server

	Stamp backend.DirStamp `json:"stamp,omitempty"` // of its directory; zero until a probe has read it

	AnsweredAt time.Time `json:"answered_at,omitzero"` // Status.AnsweredAt as of the last Update
	Outage     string    `json:"outage,omitempty"`     // see storeOutage

	Protection s3.Protection `json:"protection,omitzero"`  // of a bucket
	ExaminedAt time.Time     `json:"examined_at,omitzero"` // when that was read

	CreatedAt   time.Time `json:"created_at"`
	ConfirmedAt time.Time `json:"confirmed_at,omitzero"` // when the owner entered the key
	CheckedAt   time.Time `json:"checked_at,omitzero"`   // zero until this location has been checked
	ReadAt      time.Time `json:"read_at,omitzero"`      // when checks had last read everything
	PrunedAt    time.Time `json:"pruned_at,omitzero"`

	ReadBegunAt    time.Time `json:"read_begun_at,omitzero"`    // zero unless a read of its data has not finished
	PruneRefusedAt time.Time `json:"prune_refused_at,omitzero"` // because of damage; zero once a snapshot has been deleted since

	ThinnedInVainAt time.Time `json:"thinned_in_vain_at,omitzero"` // when it was last still full after thinning

	NeedsCheck bool `json:"needs_check,omitempty"` // before its usual time
	IsSuspect  bool `json:"is_suspect,omitempty"`  // there is a sign of damage
	NeedsPrune bool `json:"needs_prune,omitempty"` // it has been written since the last prune
	HasDeleted bool `json:"has_deleted,omitempty"` // snapshots have been deleted since the last prune
	Harm       Harm `json:"harm,omitzero"`

	RevivedTo       time.Time     `json:"revived_to,omitzero"` // the state to which a bucket was last returned
	LocksRenewedAt  time.Time     `json:"locks_renewed_at,omitzero"`
	LocksRenewEvery time.Duration `json:"locks_renew_every,omitempty"`
	LocksProblem    string        `json:"locks_problem,omitempty"` // why the bucket's Object Lock could not be renewed

	KeyRevoked bool `json:"key_revoked,omitempty"` // another program has removed our key file
	// ChangingKeys are the key files of an unfinished change of the key. The confirmation removes all but the current one.
	ChangingKeys []format.ID `json:"changing_keys,omitempty"`

	// Epoch counts the takeovers. The appliance with the highest is the only one that writes.
	Epoch       uint64 `json:"epoch"`
	TakenOverBy string `json:"taken_over_by,omitempty"` // the name of an appliance with a higher epoch

	Manifest  storedManifest `json:"manifest,omitzero"`
	Inherited Inheritance    `json:"inherited,omitzero"`
}

// Inheritance is what came with a vault from the appliance that wrote it before.
type Inheritance struct {
	Setup
	From      Origin    `json:"from,omitzero"`
	Differing differing `json:"differing,omitempty"`
	IsUnread  bool      `json:"is_unread,omitempty"` // its snapshots have not all been adopted yet
	// Unreadable counts the snapshot files that could not be read at the takeover. A recovery reports them once.
	Unreadable  int      `json:"unreadable,omitempty"`
	Unsupported int      `json:"unsupported,omitempty"` // likewise, those with a record that this release does not understand
	Foreign     int      `json:"foreign,omitempty"`     // likewise, those of no share, as from restic's backup
	Absent      []string `json:"absent,omitempty"`      // the shares that had a task, but no snapshot
}

// Harm sums up the damage that checks have found in a vault. The zero value means none.
type Harm struct {
	At            time.Time `json:"at"`                       // of the last finding
	Files         int       `json:"files,omitempty"`          // missing or altered
	LostSnapshots int       `json:"lost_snapshots,omitempty"` // they disappeared, and could not be put back

	Deleted []LostFiles `json:"deleted,omitempty"`
}

// ReadsData reports whether scheduled checks read all data, in parts. Only a bucket's provider bills that.
func (s *State) ReadsData() bool {
	return s.ReadData || (s.Location.Kind() != InBucket && !s.SkipsData)
}

// chooseReadData stores the owner's choice, unless it is nil.
func (s *State) chooseReadData(choice *bool) {
	if choice != nil {
		s.ReadData = *choice
		s.SkipsData = !*choice
	}
}

// locate takes the location and the identity of its server from a request.
func (s *State) locate(req Request) {
	s.Location = req.Location
	s.CACert = req.CACert
	s.HostKey = req.HostKey
	s.Version = stateVersion
	if req.Location.Kind() == OnSSHServer {
		s.Version = sshStateVersion
	}
}

// poolUUID returns the identity that the vault has as a pool.
func (s State) poolUUID() btrfs.UUID { return btrfs.UUID(s.ID[:]) }

func readState(dir string) (State, error) {
	path := filepath.Join(dir, stateFile)
	content, err := os.ReadFile(path)
	if err != nil {
		return State{}, err
	}
	var s State
	if err := json.Unmarshal(content, &s); err != nil {
		return State{}, fmt.Errorf("read %s: %w", path, err)
	}
	if s.Version != stateVersion && s.Version != sshStateVersion {
		return State{}, fmt.Errorf("read %s: its version is %d, want %d or %d", path, s.Version, stateVersion, sshStateVersion)
	}
	return s, nil
}

// State returns the stored state.
func (v *Vault) State() State {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.state
}

// Update changes the state durably.
func (v *Vault) Update(change func(*State)) error {
	defer v.takeTurn()()
	changed := v.State()
	changed.AnsweredAt = v.Status().AnsweredAt
	change(&changed)
	if err := v.whileOpen(func() error { return writeJSON(filepath.Join(v.dir, stateFile), changed) }); err != nil {
		return fmt.Errorf("store the state of vault %s: %w", v.name, err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.state = changed
	throttle.Set(v.limit, changed.Limit().At(v.set.localNow()))
	return nil
}

// noteWritten records that a prune will have something to do.
func (v *Vault) noteWritten() error {
	if v.State().NeedsPrune {
		return nil
	}
	return v.Update(func(s *State) { s.NeedsPrune = true })
}

// noteDeleted records that a prune will free space.
func (v *Vault) noteDeleted() error {
	if s := v.State(); s.HasDeleted && s.PruneRefusedAt.IsZero() {
		return nil
	}
	return v.Update(func(s *State) {
		s.PruneRefusedAt = time.Time{}
		s.NeedsPrune = true
		s.HasDeleted = true
	})
}
