package model

import (
	"slices"

	"btrmesh/btrfs"
)

// Rejected returns the origins of the snapshots whose work a rollback gave up. history is oldest first. A rollback
// rejects nothing once it has itself been reversed.
func Rejected(history []Snapshot) map[btrfs.UUID]bool {
	rejected := map[btrfs.UUID]bool{}
	var inForce []rollbackOf
	var forks Forks
	declines := func(s Snapshot) bool {
		return slices.ContainsFunc(inForce, func(r rollbackOf) bool { return r.declines(s) })
	}
	for i, s := range slices.Backward(history) {
		isRegained := slices.ContainsFunc(inForce, func(r rollbackOf) bool { return r.regains(s) })
		if declines(s) || (forks.Declines(s) && !isRegained) {
			rejected[s.Origin] = true
		}
		isAncestor := !rejected[s.Origin] && !s.Provenance.Unfinished
		if isAncestor && len(forks) == 0 { // the newest include the earlier ones
			forks = s.Provenance.Forks
		}
		// Retention may have left only a rejected snapshot to tell of a rollback that still holds.
		last := rollbackOf{s.Provenance.Rollback, s.Share}
		isNew := !last.To.IsZero() && !slices.Contains(inForce, last)
		if isNew && (isAncestor || !declines(last.result())) {
			inForce = append(inForce, last)
			for _, between := range last.skipped(history[:i]) {
				rejected[between.Origin] = true
			}
		}
	}
	return rejected
}

// rollbackOf is a rollback with the subvolume that it changed.
type rollbackOf struct {
	Rollback
	subvolume btrfs.UUID
}

func (r rollbackOf) declines(s Snapshot) bool {
	return s.Provenance.Rollback != r.Rollback && r.Declines(r.subvolume, s)
}

// regains reports whether r returned to an earlier subvolume, and to a state that has the work in s.
func (r rollbackOf) regains(s Snapshot) bool {
	return r.Share != r.subvolume && s.Share == r.Share && s.Provenance.Sequence <= r.Sequence
}

// result stands for the state right after r.
func (r rollbackOf) result() Snapshot {
	return Snapshot{Share: r.subvolume, Provenance: Provenance{Sequence: r.Left + 1}}
}

// skipped returns the snapshots between the target of r and the last one that it declines. They include those that no
// sequence places: those without provenance, or of another appliance during a failover.
func (r rollbackOf) skipped(history []Snapshot) []Snapshot {
	target := slices.IndexFunc(history, func(s Snapshot) bool { return s.Origin == r.To })
	if target < 0 {
		return nil
	}
	later := history[target+1:]
	for i, s := range slices.Backward(later) {
		if r.declines(s) {
			return later[:i]
		}
	}
	return nil
}
