package control

import (
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

// Operation is the progress of a long-running job other than a run, such as a verification. In a stream, only
// the last item has EndedAt set.
type Operation struct {
	Kind           string         `json:"kind"`               // such as verify, repair, restore or rollback
	Subject        string         `json:"subject"`            // for example, the replica's name
	Snapshot       string         `json:"snapshot,omitempty"` // that a restore was asked for
	Warning        string         `json:"warning,omitempty"`  // how the result falls short
	Step           string         `json:"step,omitempty"`     // the part that is in progress
	StartedAt      time.Time      `json:"started_at"`
	EndedAt        time.Time      `json:"ended_at,omitzero"`
	DoneBytes      int64          `json:"done_bytes"`
	BytesPerSecond *float64       `json:"bytes_per_second,omitempty"` // over about 10 s
	Verified       *Verification  `json:"verified,omitempty"`
	Checked        *VaultCheck    `json:"checked,omitempty"`
	Pruned         *VaultPrune    `json:"pruned,omitempty"`
	Error          *problem.Error `json:"error,omitempty"` // why it failed, or what it found wrong

	Restore *RestorePlan `json:"restore_plan,omitempty"` // at the end of a restore of shares
	Path    string       `json:"path,omitempty"`         // of the share that RestoreShare creates
	// Attached means that the operation ends if its client disconnects. Others continue in the background.
	Attached bool `json:"attached,omitempty"`
	// WarningList has the warnings that Warning joins. Only restores, their tests and recoveries set it.
	WarningList hint.List `json:"warning_list,omitempty"`
	Next        hint.List `json:"next,omitempty"`
	// ReplicationWaits is set at the end of a recovery if a place of its shares cannot be written or is not trusted. A warning names it.
	ReplicationWaits bool `json:"replication_waits,omitempty"`
}
