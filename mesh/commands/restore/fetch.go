package restore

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
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/mesh/replication/places"
)

// Fetcher brings the snapshots that a finder knows into a pool.
type Fetcher struct {
	*Service
	Finder   *Finder
	Pool     *pools.Pool
	Progress Progress
}

// NewFetcher returns a Fetcher that brings the snapshots of f into pool.
func (svc *Service) NewFetcher(f *Finder, pool *pools.Pool, p Progress) Fetcher {
	return Fetcher{Service: svc, Finder: f, Pool: pool, Progress: p}
}

// Transfer says whether a fetch may build on a local snapshot, whose damage it would inherit.
type Transfer bool

// The kinds of Transfer.
const (
	InFull      Transfer = false
	AsIncrement Transfer = true
)

// useCopy receives a copy with its read-only subvolume in the pool, which may be deleted when the call returns.
// It returns places.ErrUnreadable if it finds damage.
type useCopy func(StoredCopy, receive.Received) error

// ErrNoIntactCopy means that all copies of a snapshot are damaged. The finder has noted that.
var ErrNoIntactCopy = errors.New("the snapshot has no intact copy")

// Obtain calls use with the first of some copies that is readable.
func (x Fetcher) Obtain(ctx context.Context, copies []StoredCopy, how Transfer, use useCopy) error {
	var failure error
	for _, c := range copies {
		hasArrived := false
		deliver := func(subvolume receive.Received) error {
			hasArrived = true
			return use(c, subvolume)
		}
		err := x.withCopy(ctx, c, how, deliver)
		if how == AsIncrement && !hasArrived && !c.IsAtHand() && places.IsSendFailure(err) {
			x.Log.Warn("incremental fetch failed; fetching the whole snapshot", "share", c.Shelf.ShareName(), "snapshot", c.Name, "err", err)
			err = x.withCopy(ctx, c, InFull, deliver)
		}
		switch {
		case ctx.Err() == nil && errors.Is(err, places.ErrUnreadable):
			x.noteDamage(ctx, c, err)
			how = InFull
		case hasArrived || ctx.Err() != nil: // another copy would end in the same way
			return err
		case failure == nil:
			failure = err
		}
	}
	if len(copies) > 0 && x.Finder.AwaitLate() {
		return x.Obtain(ctx, x.Finder.intactCopiesOf(copies[0].Snapshot), how, use)
	}
	return cmp.Or(failure, ErrNoIntactCopy)
}

func (x Fetcher) noteDamage(ctx context.Context, c StoredCopy, cause error) {
	x.Finder.noteUnreadable(c)
	isReplicaHere := c.Shelf != nil && c.IsAtHand() // other holders record what they cannot send
	if isReplicaHere && !errors.As(cause, new(unreadableError)) {
		cause = x.ReadAll(ctx, c.Local)
	}
	if damaged, isLocated := errors.AsType[unreadableError](cause); isLocated && isReplicaHere {
		x.NoteUnreadable(ctx, catalog.Unreadable{Pool: x.Pool, Replica: c.Shelf.Stored.Replica, Origin: c.Origin, Path: damaged.path})
	}
	if tasks := c.source.Source.Tasks; len(tasks) > 0 {
		event.SnapshotDamaged(tasks[0], c.Name).Publish(x.Log)
	}
}

// withCopy calls use with a subvolume in the pool that equals a copy, and protects it from deletion meanwhile.
func (x Fetcher) withCopy(ctx context.Context, c StoredCopy, how Transfer, use func(receive.Received) error) error {
	if !c.IsAtHand() {
		request := places.Order{
			Replica: c.Shelf.Replica, Name: c.Name, Origin: c.Origin, Into: x.Pool, Increment: how == AsIncrement, Progress: x.Progress.Count,
		}
		return c.Shelf.Holder.Fetch(ctx, request, use)
	}
	defer x.Catalog.InUse.Acquire(c.Local)()
	if _, err := x.Pool.Subvolume(c.Local); err != nil { // retention may just have deleted it
		return fmt.Errorf("find local snapshot %s: %w", c.Name, err)
	}
	if c.Shelf != nil {
		snapshots := c.Shelf.Stored.Snapshots
		return use(snapshots[slices.IndexFunc(snapshots, func(s receive.Received) bool { return s.UUID == c.Local })])
	}
	snap := c.source.Source
	unmodified, err := x.Pool.IsAsTaken(ctx, snap)
	if err != nil {
		return fmt.Errorf("check local snapshot %s: %w", c.Name, err)
	}
	if !unmodified {
		x.Finder.noteModified(c)
		return places.ErrUnreadable
	}
	return use(receive.Received{ID: snap.ID, UUID: snap.UUID, Dir: snap.Name})
}

// DamageError returns the error for the owner in place of ErrNoIntactCopy.
func (f *Finder) DamageError(s model.Snapshot, subject string) error {
	return cmp.Or(f.checkIntact(s, subject), error(fail.NoSnapshotsFound(subject)))
}

// Hold makes at least one task keep an obtained snapshot, and returns its local UUID.
func (x Fetcher) Hold(ctx context.Context, c StoredCopy, subvolume receive.Received, tasks ...string) (btrfs.UUID, error) {
	snap := c.source.Source
	if c.Shelf != nil {
		var err error
		snap, err = x.Catalog.In(x.Pool).HoldCopy(ctx, catalog.Entry{Snapshot: c.Snapshot, Received: subvolume}, tasks[0])
		if err != nil {
			return btrfs.UUID{}, fmt.Errorf("keep snapshot %s: %w", c.Name, err)
		}
		tasks = tasks[1:]
	}
	for _, name := range slices.DeleteFunc(slices.Clone(tasks), snap.HeldBy) {
		if err := x.Pool.HoldSnapshot(ctx, snap, name); err != nil {
			return btrfs.UUID{}, fmt.Errorf("keep snapshot %s for %s: %w", snap.Name, name, err)
		}
	}
	return snap.UUID, nil
}

// ReadAll reads every file of a local snapshot. It returns places.ErrUnreadable if one is damaged.
func (x Fetcher) ReadAll(ctx context.Context, snapshot btrfs.UUID) error {
	root, err := x.Pool.OpenUUID(snapshot)
	if errors.Is(err, syscall.EIO) {
		return unreadableError{"."}
	}
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	tree := digest.New(root, 0)
	x.Progress.Count(tree.Read)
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
