package model

import (
	"crypto/sha256"
	"encoding/hex"
	"time"
)

// Label holds the facts of a replica that outlive its task and the database of its holder. The zero value means unknown.
type Label struct {
	Name string `json:"name"` // the present name of the share
	Keep string `json:"keep"` // the retention rules

	Limits GrantLimits `json:"limits,omitzero"` // under which it was last written
}

// GrantLimits are the terms on which the holder of a replica lets its source write. The zero value sets none.
type GrantLimits struct {
	QuotaBytes   uint64        `json:"quota_bytes,omitempty"`
	MinKeep      time.Duration `json:"min_keep,omitempty"`
	GuardPercent int64         `json:"guard_percent,omitempty"`
	GuardOff     bool          `json:"guard_off,omitempty"`
	ListsShares  bool          `json:"lists_shares,omitempty"` // only some shares are allowed
}

// LabelRecord names the record in a pool that holds the Label of a replica. sender is the source of its newest snapshot,
// which stays the same when the replica passes to a successor.
func LabelRecord(sender, key string) string {
	sum := sha256.Sum256([]byte(sender + "/" + key))
	return "label-" + hex.EncodeToString(sum[:16])
}

// SetupFile names the file in a pool in which an appliance keeps its tasks and policies.
func SetupFile(appliance string) string { return "setup-" + appliance + ".json" }
