package source

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// record stores the provenance of the new snapshots of a tree. A failure is only logged, because the data is worth more
// than its record: the snapshot is then sent without provenance, and the next run replaces it.
func (svc *Service) record(ctx context.Context, pool *pools.Pool, tr tree, jobs []*btrfs.SnapshotJob) {
	ctx = context.WithoutCancel(ctx)
	tasks, err := svc.tasksIn(pool)
	if err != nil {
		svc.Log.Warn("snapshots not recorded", "share", tr[0].share.Name, "err", err)
		return
	}
	for i, job := range jobs {
		if job.Err != nil {
			continue
		}
		t := tr[i].tasks[0]
		provenance, err := svc.provenanceOf(ctx, pool, tasks, t, job, jobs)
		if err == nil {
			err = svc.Catalog.In(pool).Record(ctx, job.Snapshot, provenance)
		}
		if err != nil {
			svc.Log.Warn("snapshot not recorded", "task", t.Name, "snapshot", job.Snapshot.Name, "err", err)
		}
	}
}

// tasksIn returns the tasks of one pool that are not archived.
func (svc *Service) tasksIn(pool *pools.Pool) ([]state.Task, error) {
	all, err := state.Read(svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	return slices.DeleteFunc(all, func(t state.Task) bool { return t.Pool != pool.UUID || t.Phase == task.Archived }), nil
}

func (svc *Service) provenanceOf(
	ctx context.Context, pool *pools.Pool, tasks []state.Task, t state.Task, job *btrfs.SnapshotJob, together []*btrfs.SnapshotJob,
) (model.Provenance, error) {
	share := job.Share
	forks, err := svc.forksOf(ctx, pool, t)
	if err != nil {
		return model.Provenance{}, err
	}
	parts, err := svc.partsOf(ctx, pool, tasks, share, presentAt(ctx, pool, job, together))
	if err != nil {
		return model.Provenance{}, err
	}
	reversions, err := svc.Catalog.In(pool).Reversions()
	if err != nil {
		return model.Provenance{}, err
	}
	last, _ := reversions.Last(share.UUID)
	_, isPending := reversions.Pending(share.UUID)
	record, err := shares.Get(svc.Store, t)
	if err != nil {
		return model.Provenance{}, err
	}
	provenance := model.Provenance{ID: record.ID, Forks: forks, Rollback: last.Rollback, Unfinished: isPending, ListsParts: true}
	provenance.Interim = ctx.Value(interimKey{}) != nil
	provenance.Gaps = btrfs.DescribeGaps(job.Gaps)
	if provenance.Folders, err = btrfs.ReadFolders(pool.Path, share.Name); err != nil { // the rest of the record matters more
		svc.Log.Warn("folders above the share not recorded", "share", share.Name, "err", err)
	}
	if len(job.Suspects) > 0 { // it differs from the last one, perhaps without a change of the share
		provenance.Sequence = job.Snapshot.OTransID
	}
	provenance.Epochs, err = svc.Catalog.In(pool).ExtendTimeline(job.Snapshot)
	if err != nil {
		return model.Provenance{}, err
	}
	converted, err := pool.ConvertedFolders(share)
	if err != nil {
		return model.Provenance{}, err
	}
	for _, folder := range converted {
		conversion := model.Conversion{Folder: strings.ToValidUTF8(folder.Path, "\uFFFD"), Share: folder.Share}
		provenance.Conversions = append(provenance.Conversions, conversion)
		if folder.InPlace {
			provenance.Converted = append(provenance.Converted, folder.Path, folder.Aside)
		}
	}
	taken := originsByShare(together)
	for _, part := range parts {
		part.Snapshot = taken[part.Share]
		if part.Snapshot.IsZero() && !part.Excluded {
			part.Snapshot = unchangedSnapshot(ctx, pool, part.subvolume).Origin
		}
		if part.Paused {
			part.Sequence = svc.presentSequence(ctx, pool, part.subvolume)
		}
		provenance.Parts = append(provenance.Parts, part.Part)
	}
	if _, err := pool.Share(ctx, path.Join(share.Name, model.SnapperStore)); err == nil { // a restore must say that it is empty
		provenance.Parts = append(provenance.Parts, model.Part{Path: model.SnapperStore, Excluded: true})
	}
	clock := svc.Catalog.Clock()
	provenance.Era = clock.SteadySince.Unix()
	_, provenance.UTCOffset = clock.Now.In(svc.Zone()).Zone()
	return provenance, nil
}

// presentAt returns, by name, the members of a tree that may have existed when outer was snapshotted. One whose own
// snapshot failed may have been deleted just afterwards, but that would have changed outer.
func presentAt(ctx context.Context, pool *pools.Pool, outer *btrfs.SnapshotJob, together []*btrfs.SnapshotJob) map[string]btrfs.Share {
	present := map[string]btrfs.Share{}
	for _, job := range together {
		if job.Err == nil || !isUnchanged(ctx, pool, []*btrfs.SnapshotJob{outer}) {
			present[job.Share.Name] = job.Share
		}
	}
	return present
}

// livePart is a subvolume that is nested directly in a live share.
type livePart struct {
	model.Part
	subvolume btrfs.Share // zero if it is excluded by name or cannot be opened
	tasks     []state.Task
}

// partsOf returns the parts that a snapshot of share would have now, without their snapshots. A part in earlier
// counts even if it has been deleted or renamed since.
func (svc *Service) partsOf(
	ctx context.Context, pool *pools.Pool, tasks []state.Task, share btrfs.Share, earlier map[string]btrfs.Share,
) (parts []livePart, err error) {
	node := sharetree.TasksAt(tasks, pool.UUID, share.Name)
	share.Nested, err = withFrozenParts(ctx, pool, share, node)
	if err != nil {
		return nil, err
	}
	excludedAt, err := svc.exclusionsOf(share, tasks, node.Inside())
	if err != nil {
		return nil, err
	}
	for _, rel := range inventory.DirectlyNested(share) {
		name := share.Name + "/" + rel
		part := livePart{Path: strings.ToValidUTF8(rel, "\uFFFD")}
		hasName := func(t state.Task) bool { return t.Share == name }
		if model.IsTransient(name) && !slices.ContainsFunc(tasks, hasName) { // there may be thousands
			part.Excluded = true
			parts = append(parts, part)
			continue
		}
		// A part that cannot be opened stays in the list, so that no copy counts as whole.
		part.subvolume, err = pool.Share(ctx, name)
		if errors.Is(err, fs.ErrNotExist) {
			vanished, counts := earlier[name]
			if !counts {
				continue
			}
			part.subvolume = vanished
		}
		part.Share = part.subvolume.UUID
		part.tasks = seq.Filter(tasks, func(t state.Task) bool { return t.ShareUUID == part.Share })
		isCopied := slices.ContainsFunc(part.tasks, func(t state.Task) bool { return lifecycle.PhaseOf(t) != task.Disabled })
		part.Paused = len(part.tasks) > 0 && !isCopied
		part.Excluded = part.Paused || (!isCopied && svc.Inventory.IsExcluded(part.Share))
		if !part.Excluded {
			part.ExcludedAt = excludedAt(name)
		}
		parts = append(parts, part)
	}
	return parts, context.Cause(ctx)
}

// exclusionsOf returns a function that lists the places of share whose policies leave out a subvolume in it.
func (svc *Service) exclusionsOf(share btrfs.Share, tasks, ofParts []state.Task) (func(name string) []model.Place, error) {
	policies, err := state.Read(svc.Store, (*state.Tx).Policies)
	if err != nil {
		return nil, fmt.Errorf("read policies: %w", err)
	}
	now := inventory.Report{Policies: policies} // the last report may precede an edit
	for _, t := range ofParts {
		now.Tasks = append(now.Tasks, svc.Inventory.Task(t))
	}
	outer := seq.Filter(tasks, func(t state.Task) bool { return t.ShareUUID == share.UUID })
	return func(name string) (places []model.Place) {
		for _, t := range outer {
			if now.LeavesOut(svc.Inventory.Task(t), name) {
				places = append(places, placeOf(t))
			}
		}
		return places
	}, nil
}

func placeOf(t state.Task) model.Place {
	return model.Place{Appliance: t.Target.String(), Pool: t.TargetPool}
}

// withFrozenParts returns share.Nested and the read-only subvolumes in share that have a task. On the disk, a restored
// subvolume that has been made read-only looks like another tool's snapshot.
func withFrozenParts(ctx context.Context, pool *pools.Pool, share btrfs.Share, node *sharetree.Node[state.Task]) ([]string, error) {
	nested := slices.Clone(share.Nested)
	for rel, t := range node.ByPath() {
		at, isListed := slices.BinarySearch(nested, rel)
		if isListed || !lifecycle.KindOf(t).OfShare() {
			continue
		}
		inner, err := pool.ShareByUUID(ctx, t.ShareUUID)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("find %s: %w", t.Share, err)
		}
		if inner.ReadOnly && inner.Name == t.Share {
			nested = slices.Insert(nested, at, rel)
		}
	}
	return nested, nil
}

