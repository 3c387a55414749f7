package control

import (
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

// SpaceRequest asks what uses the space.
type SpaceRequest struct {
	Share string `json:"-" query:"share"` // empty: all shares and replicas
}

// PoolSpace is the use of one pool. For a pool of another appliance, it lists only the replicas of this one.
// All sizes but SizeBytes and FreeBytes are estimates, which may be wrong by MarginBytes.
type PoolSpace struct {
	Appliance   string `json:"appliance"`
	Self        bool   `json:"self"`
	Pool        string `json:"pool"`
	SizeBytes   int64  `json:"size_bytes"`
	FreeBytes   int64  `json:"free_bytes"`
	MarginBytes int64  `json:"margin_bytes"`
	OtherBytes  int64  `json:"other_bytes"` // metadata, and data that belongs to no share or replica

	StoredBytes *int64 `json:"stored_bytes,omitempty"` // only for a vault; a bucket has no size

	Trend             string    `json:"trend"` // unknown, steady, growing or full
	GrowthBytesPerDay int64     `json:"growth_bytes_per_day"`
	FullAt            time.Time `json:"full_at,omitzero"` // only if it is growing

	MissingBytes int64         `json:"missing_bytes,omitempty"` // that runs need; only for a local pool
	Relief       []SpaceOption `json:"relief,omitempty"`        // deletions towards MissingBytes
	Uses         []SpaceUse    `json:"uses"`                    // largest first
}

// MeasureVault asks how much of a vault the newest files and the history use. Closing the connection cancels the measurement.
type MeasureVault struct {
	Vault string `json:"-" query:"vault"`
	Share string `json:"-" query:"share"` // empty: all
}

// VaultSpace is the use of a vault. Until it is measured, the sizes of its uses are rough and lack HeldBy.
// Afterwards, OtherBytes is its index and the deleted data that awaits a prune.
type VaultSpace struct {
	PoolSpace
	Measured      bool  `json:"measured"`
	MeasuredBytes int64 `json:"measured_bytes,omitempty"` // the progress until then
}

// SpaceUse is a share with its local snapshots, or a replica.
type SpaceUse struct {
	Name        string        `json:"name"`
	Kind        string        `json:"kind"` // share, read_only_share, deleted_share, replica or relay
	Snapshots   int64         `json:"snapshots"`
	UsedBytes   int64         `json:"used_bytes"`   // the sum of HeldBy
	SharedBytes int64         `json:"shared_bytes"` // data that it refers to, but that counts for another use
	HeldBy      []SpaceHold   `json:"held_by"`
	Options     []SpaceOption `json:"options"` // least destructive first

	PartOf string `json:"-"` // see Protection

	ExpiresAt time.Time `json:"expires_at,omitzero"` // of an unfinished copy, unless a run resumes it
}

// NewestBytes returns the part of UsedBytes that the newest snapshot holds.
func (u SpaceUse) NewestBytes() int64 {
	for _, hold := range u.HeldBy {
		if hold.Reason == "newest" {
			return hold.Bytes
		}
	}
	return 0
}

// Some of the kinds of a SpaceUse.
const (
	UseShare      = "share"
	UseReplica    = "replica"
	UseUnfinished = "unfinished_copy"
)

// Some of the actions of a SpaceOption.
const (
	DeleteOld          = "delete_old"
	DeletePinned       = "delete_pinned"
	DeleteWholeReplica = "delete_replica"
)

// SpaceHold is the data that one reason keeps.
type SpaceHold struct {
	// Reason is live, other_subvolume, newest, pinned, before_rollback, guard, protected, unsent or retention.
	Reason string `json:"reason"`
	Bytes  int64  `json:"bytes"`
}

// SpaceOption is a deletion that frees space.
type SpaceOption struct {
	Action     string    `json:"action"`             // delete_old, delete_pinned, delete_replica or delete_share
	Snapshot   string    `json:"snapshot,omitempty"` // the oldest one that stays, or the pinned one
	Snapshots  int64     `json:"snapshots"`          // that it deletes
	FreesBytes int64     `json:"frees_bytes"`
	Text       string    `json:"text"`
	Command    hint.Hint `json:"command"` // to run on the appliance of the pool

	// The web UI words the option from these.
	Subject string    `json:"-"` // the Name of its SpaceUse
	TakenAt time.Time `json:"-"` // of Snapshot
	Unsent  int64     `json:"-"` // of the Snapshots
}

// Purge asks to remove all of btrmesh's data from the appliance.
type Purge struct{ Dry }

// Purged describes a purge.
type Purged struct {
	Appliance      string          `json:"appliance"`
	Policies       []string        `json:"policies"` // removed
	Tasks          []string        `json:"tasks"`    // archived
	Grants         []string        `json:"grants"`   // withdrawn, each as "APPLIANCE in POOL"
	Pools          []PurgedPool    `json:"pools"`
	Losses         []PurgeLoss     `json:"losses"`
	ReadOnlyShares []ReadOnlyShare `json:"read_only_shares"`
	// Error is set if the purge cannot start, which only a dry run reports here, or if it leaves out a pool.
	Error *problem.Error `json:"error,omitempty"`
	// Blocked means that Error keeps the purge from starting.
	Blocked bool `json:"blocked,omitempty"`
}

// PurgedPool is the data that a purge removes from one pool.
type PurgedPool struct {
	Pool      string   `json:"pool"`
	Path      string   `json:"path"`
	Snapshots int64    `json:"snapshots"` // including those of the replicas
	Replicas  []string `json:"replicas"`
}

// PurgeLoss is data that a purge deletes although it may exist nowhere else.
type PurgeLoss struct {
	Kind     string `json:"kind"` // last_copy, pinned, unsent, unique_work or unidentified
	Pool     string `json:"pool"`
	Subject  string `json:"subject"` // a share, a replica or a path
	Snapshot string `json:"snapshot,omitempty"`
	Note     string `json:"note,omitempty"` // of the pin
}

// ReadOnlyShare is a share that was handed over, and that a purge leaves read-only.
type ReadOnlyShare struct {
	Share   string    `json:"share"`
	Command hint.Hint `json:"command,omitzero"` // makes it writable; empty if it is not mounted
}
