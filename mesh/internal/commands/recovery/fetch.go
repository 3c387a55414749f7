package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/catalog"
	"btrmesh/mesh/internal/replication/places"
	"btrmesh/mesh/internal/support/event"
	"btrmesh/mesh/pools"
)

// fetcher brings the snapshots that a finder knows into a pool.
type fetcher struct {
	*Service
	finder   *finder
	pool     *pools.Pool
	progress progress
}

func (svc *Service) newFetcher(f *finder, pool *pools.Pool, p progress) fetcher {
	return fetcher{Service: svc, finder: f, pool: pool, progress: p}
}

// transfer says whether a fetch may build on a local snapshot, whose damage it would inherit.
type transfer bool

const (
	inFull      transfer = false
	asIncrement transfer = true
)

// useCopy receives a copy with its read-only subvolume in the pool, which may be deleted when the call returns.
// It returns places.ErrUnreadable if it finds damage.
type useCopy func(storedCopy, receive.Received) error

// errNoIntactCopy means that all copies of a snapshot are damaged. The finder has noted that.
var errNoIntactCopy = errors.New("the snapshot has no intact copy")

// obtain calls use with the first of some copies that is readable.
func (x fetcher) obtain(ctx context.Context, copies []storedCopy, how transfer, use useCopy) error {
	var failure error
	for _, c := range copies {
		hasArrived := false
		deliver := func(subvolume receive.Received) error {
			hasArrived = true
			return use(c, subvolume)
		}
		err := x.withCopy(ctx, c, how, deliver)
		if how == asIncrement && !hasArrived && !c.isAtHand() && isSendFailure(err) {
			x.Log.Warn("incremental fetch failed; fetching the whole snapshot", "share", c.shelf.ShareName(), "snapshot", c.Name, "err", err)
			err = x.withCopy(ctx, c, inFull, deliver)
		}
		switch {
		case ctx.Err() == nil && errors.Is(err, places.ErrUnreadable):
			x.noteDamage(ctx, c, err)
			how = inFull
		case hasArrived || ctx.Err() != nil: // another copy would end in the same way
			return err
		case failure == nil:
			failure = err
		}
	}
	if len(copies) > 0 && x.finder.awaitLate() {
		return x.obtain(ctx, x.finder.intactCopiesOf(copies[0].Snapshot), how, use)
	}
	return cmp.Or(failure, errNoIntactCopy)
}

// isSendFailure reports whether a holder could not produce a stream although it can read the snapshot. The kernel fails on
// some series of directory renames, more often when the parent is the newer snapshot.
func isSendFailure(err error) bool {
	return err != nil && !errors.Is(err, places.ErrUnreadable) && control.AsError(err).Code == control.CodeRunFailed
}

func (x fetcher) noteDamage(ctx context.Context, c storedCopy, cause error) {
	x.finder.noteUnreadable(c)
	isReplicaHere := c.shelf != nil && c.isAtHand() // other holders record what they cannot send
	if isReplicaHere && !errors.As(cause, new(unreadableError)) {
		cause = x.readAll(ctx, c.Local)
	}
	if damaged, isLocated := errors.AsType[unreadableError](cause); isLocated && isReplicaHere {
		x.NoteUnreadable(ctx, catalog.Unreadable{Pool: x.pool, Replica: c.shelf.stored.Replica, Origin: c.Origin, Path: damaged.path})
	}
	if tasks := c.source.Source.Tasks; len(tasks) > 0 {
		event.SnapshotDamaged(tasks[0], c.Name).Publish(x.Log)
	}
}

// withCopy calls use with a subvolume in the pool that equals a copy, and protects it from deletion meanwhile.
func (x fetcher) withCopy(ctx context.Context, c storedCopy, how transfer, use func(receive.Received) error) error {
	if !c.isAtHand() {
		request := places.Order{
			Replica: c.shelf.Replica, Name: c.Name, Origin: c.Origin, Into: x.pool, Increment: how == asIncrement, Progress: x.progress.count,
		}
		if c.assumed {
			request.Origin = btrfs.UUID{}
		}
		return c.shelf.holder.Fetch(ctx, request, use)
	}
	defer x.Catalog.InUse.Acquire(c.Local)()
	if _, err := x.pool.Subvolume(c.Local); err != nil { // retention may just have deleted it
		return fmt.Errorf("find local snapshot %s: %w", c.Name, err)
	}
	if c.shelf != nil {
		snapshots := c.shelf.stored.Snapshots
		return use(snapshots[slices.IndexFunc(snapshots, func(s receive.Received) bool { return s.UUID == c.Local })])
	}
	snap := c.source.Source
	unmodified, err := x.pool.IsAsTaken(ctx, snap)
	if err != nil {
		return fmt.Errorf("check local snapshot %s: %w", c.Name, err)
	}
	if !unmodified {
		x.finder.noteModified(c)
		return places.ErrUnreadable
	}
	return use(receive.Received{ID: snap.ID, UUID: snap.UUID, Dir: snap.Name})
}

// errDamaged returns the error for the owner in place of errNoIntactCopy.
func (f *finder) errDamaged(s model.Snapshot, subject string) error {
	return cmp.Or(f.checkIntact(s, subject), error(fail.NoSnapshotsFound(subject)))
}

// hold makes at least one task keep an obtained snapshot, and returns its local UUID.
func (x fetcher) hold(ctx context.Context, c storedCopy, subvolume receive.Received, tasks ...string) (btrfs.UUID, error) {
	snap := c.source.Source
	if c.shelf != nil {
		var err error
		snap, err = x.Catalog.In(x.pool).HoldCopy(ctx, catalog.Entry{Snapshot: c.Snapshot, Received: subvolume}, tasks[0])
		if err != nil {
			return btrfs.UUID{}, fmt.Errorf("keep snapshot %s: %w", c.Name, err)
		}
		tasks = tasks[1:]
	}
	for _, name := range slices.DeleteFunc(slices.Clone(tasks), snap.HeldBy) {
		if err := x.pool.HoldSnapshot(ctx, snap, name); err != nil {
			return btrfs.UUID{}, fmt.Errorf("keep snapshot %s for %s: %w", snap.Name, name, err)
		}
	}
	return snap.UUID, nil
}

// readAll reads every file of a local snapshot. It returns places.ErrUnreadable if one is damaged.
func (x fetcher) readAll(ctx context.Context, snapshot btrfs.UUID) error {
	root, err := x.pool.OpenUUID(snapshot)
	if errors.Is(err, syscall.EIO) {
		return unreadableError{"."}
	}
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	tree := digest.New(root, 0)
	x.progress.count(tree.Read)
	for dir, err := range tree.Directories(ctx, ".") {
		if errors.Is(err, syscall.EIO) || (err == nil && dir.Damaged) {
			return unreadableError{firstDamaged(ctx, root, cmp.Or(dir.Path, "."))}
		}
		if err != nil {
			return fmt.Errorf("read a local snapshot: %w", err)
		}
	}
	return nil
}

// unreadableError is a places.ErrUnreadable that locates the damage.
type unreadableError struct{ path string }

func (unreadableError) Error() string { return places.ErrUnreadable.Error() }
func (unreadableError) Unwrap() error { return places.ErrUnreadable }

// firstDamaged returns the path of an unreadable entry of a damaged directory, or else that of the directory.
func firstDamaged(ctx context.Context, root *os.File, dir string) string {
	const maxEntries = 100_000
	entries, _ := digest.New(root, 0).Entries(ctx, dir, "", maxEntries) // the directory itself may be unreadable
	for _, e := range entries {
		if e.Damaged {
			return path.Join(dir, e.Name)
		}
	}
	return dir
}