// unchangedSnapshot returns a snapshot that still equals a share, or zero if none is known.
func unchangedSnapshot(ctx context.Context, pool *pools.Pool, share btrfs.Share) btrfs.Snapshot {
	if share.UUID.IsZero() || len(share.Nested) > 0 { // its own parts may have changed
		return btrfs.Snapshot{}
	}
	changed, err := pool.Generation(ctx, share)
	if err != nil {
		return btrfs.Snapshot{}
	}
	all, err := pool.Snapshots.Snapshots(ctx)
	if err != nil {
		return btrfs.Snapshot{}
	}
	for _, snap := range slices.Backward(all) {
		if snap.ShareUUID == share.UUID && changed <= snap.OTransID {
			return snap
		}
	}
	return btrfs.Snapshot{}
}

// presentSequence returns [model.Part.Sequence] for a live part.
func (svc *Service) presentSequence(ctx context.Context, pool *pools.Pool, share btrfs.Share) uint64 {
	if share.UUID.IsZero() || len(share.Nested) > 0 {
		return 0
	}
	if snap := unchangedSnapshot(ctx, pool, share); !snap.UUID.IsZero() { // after a restart, Generation is too high
		if recorded, err := svc.Catalog.In(pool).ProvenanceOf(snap); err == nil {
			return recorded.Sequence
		}
	}
	changed, err := pool.Generation(ctx, share)
	if err != nil {
		return 0
	}
	return changed
}

