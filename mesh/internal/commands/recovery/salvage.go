package recovery

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/files/browse"
	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/text/fail"
	"btrmesh/mesh/internal/replication/places"
)

// salvage creates one subvolume with the readable files of a snapshot that has no intact copy.
func (a *assembling) salvage(ctx context.Context, s model.Snapshot, at string) error {
	copies := a.finder.copiesOf(s.Origin)
	if len(copies) == 0 {
		return fail.NoSnapshotsFound(path.Join(a.subject, at))
	}
	salvage := a.copyReadable
	if copies[0].isAtHand() && (len(copies) == 1 || a.purpose == forPromotion) {
		copies = copies[:1]
		salvage = a.removeDamaged
	}
	skipped, err := salvage(ctx, copies, at)
	if err != nil {
		return err
	}
	mayBeIntact := slices.ContainsFunc(copies, func(c storedCopy) bool { return c.Condition != model.Damaged })
	if skipped.IsZero() && mayBeIntact {
		a.notices = append(a.notices, Notice{Kind: InDoubt, Part: partName(at)})
	}
	skipped.More = skipped.More || (skipped.IsZero() && !mayBeIntact) // an older release names no files
	a.skipped.Add(skipped.Below(at))
	return nil
}

// removeDamaged snapshots the first copy, which is in the pool, and deletes the damaged files from the
// result. Unlike a copy of the files, that can be replicated incrementally.
func (a *assembling) removeDamaged(ctx context.Context, copies []storedCopy, at string) (browse.Skipped, error) {
	c := copies[0]
	defer a.Catalog.InUse.Acquire(c.Local)()
	skipped, err := a.readFiles(ctx, copies, at, nil)
	if err != nil {
		return browse.Skipped{}, err
	}
	err = a.withCopy(ctx, c, inFull, func(subvolume receive.Received) error { return a.snapshot(ctx, c, subvolume, at) })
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
func (a *assembling) copyReadable(ctx context.Context, copies []storedCopy, at string) (browse.Skipped, error) {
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
	a.placed = append(a.placed, placed{path: at, snapshot: copies[0].Snapshot, copy: copies[0], uuid: uuid})
	return skipped, nil
}

// readFiles calls browse.Salvage for the copies of one snapshot.
func (a *assembling) readFiles(ctx context.Context, copies []storedCopy, at string, into *os.File) (browse.Skipped, error) {
	var locations []browse.Location
	for _, c := range copies {
		if c.isAtHand() {
			store := &browse.Local{Open: a.pool.OpenUUID, Acquire: a.Catalog.InUse.Acquire}
			store.Add(browse.SnapshotOf(c.Snapshot), c.Local)
			locations = append(locations, browse.Location{Appliance: a.Name(), Pool: a.pool.Name, Store: store})
			continue
		}
		if visit, isVisited := c.shelf.holder.(*places.Visit); isVisited {
			locations = append(locations, visit.Files(c.shelf.Copy))
			continue
		}
		location, release := a.Files(ctx, c.shelf.Copy)
		defer release()
		locations = append(locations, location)
	}
	return browse.Salvage(ctx, path.Join(a.subject, at), locations, copies[0].Origin, into)
}

// partName returns the value of Notice.Part for a path of a share.
func partName(at string) string {
	if at == "." {
		return ""
	}
	return at
}

// incomplete returns the error for a share that lacks damaged files or parts, or nil.
func (b built) incomplete(share string) error {
	switch {
	case !b.skipped.IsZero():
		e := fail.FilesSkipped(share, b.skipped.Files, b.skipped.More)
		for _, part := range b.unplaced {
			e = e.Fact("other data is in the way of the nested subvolume %s", part)
		}
		return e
	case len(b.unplaced) > 0:
		return fail.PartsNotPlaced(share, b.unplaced)
	}
	return nil
}
