package retention

import (
	"context"
	"slices"
	"strconv"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/internal/catalog"
	"btrmesh/mesh/internal/health"
	"btrmesh/mesh/internal/seq"
	"btrmesh/mesh/plan"
	"btrmesh/mesh/pools"
	"btrmesh/state"
	"btrmesh/stream/wire"
)

// Source is the input to OnSource.
type Source struct {
	Task     state.Task
	Local    []btrfs.Snapshot // that the task holds, oldest first
	Remote   []plan.Snapshot  // that the target lists, which may be truncated to wire.MaxHeld
	Decision plan.Decision    // of the current run, if any
	Protections
}

// Assumed returns the Source for a task whose target is not asked. It assumes that the target has every
// snapshot that is not in the backlog. all are the source snapshots of the pool.
func Assumed(t state.Task, all []btrfs.Snapshot, protections Protections) Source {
	s := Source{Task: t, Local: HeldBy(all, t.Name), Protections: protections}
	if t.LocalOnly {
		return s
	}
	s.Decision.Parent = t.Base
	for _, snap := range s.Local {
		if !InBacklog(snap, t.Name) {
			s.Remote = append(s.Remote, Planned(snap))
		}
	}
	return s
}

// HeldBy returns the snapshots that a task holds.
func HeldBy(all []btrfs.Snapshot, task string) []btrfs.Snapshot {
	return seq.Filter(all, func(s btrfs.Snapshot) bool { return s.HeldBy(task) || InBacklog(s, task) })
}

// Planned converts a source snapshot for package plan.
func Planned(snap btrfs.Snapshot) plan.Snapshot {
	return plan.Snapshot{
		UUID: snap.Origin, CTransID: snap.CTransID, OTransID: snap.OTransID, Taken: snap.Time, Name: snap.Name, ReadOnly: snap.ReadOnly,
	}
}

// OnSource returns the reasons to keep each of s.Local. The task releases those without one.
func OnSource(s Source, now time.Time) [][]string {
	t := s.Task
	onTarget := map[btrfs.UUID]bool{}
	for _, snap := range s.Remote {
		onTarget[snap.UUID] = true
	}
	replicated := map[btrfs.UUID]bool{} // shares of which the target has a snapshot
	var history []plan.Snapshot
	for _, snap := range s.Local {
		replicated[snap.ShareUUID] = replicated[snap.ShareUUID] || onTarget[snap.Origin]
		sent := onTarget[snap.Origin] || (t.LastCommitted != "" && snap.Name <= t.LastCommitted)
		if sent || InBacklog(snap, t.Name) || t.LocalOnly { // otherwise a failed run left it
			history = append(history, Planned(snap))
		}
	}
	byPolicy := retained(t.SourceRetention(), history, now)
	parents := retained(strconv.FormatInt(max(t.KeepSource, 1), 10), s.common(onTarget), now)
	wanted := s.wantedByTarget(onTarget, now)

	reasons := make([][]string, len(s.Local))
	facts := make([]health.Snapshot, len(s.Local))
	for i, snap := range s.Local {
		reasons[i] = slices.Clone(byPolicy[snap.Origin])
		if len(reasons[i]) == 0 && len(parents[snap.Origin]) > 0 {
			reasons[i] = []string{string(health.InUse)}
		}
		if !onTarget[snap.Origin] && len(wanted[snap.Origin]) > 0 {
			reasons[i] = append(reasons[i], "not sent")
		}
		livesOn := snap.ShareUUID == t.ShareUUID || snap.ShareUUID == t.Lineage
		copyOfReceived := snap.Origin != snap.UUID
		facts[i] = health.Snapshot{
			Share:     snap.ShareUUID,
			Unusable:  !snap.ReadOnly,
			InUse:     snap.Origin == s.Decision.Snapshot || snap.Origin == s.Decision.Parent,
			Archived:  !livesOn && (t.LocalOnly || InBacklog(snap, t.Name)),
			Redundant: livesOn || copyOfReceived || replicated[snap.ShareUUID],
			Protected: s.Of(snap.UUID, snap.ID),
		}
	}
	addObjections(reasons, facts)
	return reasons
}

// common returns the local snapshots that the target holds too, or may hold if its list is truncated.
func (s Source) common(onTarget map[btrfs.UUID]bool) (common []plan.Snapshot) {
	var newestListed uint64 // transaction that took it
	for _, snap := range s.Local {
		if onTarget[snap.Origin] {
			newestListed = max(newestListed, snap.OTransID)
		}
	}
	truncated := len(s.Remote) >= wire.MaxHeld
	for _, snap := range s.Local {
		mayBeOmitted := truncated && (newestListed == 0 || snap.OTransID < newestListed)
		if onTarget[snap.Origin] || mayBeOmitted {
			common = append(common, Planned(snap))
		}
	}
	return common
}

// wantedByTarget returns the reasons that the target would have to keep the snapshots of the backlog.
func (s Source) wantedByTarget(onTarget map[btrfs.UUID]bool, now time.Time) map[btrfs.UUID][]string {
	var all []plan.Snapshot
	for _, snap := range s.Local {
		if InBacklog(snap, s.Task.Name) && !onTarget[snap.Origin] {
			all = append(all, Planned(snap))
		}
	}
	if len(all) == 0 {
		return nil
	}
	all = append(all, s.Remote...)
	for i := range all {
		all[i].CTransID = 0 // order by time, since the target's snapshots may come from another disk
	}
	return retained(s.Task.KeepTarget, all, now)
}

// retained applies a policy. One that cannot be read keeps everything.
func retained(policy string, snapshots []plan.Snapshot, now time.Time) map[btrfs.UUID][]string {
	keep, err := plan.ParseKeep(policy)
	if err != nil {
		keep.Last = len(snapshots)
	}
	reasons := map[btrfs.UUID][]string{}
	for _, v := range plan.Retain(keep, snapshots, nil, now) {
		if v.Keep {
			reasons[v.UUID] = v.Reasons
		}
	}
	return reasons
}

// Release ends the holds of a task on a source snapshot, unless it is protected. The snapshot is
// deleted with its last hold.
func Release(ctx context.Context, e *catalog.Catalog, pool *pools.Pool, cause health.Cause, snap btrfs.Snapshot, task string) error {
	return unlessProtected(ctx, e, pool, cause, snap.UUID, snap.ID, func() error { return EndHolds(ctx, pool, snap, task) })
}

// EndHolds is like Release, for a snapshot that has another holder.
func EndHolds(ctx context.Context, pool *pools.Pool, snap btrfs.Snapshot, task string) error {
	if InBacklog(snap, task) {
		if err := pool.ReleaseSnapshot(ctx, snap, BacklogHolder(task)); err != nil {
			return err
		}
	}
	return pool.ReleaseSnapshot(ctx, snap, task)
}