// isRecordOutdated reports whether the newest snapshot of the task misdescribes the history or the nested subvolumes of
// its share, which then needs another one even if its files are the same.
func (s *sending) isRecordOutdated(ctx context.Context) (bool, error) {
	own := seq.Filter(catalog.HeldBy(s.here, s.task.Name), func(snap btrfs.Snapshot) bool { return snap.ShareUUID == s.share.UUID })
	if len(own) == 0 || lifecycle.PhaseOf(s.task) != task.Active {
		return false, nil
	}
	if i := slices.IndexFunc(own, func(snap btrfs.Snapshot) bool { return snap.Origin == s.task.Base }); i >= 0 {
		if isEarlier, err := s.svc.precedesTakeover(s.pool, own[i]); err != nil || isEarlier {
			return true, err
		}
	}
	if len(s.share.Nested) == 0 {
		return false, nil
	}
	recorded, err := s.svc.Catalog.In(s.pool).ProvenanceOf(own[len(own)-1])
	if err != nil {
		return false, err
	}
	if same, err := s.svc.listsPresentParts(ctx, s.pool, s.share, recorded); err != nil || !same {
		return true, err
	}
	return s.wouldAddPart(ctx, recorded)
}

// listsPresentParts reports whether a record requires the same parts as that of a new snapshot would.
func (svc *Service) listsPresentParts(ctx context.Context, pool *pools.Pool, share btrfs.Share, recorded model.Provenance) (bool, error) {
	hasTooManyToList := !recorded.ListsParts && recorded.Version != 0
	if len(share.Nested) == 0 || hasTooManyToList {
		return true, nil
	}
	tasks, err := svc.tasksIn(pool)
	if err != nil {
		return false, err
	}
	parts, err := svc.partsOf(ctx, pool, tasks, share, nil)
	if err != nil {
		return false, err
	}
	parts = slices.DeleteFunc(parts, func(part livePart) bool { return part.Excluded })
	isSame := func(then model.Part, now livePart) bool {
		return then.Path == now.Path && then.Share == now.Share && slices.Equal(then.ExcludedAt, now.ExcludedAt)
	}
	return slices.EqualFunc(recorded.RequiredParts(), parts, isSame), nil
}

