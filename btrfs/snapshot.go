package btrfs

import (
	"cmp"
	"context"
	"iter"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Snapshot is a source snapshot: a read-only snapshot of a share that is kept while at least one
// task holds it. If the share is a received snapshot being forwarded, the Snapshot has the same
// Origin and content as the received one.
type Snapshot struct {
	Tasks      []string  // tasks that hold it, sorted; empty indicates tampering
	Name       string    // Time as text, in UTC
	Time       time.Time // time of the request, in whole milliseconds
	ID         uint64
	UUID       UUID // local UUID
	Origin     UUID // identifies the snapshot in send streams and on all receivers
	ShareUUID  UUID // UUID of the source share
	CTransID   uint64
	OTransID   uint64 // transaction in which it was taken
	Generation uint64
	ReadOnly   bool // false is a sign of tampering
	Foreign    bool // managed by a user or another tool; see [Pool.Foreign]
}

// Path returns the path of s relative to its pool. It may be a symbolic link; see [Pool.UseRockstorNames].
func (s Snapshot) Path() string { return path.Join(snapshotsPath, s.ShareUUID.String(), s.Name) }

// Sequence returns CTransID, but no transaction after that of the snapshot. Trimming does not change the files of a share.
func (s Snapshot) Sequence() uint64 { return min(s.CTransID, cmp.Or(s.OTransID, s.CTransID)) }

// HeldBy reports whether a task holds s.
func (s Snapshot) HeldBy(task string) bool { return slices.Contains(s.Tasks, task) }

// Time layouts for snapshot names. Milliseconds are used to resolve name collisions.
const (
	secondsLayout = "20060102T150405Z"
	millisLayout  = "20060102T150405.000Z"
)

// SnapshotName returns the name of a snapshot taken at t.
func SnapshotName(t time.Time) string {
	if t.Nanosecond() == 0 {
		return t.UTC().Format(secondsLayout)
	}
	return t.UTC().Format(millisLayout)
}

// SnapshotNames yields candidate names for a snapshot taken at t, each with the time it encodes: t
// truncated to the second, t truncated to the millisecond, and then successive milliseconds.
func SnapshotNames(t time.Time) iter.Seq2[string, time.Time] {
	t = t.UTC()
	return func(yield func(string, time.Time) bool) {
		second := t.Truncate(time.Second)
		if !yield(SnapshotName(second), second) {
			return
		}
		milli := t.Truncate(time.Millisecond)
		for range 1000 {
			if milli.Nanosecond() != 0 && !yield(SnapshotName(milli), milli) {
				return
			}
			milli = milli.Add(time.Millisecond)
		}
	}
}

// parseSnapshotName returns the time encoded in name, or false if it is not a snapshot name.
func parseSnapshotName(name string) (time.Time, bool) {
	for _, form := range []string{secondsLayout, millisLayout} {
		t, err := time.Parse(form, name)
		if err == nil && t.Format(form) == name {
			return t, true
		}
	}
	return time.Time{}, false
}

// Snapshot takes a read-only snapshot of share, held by task and named after the time at. The
// snapshot is durable and includes all writes before the call. The share is found by ID, even if it
// has moved. Snapshot returns ErrNotSubvolume if the share was deleted and ETXTBSY if it has an
// active swap file.
func (p *Pool) Snapshot(ctx context.Context, share Share, task string, at time.Time) (Snapshot, error) {
	job := &SnapshotJob{Share: share, Task: task}
	p.SnapshotAll(ctx, []*SnapshotJob{job}, at)
	return job.Snapshot, job.Err
}

func InfoBeneath(dir *os.File, name string) (Subvolume, error) {
	sub, err := sys.OpenBeneath(dir, name, unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return Subvolume{}, sys.Fail("open", dir.Name()+"/"+name, err)
	}
	defer sub.Close() //nolint:errcheck // opened for reading
	return Info(sub)
}

func snapshotOf(s Subvolume, name string, at time.Time) Snapshot {
	return Snapshot{
		Name: name, Time: at, ID: s.ID, UUID: s.UUID, Origin: s.Origin(), ShareUUID: s.ParentUUID,
		CTransID: s.CTransID, OTransID: s.OTransID, Generation: s.Generation, ReadOnly: s.ReadOnly,
	}
}

// Snapshots lists the distinct source snapshots of all shares in the order in which they were taken,
// whatever their times say, with the tasks that hold them. It ignores subvolumes that are writable or do not have a snapshot name.
func (p *Pool) Snapshots(ctx context.Context) (all []Snapshot, err error) {
	defer sys.WrapError("list snapshots", p.path, &err)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	version, err := p.Version()
	if err != nil {
		return nil, err
	}
	all, err = p.snapshotsAt(ctx, version)
	all = slices.Clone(all)
	for i := range all {
		all[i].Tasks = slices.Clone(all[i].Tasks)
	}
	return all, err
}

// snapshotsAt returns the indexed list of source snapshots, which the caller must not modify.
func (p *Pool) snapshotsAt(ctx context.Context, version Version) ([]Snapshot, error) {
	return p.index.snapshots.Get(version, func() ([]Snapshot, error) { return p.readSnapshots(ctx, version) })
}

func (p *Pool) readSnapshots(ctx context.Context, version Version) ([]Snapshot, error) {
	base, err := fstree.LocationOf(p.dir)
	if err != nil {
		return nil, err
	}
	f, err := p.forestAt(ctx, version)
	if err != nil {
		return nil, err
	}
	paths, err := f.selectBelow(base, fstree.FindDir(p.dir), func(t *tree) bool {
		name := usualName(t.name)
		return len(name) == len(secondsLayout) || len(name) == len(millisLayout)
	})
	if err != nil {
		return nil, err
	}
	holds, err := p.readHolds() // read last, because a hold is created before its subvolume
	if err != nil {
		return nil, err
	}
	return snapshotsOf(f, paths, holds), nil
}

func snapshotsOf(f forest, paths map[uint64]string, holds holders) []Snapshot {
	var snapshots []Snapshot
	for id, onDisk := range paths {
		full := usualPath(onDisk)
		rel, ok := sys.CutDir(full, snapshotsPath)
		if !ok {
			continue
		}
		if s, ok := snapshotAt(f[id].Subvolume, rel); ok {
			s.Tasks = holds.tasks(full)
			snapshots = append(snapshots, s)
		}
	}
	slices.SortFunc(snapshots, takenOrder)
	return snapshots
}

func takenOrder(a, b Snapshot) int {
	return cmp.Or(cmp.Compare(a.OTransID, b.OTransID), cmp.Compare(a.ID, b.ID))
}

// snapshotAt converts the subvolume at rel, a path below snapshotsPath, and reports whether it is a
// source snapshot that belongs there.
func snapshotAt(s Subvolume, rel string) (Snapshot, bool) {
	share, name, _ := strings.Cut(rel, "/")
	at, named := parseSnapshotName(name)
	return snapshotOf(s, name, at), named && s.ReadOnly && s.ParentUUID.String() == share
}

// The directory of source snapshots. It has one subdirectory per share.
const (
	snapshotsName = "snapshots"
	snapshotsPath = DirName + "/" + snapshotsName
)
