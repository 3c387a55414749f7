package btrfstest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// replica holds the committed snapshots of one share, oldest first.
type replica struct {
	source, share string
	path          string // relative to the pool
	snapshots     []receive.Received
	promoted      *receive.Promotion
	bins          []receive.Bin
}

// replica returns the replica of a source's share, or nil.
func (f *Fake) replica(source, share string) *replica {
	for _, r := range f.replicas {
		if r.source == source && r.share == share {
			return r
		}
	}
	return nil
}

// find looks for a snapshot by its UUID at the source; r may be nil.
func (r *replica) find(snapshot btrfs.UUID) (receive.Received, bool) {
	if r == nil {
		return receive.Received{}, false
	}
	for _, s := range slices.Backward(r.snapshots) { // a later copy supersedes an earlier one
		if s.Snapshot == snapshot {
			return s, true
		}
	}
	return receive.Received{}, false
}

// after returns now, advanced if necessary to follow the receive time of every snapshot.
func (r *replica) after(now time.Time) time.Time {
	for _, s := range r.snapshots {
		if !now.After(s.Received) {
			now = s.Received.Add(time.Microsecond)
		}
	}
	return now
}

// dirName returns the source's name for a snapshot, with more digits if that name is in use.
func (r *replica) dirName(taken time.Time) string {
	name := btrfs.SnapshotName(taken)
	for _, digits := range []string{".000", ".000000", ".000000000"} {
		if !slices.ContainsFunc(r.snapshots, func(s receive.Received) bool { return s.Dir == name }) {
			break
		}
		name = taken.Format("20060102T150405" + digits + "Z")
	}
	return name
}

// replicaPath returns the path for a new replica. It uses the source's name, and appends part or
// all of the source's ID if another source has the same name.
func (f *Fake) replicaPath(s *receive.Spec) string {
	share := strings.NewReplacer("%", "%25", "/", "%2F").Replace(s.Share)
	var dir string
	for _, suffix := range []string{"", "-" + s.Source[:min(7, len(s.Source))], "-" + s.Source} {
		dir = path.Join(btrfs.DirName, "replicas", s.SourceName+suffix)
		if owner := f.owner(dir); owner == "" || owner == s.Source {
			break
		}
	}
	return path.Join(dir, share)
}

// owner is the ID of the source with replicas in dir, "" if there is none.
func (f *Fake) owner(dir string) string {
	for _, r := range f.replicas {
		if path.Dir(r.path) == dir {
			return r.source
		}
	}
	return ""
}

// Replicas lists all replicas by source and share, like [receive.Target.Replicas].
func (f *Fake) Replicas(ctx context.Context) ([]receive.Replica, error) {
	return call(ctx, f, OpReplicas, func() ([]receive.Replica, error) {
		var list []receive.Replica
		for _, r := range f.replicas {
			list = append(list, f.replicaOf(r))
		}
		slices.SortFunc(list, func(a, b receive.Replica) int {
			return cmp.Or(cmp.Compare(path.Dir(a.Path), path.Dir(b.Path)), cmp.Compare(a.Path, b.Path))
		})
		return list, nil
	})
}

func (f *Fake) replicaOf(r *replica) receive.Replica {
	last := r.snapshots[len(r.snapshots)-1]
	found := receive.Replica{
		Source: r.source, SourceName: last.SourceName, Share: r.share, Path: path.Join(f.Path(), r.path),
		Snapshots: slices.Clone(r.snapshots),
	}
	if r.promoted != nil && r.promoted.Of == last.ShareUUID && f.volumes[r.promoted.UUID] != nil {
		found.Promoted = r.promoted
	}
	return found
}

// Find returns one replica, like [receive.Target.Find].
func (f *Fake) Find(ctx context.Context, source, share string) (receive.Replica, bool, error) {
	found, err := call(ctx, f, OpFind, func() (receive.Replica, error) {
		if r := f.replica(source, share); r != nil {
			return f.replicaOf(r), nil
		}
		return receive.Replica{}, nil
	})
	return found, found.Path != "", err
}

// Delete removes a committed snapshot, like [receive.Target.Delete].
func (f *Fake) Delete(ctx context.Context, from receive.Replica, snap receive.Received) error {
	_, err := call(ctx, f, OpDelete, func() (struct{}, error) {
		if err := f.delete(f.replica(from.Source, from.Share), snap); err != nil {
			return struct{}{}, fmt.Errorf("delete %s of %s: %w", snap.Dir, from.Share, err)
		}
		return struct{}{}, nil
	})
	return err
}

// DeleteAll removes a replica, like [receive.Target.DeleteAll].
func (f *Fake) DeleteAll(ctx context.Context, from receive.Replica) error {
	_, err := call(ctx, f, OpDelete, func() (struct{}, error) {
		gone := f.replica(from.Source, from.Share)
		if gone != nil {
			for _, s := range gone.snapshots {
				delete(f.volumes, s.UUID)
			}
		}
		f.replicas = slices.DeleteFunc(f.replicas, func(r *replica) bool { return r == gone })
		return struct{}{}, nil
	})
	return err
}

func (f *Fake) delete(r *replica, snap receive.Received) error {
	have, found := r.find(snap.Snapshot)
	if !found || have.Dir != snap.Dir {
		return nil
	}
	if r.newest() == snap.Snapshot {
		return receive.ErrNewest
	}
	r.snapshots = slices.DeleteFunc(r.snapshots, func(s receive.Received) bool { return s.Snapshot == snap.Snapshot })
	delete(f.volumes, have.UUID)
	return nil
}

// newest returns the source UUID of the newest intact snapshot, or of the last snapshot if none is
// intact.
func (r *replica) newest() btrfs.UUID {
	for _, s := range slices.Backward(r.snapshots) {
		if s.Problem == "" {
			return s.Snapshot
		}
	}
	return r.snapshots[len(r.snapshots)-1].Snapshot
}

// Sweep removes the staging data of crashed runs, like [receive.Target.Sweep].
func (f *Fake) Sweep(ctx context.Context) ([]string, error) {
	return call(ctx, f, OpSweep, func() ([]string, error) {
		f.discardAssemblies(func(a *assembly) bool { return a.crashes != f.crashes })
		var done []string
		for _, name := range slices.Sorted(maps.Keys(f.incoming)) {
			if !f.incoming[name].running {
				delete(f.incoming, name)
				done = append(done, "removed incoming/"+name)
			}
		}
		return done, nil
	})
}

// Tamper marks the committed snapshot with the given source UUID as modified. The snapshot is then
// listed with a problem and cannot be a parent. Tamper reports whether it exists.
func (f *Fake) Tamper(snapshot btrfs.UUID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.tamper(func(s *receive.Received) bool { return s.Snapshot == snapshot })
}

func (f *Fake) tamper(match func(*receive.Received) bool) (found bool) {
	for _, r := range f.replicas {
		for i := range r.snapshots {
			if s := &r.snapshots[i]; match(s) {
				f.volumes[s.UUID].readOnly = false
				s.ReadOnly, s.Modified, s.Problem = false, true, "it is writable"
				found = true
			}
		}
	}
	return found
}

// LeaveStaging creates an entry in incoming/, as a crashed run would.
func (f *Fake) LeaveStaging(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.incoming[name] = &staging{name: name}
	return nil
}

// Checkpoints returns nil, because a Fake cannot resume a receive.
func (f *Fake) Checkpoints(context.Context, string, string) ([]receive.Checkpoint, error) {
	return nil, nil
}