// wouldAddPart reports whether a new snapshot would bring the target a part, at any depth, that the recorded one does not.
func (s *sending) wouldAddPart(ctx context.Context, recorded model.Provenance) (bool, error) {
	tasks, err := state.Read(s.svc.Store, (*state.Tx).Tasks)
	if err != nil {
		return false, fmt.Errorf("read tasks: %w", err)
	}
	senders := map[btrfs.UUID]state.Task{} // by share
	for _, t := range companionsOf(tasks, s.task, s.share.Name) {
		if t.Failures == 0 {
			senders[t.ShareUUID] = t
		}
	}
	for pending := recorded.RequiredParts(); len(pending) > 0; pending = pending[1:] {
		part := pending[0]
		sender, hasSender := senders[part.Share]
		if part.Snapshot.IsZero() && hasSender {
			return true, nil
		}
		i := slices.IndexFunc(s.here, func(snap btrfs.Snapshot) bool { return snap.Origin == part.Snapshot })
		if i < 0 {
			continue
		}
		if hasSender && s.hasMissed(ctx, sender, s.here[i]) {
			return true, nil
		}
		inner, err := s.svc.Catalog.In(s.pool).ProvenanceOf(s.here[i])
		if err != nil {
			return false, err
		}
		pending = append(pending, seq.Filter(inner.Parts, model.Part.IsWanted)...) // a paused one may have been enabled since
	}
	return false, nil
}

// hasMissed reports whether t will never send snap, which was taken for another place and is no longer current.
func (s *sending) hasMissed(ctx context.Context, t state.Task, snap btrfs.Snapshot) bool {
	if snap.HeldBy(t.Name) || catalog.InBacklog(snap, t.Name) || snap.Origin == t.Base {
		return false
	}
	share, err := s.pool.ShareByUUID(ctx, t.ShareUUID) // the run of t reports a failure
	return err == nil && !isUnchanged(ctx, s.pool, []*btrfs.SnapshotJob{{Share: share, Snapshot: snap}})
}

// provenance returns the record that travels with the snapshot of the run.
func (s *sending) provenance(ctx context.Context) (model.Provenance, error) {
	done, err := s.svc.poolTurns.Take(ctx, s.pool.UUID) // see take
	if err != nil {
		return model.Provenance{}, err
	}
	done()
	pool := s.svc.Catalog.In(s.pool)
	provenance, err := pool.ProvenanceOf(s.snap)
	if err != nil {
		return model.Provenance{}, err
	}
	isUnrecorded := provenance.Version == 0
	switch {
	case isUnrecorded && s.snap.Origin == s.received.Origin:
		provenance = s.received.Provenance
	case isUnrecorded && s.snap.ShareUUID == s.task.ShareUUID: // the target needs these to keep newer work
		if provenance.Epochs, err = pool.EpochsOf(s.snap); err != nil {
			return model.Provenance{}, err
		}
		if provenance.Forks, err = pool.Forks(ctx, s.task); err != nil {
			return model.Provenance{}, err
		}
	}
	provenance.Inexact = provenance.Inexact || provenance.Version == 0
	provenance.Version = model.ProvenanceVersion
	if lifecycle.KindOf(s.task).OfShare() && !s.task.LocalDays {
		provenance.UTCOffset = 0
	}
	return provenance.At(placeOf(s.task)), nil
}
