package inventory

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// maxOmits limits the nested subvolumes that a report names for one share.
const maxOmits = 100

// inspectShares adds to a report the state of the shares in one pool. The
// entries of report.Tasks correspond to table.Tasks.
func (svc *Service) inspectShares(ctx context.Context, pool *pools.Pool, table shares.Table, report *Report) {
	tasks := table.Tasks
	list := sync.OnceValue(func() map[string]btrfs.Share {
		all, err := pool.Shares.Shares(ctx)
		if err != nil { // the shares of tasks are then resolved one by one
			svc.Log.Debug("shares not listed", "pool", pool.Name, "err", err)
		}
		byName := make(map[string]btrfs.Share, len(all))
		for _, share := range all {
			byName[share.Name] = share
		}
		return byName
	})

	svc.addRestored(pool, list, report)
	reversions, reversionsErr := svc.Catalog.In(pool).Reversions()
	resolved := map[int]btrfs.Share{}
	hasTask := map[btrfs.UUID]bool{}   // or needs none
	isCopied := map[btrfs.UUID]bool{}  // by share with a task, whether one of them is not disabled
	isUnbound := map[btrfs.UUID]bool{} // it has taken the name of a share with a task, and has none of its own
	for _, skipped := range svc.currentIntent().Skipped {
		hasTask[skipped] = true
	}
	for i, t := range tasks {
		entry := &report.Tasks[i]
		if t.Pool != pool.UUID || entry.Kind != lifecycle.Replicate {
			continue
		}
		share, ok := list()[t.Share]
		if entry.Phase == task.Archived {
			_, isReverting := reversions.Pending(t.ShareUUID)
			entry.ShareExists = ok && share.UUID == t.ShareUUID && !isReverting && reversionsErr == nil
			if entry.ShareExists {
				entry.Keys = svc.Keys.PresenceIn(pool, share)
			}
			continue
		}
		if !ok || share.UUID != t.ShareUUID || table.Of(t).Renamed.From != "" {
			found, err := svc.Catalog.In(pool).Find(ctx, t)
			share = found.Subvolume
			entry.Drift = driftOf(t, found, err)
			entry.AbsorbedBy = shares.AbsorbedBy(err)
		}
		if isBack := entry.Drift == "" || entry.Drift == RolledBack; isBack && entry.Role == shares.Deleted {
			entry.Role = shares.Live
		}
		if entry.Phase.Runs() && entry.IsGone() {
			entry.Remnant = svc.remnant(ctx, pool, t)
			var err error
			if entry.Absence, err = svc.absenceOf(ctx, pool, table, t, share, list()); err != nil { // a restore will report the error
				svc.Log.Debug("missing share not inspected", "task", t.Name, "err", err)
			}
		}
		if entry.Phase.Runs() {
			isUnbound[share.UUID] = share.UUID != t.ShareUUID && !slices.ContainsFunc(tasks, func(other state.Task) bool {
				return other.ShareUUID == share.UUID && other.Enabled
			})
		}
		if _, isPending := reversions.Pending(share.UUID); isPending {
			entry.ShareName, entry.Drift = share.Name, Reverting
		} else if reversionsErr != nil {
			entry.Drift = Unreadable
		}
		hasTask[share.UUID] = true
		if entry.Drift != Replaced { // the task does not copy a namesake
			isCopied[share.UUID] = isCopied[share.UUID] || entry.Phase != task.Disabled
		}
		if entry.Drift == "" {
			entry.ShareName, resolved[i] = share.Name, share
			entry.Keys = svc.Keys.PresenceIn(pool, share)
		}
	}

	report.Goals = slices.DeleteFunc(report.Goals, func(g Goal) bool {
		if isUnbound[g.Share.Subvolume] { // the drift of that task reports it
			return true
		}
		// Policies learn only at their next reconciliation that a share is gone.
		if g.PoolName != pool.Name || list()[g.Name].UUID == g.Share.Subvolume {
			return false
		}
		_, err := pool.Subvolume(g.Share.Subvolume)
		return errors.Is(err, fs.ErrNotExist)
	})
	svc.markBehind(ctx, pool, tasks, resolved, report)
	if len(resolved) > 0 {
		others := maps.Clone(list())
		maps.DeleteFunc(others, func(_ string, share btrfs.Share) bool { return hasTask[share.UUID] })
		for i, share := range resolved {
			svc.inspect(ctx, pool, tasks[i], table.Of(tasks[i]), share, others, &report.Tasks[i])
			svc.inspectNested(ctx, pool, share, list(), isCopied, &report.Tasks[i])
			if report.Tasks[i].Phase.Runs() {
				report.Tasks[i].Stranded = svc.strandedParts(pool, table, tasks[i], share, list())
			}
		}
	}

	for share, copied := range isCopied {
		if !copied && !share.IsZero() {
			report.Paused = append(report.Paused, share)
		}
	}
	for i, c := range report.Copies {
		if c.State != Promoted || c.ID.Pool != pool.UUID {
			continue
		}
		for name, share := range list() {
			if share.UUID == c.Promotion.Subvolume {
				report.Copies[i].Promotion.Name = name
			}
		}
	}
}

// driftOf interprets the result of looking for the share of t.
func driftOf(t state.Task, found shares.Found, err error) Drift {
	switch {
	case shares.IsGone(err):
		return Deleted
	case err != nil:
		return Unreadable
	case found.Subvolume.UUID == t.ShareUUID:
		return ""
	case found.IsFollowedBy(t):
		return RolledBack
	case found.Relation == shares.Undecided:
		return Undecided
	default:
		return Replaced
	}
}

