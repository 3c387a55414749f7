package source

import (
	"slices"

	"btrmesh/mesh/core/runs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/state"
	"btrmesh/state/task"
	"btrmesh/stream/wire"
)

// usesDelta reports whether an incremental run may build rewritten files from the target's copy of the
// parent. Plain data replaces a damaged file, whereas a delta could carry the damage forward.
func (s *sending) usesDelta() bool {
	if s.task.Delta == task.DeltaOff || s.isRestore() { // the pool that needs a restore is suspect
		return false
	}
	damaged := s.isReplicaDamaged()
	if damaged || s.have.NoChecksums || s.task.DeltaFailed {
		s.svc.Log.Info("sending rewritten files whole", "task", s.task.Name, "replica_damaged", damaged,
			"no_checksums", s.have.NoChecksums, "delta_failed", s.task.DeltaFailed)
		return false
	}
	return true
}

// isReplicaDamaged reports whether the target has found damage. Its answer to the offer is current, but
// covers only the snapshots that it lists.
func (s *sending) isReplicaDamaged() bool {
	if slices.ContainsFunc(s.have.Snapshots, func(h wire.Held) bool { return h.Damaged }) {
		return true
	}
	replica, known := s.svc.Inventory.CopyAt(s.svc.Inventory.Task(s.task).Route())
	return known && replica.State == inventory.Damaged
}

// mayBeDeltaFailure reports whether the target might have accepted a failed run as plain data. Its copy
// of the parent may be unreadable or incomplete, and copied ranges can take more space than compressed
// extents.
func mayBeDeltaFailure(rec state.Run, err error) bool {
	badParent := runs.Refused(err, wire.IO) || runs.Refused(err, wire.BadStream)
	noRoom := runs.Refused(err, wire.NoSpace) || runs.Refused(err, wire.QuotaExceeded)
	// The target also reads the kernel's own clones, so it can fail although nothing was saved.
	return rec.Kind == state.Incremental && badParent || rec.SavedBytes > 0 && noRoom
}
