package recovery

import (
	"cmp"
	"context"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/internal/operation"
	"btrmesh/mesh/pools"
	"btrmesh/mesh/say"
	"btrmesh/state"
	"btrmesh/state/task"
)

// nestedCopy is the snapshot of a nested subvolume that belongs inside a restored share.
type nestedCopy struct {
	replica inventory.Replica
	snap    receive.Received
	path    string // relative to the share
}

// nestedCopies returns the local replicas of the set of snap that lie inside it, outermost first. Each
// has its snapshot of the same time or else the last before it, or with newest its newest.
func (svc *Service) nestedCopies(ctx context.Context, r inventory.Replica, snap receive.Received, newest bool) ([]nestedCopy, error) {
	if snap.Set.IsZero() {
		return nil, nil
	}
	all, err := svc.Inventory.Replicas(ctx)
	var found []nestedCopy
	for _, other := range all {
		for _, s := range slices.Backward(other.Snapshots) {
			if !newest && s.Taken.After(snap.Taken) {
				continue
			}
			rel, inside := strings.CutPrefix(s.SetPath, snap.SetPath+"/")
			if inside && filepath.IsLocal(rel) && s.Set == snap.Set && other.ID.Source == r.ID.Source && other.ID.Pool == r.ID.Pool {
				found = append(found, nestedCopy{other, s, rel})
			}
			break
		}
	}
	slices.SortFunc(found, func(a, b nestedCopy) int {
		return cmp.Or(cmp.Compare(a.path, b.path), b.snap.Taken.Compare(a.snap.Taken))
	})
	return slices.CompactFunc(found, func(a, b nestedCopy) bool { return a.path == b.path }), err
}

// restoreNested calls create for each nested subvolume of a share that was just made from snap.
func (svc *Service) restoreNested(
	ctx context.Context, pool *pools.Pool, r inventory.Replica, snap receive.Received, newest bool, done *control.RestoredShare,
	create func(inner nestedCopy, name string) error,
) error {
	nested, err := svc.nestedCopies(ctx, r, snap, newest)
	for _, inner := range nested {
		name, sameTime := done.Share+"/"+inner.path, inner.snap.Taken.Equal(snap.Taken)
		if !sameTime && !hasPlaceholder(pool, name) {
			continue // it did not exist at the time
		}
		if failed := makeShare(ctx, pool, name, func() error { return create(inner, name) }); failed != nil {
			return control.AsError(failed).
				Fact("%s was created, but lacks its nested subvolume %s and any later ones", done.Share, inner.path).
				Hint(shell.Command("sudo btrmesh replica restore %s --snapshot %s --as %s", inner.replica.Address, inner.snap.Dir, name))
		}
		done.Nested++
		warn(done, say.Prefixed(inner.path+": ", svc.defects(ctx, inner.replica, inner.snap)))
		if writer, _ := svc.Inventory.Current().Writer(inner.replica.Route()); !sameTime && writer.Phase != task.HandedOver {
			warn(done, inner.path+" is from snapshot "+inner.snap.Dir)
		}
	}
	for _, t := range svc.Inventory.ReportOf(r.ID.Source).Tasks {
		rel, inside := strings.CutPrefix(t.ShareName, snap.SetPath+"/")
		if inside && !snap.Set.IsZero() && hasPlaceholder(pool, done.Share+"/"+rel) {
			warn(done, "the nested subvolume "+rel+" has no snapshot of that time in this pool")
		}
	}
	return err
}

func warn(done *control.RestoredShare, warning string) {
	if !strings.Contains(done.Warning, warning) {
		done.Warning = strings.TrimPrefix(done.Warning+"; "+warning, "; ")
	}
}

// hasPlaceholder reports whether name is an empty directory, as a nested subvolume leaves in a snapshot.
func hasPlaceholder(pool *pools.Pool, name string) bool {
	const subvolumeRoot = 256 // inode number
	var st syscall.Stat_t
	err := syscall.Lstat(path.Join(pool.Path, name), &st)
	return err == nil && st.Mode&syscall.S_IFMT == syscall.S_IFDIR && st.Size == 0 && st.Ino != subvolumeRoot
}

// restoreTaskSet restores the share of t and then the subvolumes that were nested in it.
func (svc *Service) restoreTaskSet(ctx context.Context, t state.Task, req control.RestoreTask, o *operation.Operation) error {
	nested, err := svc.Tasks.Nested(t)
	if err != nil {
		return err
	}
	if err := svc.restoreTask(ctx, t, req, o); err != nil || t.Set.IsZero() {
		return err
	}
	pool, leave, err := svc.Pools.Writable(ctx, t.Pool, t.PoolName)
	if err != nil {
		return err
	}
	defer leave()
	for _, inner := range nested {
		part := control.RestoreTask{Snapshot: req.Snapshot, As: req.As + strings.TrimPrefix(inner.Share, t.Share)}
		if !hasPlaceholder(pool, part.As) {
			continue // it did not exist at the time
		}
		o.SetStep(inner.Share)
		if err := svc.restoreTask(ctx, inner, part, o); err != nil {
			return control.AsError(err).Fact("%s was created, but lacks %s and any later nested subvolumes", req.As, part.As).
				Hint(shell.Command("sudo btrmesh task restore %s --as %s", inner.Name, part.As))
		}
	}
	for _, other := range svc.Inventory.ReportOf(svc.Me).Tasks {
		if rel, inside := strings.CutPrefix(other.ShareName, t.Share+"/"); inside && hasPlaceholder(pool, req.As+"/"+rel) {
			o.Warn(shell.Command("%s needs its own restore, from task %s", rel, other.Name))
		}
	}
	return nil
}

// Reverse replicates a promoted share, and the subvolumes that were promoted inside it, back to source.
func (svc *Service) Reverse(
	ctx context.Context, r inventory.Replica, source state.Peer, req control.ReverseReplica,
) (control.ReversedReplica, error) {
	nested, err := svc.nestedCopies(ctx, r, r.Newest(), true)
	if err != nil {
		return control.ReversedReplica{}, err
	}
	var set btrfs.UUID
	if len(nested) > 0 {
		set = r.Promoted.UUID
	}
	for _, inner := range nested { // first, so that an interrupted command can be repeated
		if inner.replica.Promoted == nil {
			continue
		}
		if _, err := svc.reverse(ctx, inner.replica, source, req, set); err != nil && control.AsError(err).Code != control.CodeTaskExists {
			return control.ReversedReplica{}, err
		}
	}
	return svc.reverse(ctx, r, source, req, set)
}