// remnant returns the name of the newest read-only snapshot that t holds.
func (svc *Service) remnant(ctx context.Context, pool *pools.Pool, t state.Task) string {
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		svc.Log.Debug("snapshots not listed", "pool", pool.Name, "err", err)
		return t.LastCommitted // a restore will report the error
	}
	for _, snap := range slices.Backward(snapshots) {
		if snap.HeldBy(t.Name) && snap.ReadOnly {
			return snap.Name
		}
	}
	return ""
}

// inspect looks for data that the owner may expect t to replicate and that it
// does not. others are the writable shares without a task, by name.
func (svc *Service) inspect(
	ctx context.Context, pool *pools.Pool, t state.Task, record state.Share, share btrfs.Share, others map[string]btrfs.Share, entry *Task,
) {
	entry.StillWritable = entry.HasStoodDown() && !share.IsFrozen()
	if entry.Phase == task.Retired || entry.Phase == task.HandedOver {
		entry.Drift = svc.divergence(ctx, pool, t, share)
	} else if name := displacer(pool, []string{record.Name, record.Renamed.From, t.Replica()}, share, others); name != "" {
		entry.Drift, entry.DisplacedBy = Displaced, name
	}
}

// displacer returns the name of a share that appears to be in use instead of the
// task's: it has a former name of that share, or it is a relative that is mounted
// while the task's share is not.
func displacer(pool *pools.Pool, names []string, share btrfs.Share, others map[string]btrfs.Share) (name string) {
	for _, former := range names {
		if _, reused := others[former]; reused {
			return former
		}
	}
	if share.Mounted {
		return ""
	}
	for _, other := range others {
		if other.Mounted && oldestAncestor(pool, share) == oldestAncestor(pool, other) {
			name = max(name, other.Name)
		}
	}
	return name
}

// oldestAncestor follows the parents of a share as far as they still exist.
func oldestAncestor(pool *pools.Pool, share btrfs.Share) btrfs.UUID {
	oldest := share.UUID
	for parent := share.MadeFrom; !parent.IsZero(); {
		oldest = parent
		subvolume, err := pool.Subvolume(parent)
		if err != nil {
			break
		}
		parent = subvolume.ParentUUID
	}
	return oldest
}

// changeCheck caches the comparison of a share with a snapshot.
type changeCheck struct {
	base       btrfs.UUID
	generation uint64
	drift      Drift
}

// divergence compares a share that is no longer replicated with the last snapshot that was.
func (svc *Service) divergence(ctx context.Context, pool *pools.Pool, t state.Task, share btrfs.Share) Drift {
	generation, err := pool.Generation(ctx, share)
	if err != nil {
		return Unreadable
	}
	svc.mu.Lock()
	check := svc.changes[t.Name]
	svc.mu.Unlock()
	if check.base == t.Base && check.generation == generation {
		return check.drift
	}

	check = changeCheck{base: t.Base, generation: generation}
	snapshots, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return Unreadable
	}
	if i := slices.IndexFunc(snapshots, func(s btrfs.Snapshot) bool { return s.Origin == t.Base }); i >= 0 {
		_, count, err := pool.Changed(ctx, share, snapshots[i], 1)
		if err != nil {
			return Unreadable
		}
		if count > 0 {
			check.drift = Diverged
		}
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.changes[t.Name] = check
	return check.drift
}

// inspectNested sets the parts of a task, and the nested subvolumes that lack a copy although they are not
// excluded. listed are the shares of the pool by name, which omit read-only and unmounted ones.
func (svc *Service) inspectNested(
	ctx context.Context, pool *pools.Pool, share btrfs.Share, listed map[string]btrfs.Share, isCopied map[btrfs.UUID]bool, entry *Task,
) {
	direct := DirectlyNested(share)
	for _, rel := range share.Nested {
		name := share.Name + "/" + rel
		inner, found := listed[name]
		if !found {
			var err error
			if inner, err = pool.Share(ctx, name); errors.Is(err, fs.ErrNotExist) {
				continue
			}
		}
		copied, hasTask := isCopied[inner.UUID]
		hasTask = hasTask && !inner.UUID.IsZero()
		switch {
		case hasTask && !copied: // the owner has accepted that it has no copy
		case hasTask:
			if _, isDirect := slices.BinarySearch(direct, rel); isDirect {
				entry.Parts = append(entry.Parts, Part{Path: rel, Share: inner.UUID})
			}
		case model.IsTransient(name) || svc.IsExcluded(inner.UUID):
		case len(entry.Omits) < maxOmits:
			entry.Omits = append(entry.Omits, rel)
		}
	}
}

// DirectlyNested returns those of share.Nested that are not inside another of them, sorted.
func DirectlyNested(share btrfs.Share) []string {
	return seq.Filter(share.Nested, func(rel string) bool {
		for dir := path.Dir(rel); dir != "."; dir = path.Dir(dir) {
			if _, isSubvolume := slices.BinarySearch(share.Nested, dir); isSubvolume {
				return false
			}
		}
		return true
	})
}

// addRestored adds the restored copies in one pool to a report.
func (svc *Service) addRestored(pool *pools.Pool, list func() map[string]btrfs.Share, report *Report) {
	copies, err := svc.Catalog.In(pool).RestoredCopies(list)
	if err != nil { // status then suggests their restores again
		svc.Log.Debug("restored shares not read", "pool", pool.Name, "err", err)
	}
	for name, of := range copies {
		if report.Restored == nil {
			report.Restored = map[RestoredCopy]bool{}
		}
		report.Restored[RestoredCopy{name, of}] = true
	}
}
