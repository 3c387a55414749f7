package btrfstest

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Snapshot takes a source snapshot, like [btrfs.Pool.Snapshot].
func (f *Fake) Snapshot(ctx context.Context, share btrfs.Share, task string, at time.Time) (btrfs.Snapshot, error) {
	job := &btrfs.SnapshotJob{Share: share, Task: task}
	f.SnapshotAll(ctx, []*btrfs.SnapshotJob{job}, at)
	return job.Snapshot, job.Err
}

// SnapshotAll gives the snapshots of several shares one name, like [btrfs.Pool.SnapshotAll].
func (f *Fake) SnapshotAll(ctx context.Context, jobs []*btrfs.SnapshotJob, at time.Time) {
	crowded := f.hasNameInSecond(jobs, at)
	for _, job := range jobs {
		job.Snapshot, job.Err = f.takeSnapshot(ctx, job.Share, job.Task, at, crowded)
	}
}

// hasNameInSecond reports whether the share or the task of any job has a snapshot from the same second as at.
func (f *Fake) hasNameInSecond(jobs []*btrfs.SnapshotJob, at time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.sources {
		isRelated := func(job *btrfs.SnapshotJob) bool { return s.ShareUUID == job.Share.UUID || s.HeldBy(job.Task) }
		if s.Time.Unix() == at.Unix() && slices.ContainsFunc(jobs, isRelated) {
			return true
		}
	}
	return false
}

func (f *Fake) takeSnapshot(ctx context.Context, share btrfs.Share, task string, at time.Time, crowded bool) (btrfs.Snapshot, error) {
	return call(ctx, f, OpSnapshot, func() (btrfs.Snapshot, error) {
		v, err := f.share("snapshot share", share)
		if err != nil {
			return btrfs.Snapshot{}, err
		}
		name, at := f.snapshotName(share, at.UTC(), crowded)
		copied := f.add(&volume{parent: v.uuid, readOnly: true, files: maps.Clone(v.files), nested: f.nestedIn(f.nameOf(v))})
		if share.Received {
			copied.received = v.origin()
		}
		s := btrfs.Snapshot{
			Tasks: []string{task}, Name: name, Time: at, ID: copied.id, UUID: copied.uuid, Origin: copied.origin(),
			ShareUUID: v.uuid,
			CTransID:  copied.generation, OTransID: copied.generation, Generation: copied.generation, ReadOnly: true,
		}
		if share.Received { // as in the kernel, all snapshots of it give the same stream
			s.CTransID = v.generation
		}
		copied.ctransid = s.CTransID
		f.sources = append(f.sources, &s)
		return cloneSnapshot(&s), nil
	})
}

// cloneSnapshot returns a deep copy of s.
func cloneSnapshot(s *btrfs.Snapshot) btrfs.Snapshot {
	c := *s
	c.Tasks = slices.Clone(s.Tasks)
	return c
}

// snapshotName returns the name and time of a new snapshot. It uses whole seconds unless that
// second is crowded, and otherwise the next unused millisecond.
func (f *Fake) snapshotName(share btrfs.Share, at time.Time, crowded bool) (string, time.Time) {
	when := at.Truncate(time.Second)
	if crowded || share.Received {
		when = at.Truncate(time.Millisecond)
	}
	for f.hasSnapshot(share.UUID, btrfs.SnapshotName(when)) {
		when = when.Add(time.Millisecond)
	}
	return btrfs.SnapshotName(when), when
}

func (f *Fake) hasSnapshot(share btrfs.UUID, name string) bool {
	return slices.ContainsFunc(f.sources, func(s *btrfs.Snapshot) bool { return s.ShareUUID == share && s.Name == name })
}

// Snapshots lists the source snapshots in the order in which they were taken, like [btrfs.Pool.Snapshots].
func (f *Fake) Snapshots(ctx context.Context) ([]btrfs.Snapshot, error) {
	return call(ctx, f, OpSnapshots, func() ([]btrfs.Snapshot, error) {
		var list []btrfs.Snapshot
		for _, s := range f.sources {
			list = append(list, cloneSnapshot(s))
		}
		return list, nil
	})
}

// HoldSnapshot makes another task hold s, like [btrfs.Pool.HoldSnapshot].
func (f *Fake) HoldSnapshot(ctx context.Context, s btrfs.Snapshot, task string) error {
	_, err := call(ctx, f, OpHoldSnapshot, func() (struct{}, error) {
		i := f.indexOf(s)
		if i < 0 {
			return struct{}{}, fail("hold snapshot", path.Join(task, s.Name), btrfs.ErrNotSubvolume)
		}
		if held := f.sources[i]; !held.HeldBy(task) {
			held.Tasks = append(held.Tasks, task)
			slices.Sort(held.Tasks)
		}
		return struct{}{}, nil
	})
	return err
}

// ReleaseSnapshot ends the hold of a task, like [btrfs.Pool.ReleaseSnapshot].
func (f *Fake) ReleaseSnapshot(ctx context.Context, s btrfs.Snapshot, task string) error {
	_, err := call(ctx, f, OpReleaseSnapshot, func() (struct{}, error) {
		return struct{}{}, fail("release snapshot", path.Join(task, s.Name), f.release(s, task))
	})
	return err
}

func (f *Fake) release(s btrfs.Snapshot, task string) error {
	i := f.indexOf(s)
	if i < 0 || !f.sources[i].HeldBy(task) {
		return nil
	}
	if held := f.sources[i]; len(held.Tasks) > 1 {
		held.Tasks = slices.DeleteFunc(held.Tasks, func(t string) bool { return t == task })
		return nil
	}
	if f.volumes[s.UUID].sending > 0 {
		return unix.EPERM
	}
	f.sources = slices.Delete(f.sources, i, i+1)
	delete(f.volumes, s.UUID)
	return nil
}

func (f *Fake) indexOf(s btrfs.Snapshot) int {
	return slices.IndexFunc(f.sources, func(o *btrfs.Snapshot) bool { return o.ID == s.ID && o.UUID == s.UUID })
}

// SweepSnapshots removes nothing, because a Fake updates holds atomically.
func (f *Fake) SweepSnapshots(ctx context.Context) ([]string, error) {
	return call(ctx, f, OpSweepSnapshots, func() ([]string, error) { return nil, nil })
}

// Foreign mirrors [btrfs.Pool.Foreign]. It returns nil, because no other tool uses a Fake.
func (f *Fake) Foreign(context.Context, func(btrfs.Snapshot) bool) ([]btrfs.Snapshot, error) {
	return nil, nil
}

// IsAsTaken mirrors [btrfs.Pool.IsAsTaken]. Comparing transaction IDs is enough, because a Fake is
// never deduplicated.
func (f *Fake) IsAsTaken(_ context.Context, s btrfs.Snapshot) (bool, error) {
	return s.CTransID <= s.OTransID, nil
}
