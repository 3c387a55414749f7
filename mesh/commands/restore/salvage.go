package restore

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/replication/places"
)

// salvage creates one subvolume with the readable files of a snapshot that has no intact copy.
func (a *Assembling) salvage(ctx context.Context, s model.Snapshot, at string) error {
	copies := a.Finder.copiesOf(s.Origin)
	if len(copies) == 0 {
		return fail.NoSnapshotsFound(path.Join(a.Subject, at))
	}
	salvage := a.copyReadable
	if copies[0].IsAtHand() && (len(copies) == 1 || a.Purpose == ForPromotion) {
		copies = copies[:1]
		salvage = a.removeDamaged
	}
	skipped, err := salvage(ctx, copies, at)
	if err != nil {
		return err
	}
	mayBeIntact := slices.ContainsFunc(copies, func(c StoredCopy) bool { return c.Condition != model.Damaged })
	if skipped.IsZero() && mayBeIntact {
		a.Notices = append(a.Notices, finding.Notice{Part: PartName(at), Finding: finding.InDoubt{}})
	}
	skipped.More = skipped.More || (skipped.IsZero() && !mayBeIntact) // the record of the damage may name no files
	a.Skipped.Add(skipped.Below(at))
	return nil
}

// removeDamaged snapshots the first copy, which is in the pool, and deletes the damaged files from the
// result. Unlike a copy of the files, that can be replicated incrementally.
func (a *Assembling) removeDamaged(ctx context.Context, copies []StoredCopy, at string) (browse.Skipped, error) {
	c := copies[0]
	defer a.Catalog.InUse.Acquire(c.Local)()
	skipped, err := a.readFiles(ctx, copies, at, nil)
	if err != nil {
		return browse.Skipped{}, err
	}
	err = a.withCopy(ctx, c, InFull, func(subvolume receive.Received) error { return a.snapshot(ctx, c, subvolume, at) })
	if err != nil {
		return browse.Skipped{}, err
	}
	for _, name := range skipped.Paths() {
		if err := a.assembly.Remove(path.Join(at, name)); err != nil {
			return browse.Skipped{}, fmt.Errorf("remove a damaged file: %w", err)
		}
	}
	return skipped, nil
}

// copyReadable fills a new subvolume with each file that one of the copies has intact.
func (a *Assembling) copyReadable(ctx context.Context, copies []StoredCopy, at string) (browse.Skipped, error) {
	uuid, err := a.assembly.AddEmpty(at)
	if err != nil {
		return browse.Skipped{}, err
	}
	root, err := a.assembly.Open(at)
	if err != nil {
		return browse.Skipped{}, fmt.Errorf("open the new subvolume: %w", err)
	}
	defer root.Close() //nolint:errcheck // opened for reading
	skipped, err := a.readFiles(ctx, copies, at, root)
	if err != nil {
		return browse.Skipped{}, err
	}
	a.Placed = append(a.Placed, Placed{Path: at, Snapshot: copies[0].Snapshot, copy: copies[0], UUID: uuid})
	return skipped, nil
}

// readFiles salvages all files of the copies of one snapshot.
func (a *Assembling) readFiles(ctx context.Context, copies []StoredCopy, at string, into *os.File) (browse.Skipped, error) {
	top, release := a.openDirectory(ctx, copies, path.Join(a.Subject, at), ".")
	defer release()
	return top.Salvage(ctx, into)
}

// openDirectory gives access to a directory in the copies of one snapshot of a share, until release is called.
func (x Fetcher) openDirectory(ctx context.Context, copies []StoredCopy, share, dir string) (_ browse.Directory, release func()) {
	d := browse.Directory{Share: share, Path: dir}
	var releases []func()
	for _, c := range copies {
		d.Snapshot = c.Origin
		if c.IsAtHand() {
			store := &browse.Local{Open: x.Pool.OpenUUID, Acquire: x.Catalog.InUse.Acquire}
			store.Add(browse.SnapshotOf(c.Snapshot), c.Local)
			d.Locations = append(d.Locations, browse.Location{Appliance: x.Name(), Pool: x.Pool.Name, Store: store})
			continue
		}
		location, leave := x.openShelf(ctx, c.Shelf)
		releases = append(releases, leave)
		d.Locations = append(d.Locations, location)
	}
	return d, func() {
		for _, leave := range releases {
			leave()
		}
	}
}

// openShelf gives access to the files of a replica, until release is called.
func (x Fetcher) openShelf(ctx context.Context, at *Shelf) (_ browse.Location, release func()) {
	if visit, isVisited := at.Holder.(*places.Visit); isVisited {
		return visit.Files(at.Copy), func() {}
	}
	return x.Files(ctx, at.Copy)
}

// PartName returns the value of Notice.Part for a path of a share.
func PartName(at string) string {
	if at == "." {
		return ""
	}
	return at
}

// Incomplete returns the error for a share that lacks damaged files or parts, or nil.
func (b Built) Incomplete(share string) error {
	switch {
	case !b.Skipped.IsZero():
		e := b.Skipped.Explain(share)
		for _, part := range b.unplaced {
			e = e.Fact("other data is in the way of the nested subvolume %s", part)
		}
		return e
	case len(b.unplaced) > 0:
		return fail.PartsNotPlaced(phrase.Of(share), b.unplaced)
	}
	return nil
}
