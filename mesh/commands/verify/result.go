package verify

import (
	"slices"

	"btrmesh/mesh/commands/restore"
)

// Result is the outcome of a verification. Its counts include the nested replicas.
type Result struct {
	Unmodified int64              // snapshots that are as they were received
	Modified   []ModifiedSnapshot // older snapshots that are not
	Compared   string             // the snapshot whose contents match the source, if any
	Tested     string             // the older snapshot that was restored and read instead, if any
	ReadBytes  int64              // from all snapshots
	Damaged    []string           // older snapshots whose damage a repair has accepted
	Repair     Repair
	Nested     []NestedResult
	Restore    restore.Outcome // of a test restore
}

// NestedResult is the outcome for the replica of a nested subvolume.
type NestedResult struct {
	Replica  string
	Compared string
	Repair   Repair
}

// add includes the result of a nested replica.
func (r *Result) add(address string, inner Result) {
	r.Unmodified += inner.Unmodified
	r.Modified = slices.Concat(r.Modified, inner.Modified)
	r.Damaged = slices.Concat(r.Damaged, inner.Damaged)
	r.ReadBytes += inner.ReadBytes
	r.Repair.Files += inner.Repair.Files
	r.Repair.FetchedBytes += inner.Repair.FetchedBytes
	r.Nested = append(r.Nested, NestedResult{Replica: address, Compared: inner.Compared, Repair: inner.Repair})
}

// ModifiedSnapshot is a snapshot that changed after it was received.
type ModifiedSnapshot struct{ Name, Path, Problem string }

// Repair counts the data that was replaced with the source's.
type Repair struct {
	Files        int64
	FetchedBytes int64
}
