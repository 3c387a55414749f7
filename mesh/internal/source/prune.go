package source

import (
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/event"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/plan"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// prune releases the snapshots that the task no longer needs. It runs only when
// the target has said what it holds. The snapshots that d names are kept.
func (s *sending) prune(ctx context.Context, d plan.Decision) {
	mine := seq.Filter(s.here, func(snap btrfs.Snapshot) bool { return snap.HeldBy(s.task.Name) })
	mine = slices.DeleteFunc(mine, s.backsDamagedHistory)
	for _, snap := range expired(s.task, mine, held(s.have), d, time.Now().UTC()) {
		s.drop(ctx, snap)
	}
}

// backsDamagedHistory reports whether snap belongs to an earlier share whose
// snapshots on the target are damaged. It may be the last good copy of that share.
func (s *sending) backsDamagedHistory(snap btrfs.Snapshot) bool {
	if snap.ShareUUID == s.task.ShareUUID || snap.ShareUUID == s.task.Lineage {
		return false
	}
	replica, _ := s.svc.Inventory.Current().Copy(s.svc.Inventory.Task(s.task).Route())
	return slices.Contains(replica.DamagedShares, snap.ShareUUID)
}

// expired returns the snapshots of a task to release. It keeps the newest
// KeepSource of those that the target holds too, or may hold if its list is truncated.
func expired(t state.Task, local []btrfs.Snapshot, remote []plan.Snapshot, d plan.Decision, now time.Time) []btrfs.Snapshot {
	onTarget := map[btrfs.UUID]bool{}
	for _, snap := range remote {
		onTarget[snap.UUID] = true
	}
	var common []plan.Snapshot
	replicated := map[btrfs.UUID]bool{} // shares of which the target has a snapshot
	var newestListed uint64             // transaction that took it
	for _, snap := range local {
		if onTarget[snap.Origin] {
			replicated[snap.ShareUUID] = true
			newestListed = max(newestListed, snap.OTransID)
		}
	}
	truncated := len(remote) >= wire.MaxHeld
	for _, snap := range local {
		mayBeOmitted := truncated && (len(replicated) == 0 || snap.OTransID < newestListed)
		if onTarget[snap.Origin] || mayBeOmitted {
			common = append(common, planned(snap))
		}
	}
	retained := map[btrfs.UUID]bool{}
	for _, v := range plan.Retain(plan.Keep{Last: max(int(t.KeepSource), 1)}, common, nil, now) {
		retained[v.UUID] = retained[v.UUID] || v.Keep
	}

	facts := make([]health.Snapshot, len(local))
	for i, snap := range local {
		livesOn := snap.ShareUUID == t.ShareUUID || snap.ShareUUID == t.Lineage
		copyOfReceived := snap.Origin != snap.UUID
		facts[i] = health.Snapshot{
			Share:     snap.ShareUUID,
			Selected:  !retained[snap.Origin],
			Unusable:  !snap.ReadOnly,
			InUse:     snap.Origin == d.Snapshot || snap.Origin == d.Parent,
			Redundant: livesOn || copyOfReceived || replicated[snap.ShareUUID],
		}
	}
	var list []btrfs.Snapshot
	for i, ruling := range health.CheckDelete(health.Retention, facts) {
		if ruling.Delete {
			list = append(list, local[i])
		}
	}
	return list
}

// drop ends the hold of the task on a snapshot.
func (s *sending) drop(ctx context.Context, snap btrfs.Snapshot) {
	if err := s.pool.ReleaseSnapshot(context.WithoutCancel(ctx), snap, s.task.Name); err != nil {
		s.svc.Log.Warn("snapshot not released", "task", s.task.Name, "snapshot", snap.Name, "err", err)
		return
	}
	s.here = slices.DeleteFunc(s.here, func(other btrfs.Snapshot) bool { return other.UUID == snap.UUID })
	event.SnapshotReleased(s.task.Name, snap.Name).Publish(s.svc.Log)
}
