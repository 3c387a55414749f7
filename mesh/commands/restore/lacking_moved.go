package restore

import (
	"context"
	"os"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
)

// A file that moves into another subvolume looks deleted. If only its old subvolume was copied afterwards, no newest snapshot
// has it. So the files that were deleted after the oldest restored state return too.

// checksOf returns the value of Planned.Checks. After an attack it goes by the newest snapshots, which stay pinned.
func (f *Finder) checksOf(c Choice) (checks []model.Check) {
	subvolumes := c.Subvolumes()
	if _, isAttacked := c.attacked["."]; isAttacked {
		subvolumes = subvolumes[:1]
	}
	for _, part := range seq.Filter(subvolumes, func(p nesting.Part) bool { return p.State == nesting.Found }) {
		newest, isAttacked := c.attacked[part.Path]
		if !isAttacked {
			newest = part.Snapshot
		}
		asOf := f.lastCurrent(newest)
		if asOf.IsZero() {
			continue
		}
		if outer, found := c.At(part.Outer); found && part.Exact {
			asOf = latest(asOf, outer.Snapshot.Taken)
		}
		checks = append(checks, model.Check{Share: part.Snapshot.Share, AsOf: asOf})
	}
	return checks
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// lastCurrent returns the last time at which a subvolume is known to have been in the state of s. It returns zero for an archive
// and for a deleted share, into which nothing can move.
func (f *Finder) lastCurrent(s model.Snapshot) time.Time {
	inv := f.Reported()
	last := s.Taken
	for _, at := range f.Shelves {
		if at.Copy.Share != s.Share || model.Compare(inv.Position(at.Copy), s.Position()).InTime() != model.Same {
			continue
		}
		if at.Task.ReadOnly || (at.Copy.Inherited && at.Task.IsGone()) {
			return time.Time{}
		}
		last = latest(last, inv.AsOf(at.Copy), f.checkedInVault(at))
		if at.Task.Base == at.Copy.Snapshot {
			last = latest(last, at.Task.AsOf)
		}
	}
	return last
}

// checkedInVault returns the last time at which the other snapshots in a vault say that a replica was current, or zero.
func (f *Finder) checkedInVault(replica *Shelf) (last time.Time) {
	if !model.IsVault(replica.Copy.PoolName) {
		return time.Time{}
	}
	for _, at := range f.Shelves {
		if at == replica || at.Copy.ID.Pool != replica.Copy.ID.Pool {
			continue
		}
		if snapshots := f.load(at); len(snapshots) > 0 {
			last = latest(last, snapshots[len(snapshots)-1].Provenance.Others.AsOf(replica.Copy.Share))
		}
	}
	return last
}

// mixedSince returns the time after which the deletions up to s may have been moves, or zero if there can be none.
func (o *Order) mixedSince(p Planned, s model.Snapshot) (time.Time, error) {
	checks := slices.Concat(p.Checks, o.Recovered)
	if len(o.Recovered) > 0 { // an earlier command may have recovered further shares
		restorations, err := o.Catalog.In(o.Pool).Restorations()
		if err != nil {
			return time.Time{}, err
		}
		for _, other := range seq.Filter(restorations, func(r model.Restoration) bool { return r.RecoveredAt.After(s.Taken) }) {
			checks = append(checks, model.Check{Share: other.Of, AsOf: other.AsOf})
		}
	}
	checks = seq.Filter(checks, func(c model.Check) bool { return c.Share != s.Share })
	if len(checks) == 0 {
		return time.Time{}, nil
	}
	since := slices.MinFunc(checks, func(a, b model.Check) int { return a.AsOf.Compare(b.AsOf) }).AsOf
	if mayFollow := since.Before(s.Taken.Add(time.Second)) && !since.Equal(s.Taken); !mayFollow { // its time is rounded down
		return time.Time{}, nil
	}
	return since, nil
}

// addDeleted brings back the paths that were deleted after a time, and returns them.
func (r refill) addDeleted(ctx context.Context, since time.Time) ([]string, error) {
	chosen := r.part.Snapshot
	history := seq.Filter(r.historyUpTo(r.part), func(s model.Snapshot) bool { return s.Share == chosen.Share && !s.Provenance.Unfinished })
	var start time.Time // of the state that was current then
	for i, s := range slices.Backward(history) {
		if !s.Taken.After(since) && s.Origin != chosen.Origin {
			start = s.Taken
			history = history[i:]
			break
		}
	}
	isWanted := map[btrfs.UUID]bool{}
	for _, s := range history {
		isWanted[s.Origin] = true
	}
	selects := func(s browse.Snapshot) bool {
		return isWanted[s.Origin] || (s.Batch && s.Share == chosen.Share && !s.Taken.Before(start) && s.Taken.Before(chosen.Taken))
	}
	locations, release := r.locationsOf(ctx, chosen.Share)
	defer release()
	paths, err := r.listDeleted(ctx, r.browser(locations, selects, false), since, r.partPaths(history...))
	if err != nil {
		return nil, err
	}
	if err := r.restorePaths(ctx, r.browser(locations, selects, true), paths); err != nil {
		return nil, err
	}
	return paths, nil
}

// listDeleted returns the escaped paths that the newest snapshot of b lacks, unless they have moved within it or were gone by a time.
func (r refill) listDeleted(ctx context.Context, b *browse.Browser, since time.Time, parts []string) (paths []string, _ error) {
	root, err := os.OpenRoot(r.dir)
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	err = eachEntry(func(after string) (fileapi.FileList, error) {
		return b.List(ctx, fileapi.ListFiles{
			Path: shell.EscapePath(r.name), Deleted: true, Recursive: true, Moves: true, After: after, Limit: fileapi.MaxFilePage,
		})
	}, func(name string, e fileapi.FileEntry) {
		if e.MovedTo == "" && !isInAny(parts, name) && hasChangedAbove(root, name, since) {
			paths = append(paths, e.Path)
		}
	})
	return paths, err
}

// hasChangedAbove reports whether the nearest directory above a missing path was modified after a time. That dates a deletion
// more closely than the snapshots do, which matters if one round of runs has reached all shares a moment apart.
func hasChangedAbove(tree *os.Root, name string, since time.Time) bool {
	for dir := name; dir != "."; {
		dir = path.Dir(dir)
		if info, err := tree.Lstat(dir); err == nil {
			return info.IsDir() && info.ModTime().After(since)
		}
	}
	return false
}

// locationsOf opens the places that have answered with snapshots of a subvolume, cheapest first, until release is called.
func (x Fetcher) locationsOf(ctx context.Context, share btrfs.UUID) (locations []browse.Location, release func()) {
	own := &browse.Local{Open: x.Pool.OpenUUID, Acquire: x.Catalog.InUse.Acquire}
	for _, e := range x.Finder.Own {
		if e.Share == share && e.IsUnmodified() {
			own.Add(browse.SnapshotOf(e.Snapshot), e.Local)
		}
	}
	locations = append(locations, browse.Location{Appliance: x.Name(), Pool: x.Pool.Name, Store: own})
	shelves := seq.Filter(x.Finder.Shelves, func(at *Shelf) bool { return at.HasShare(share) && len(at.Snapshots) > 0 })
	slices.SortStableFunc(shelves, func(a, b *Shelf) int {
		return x.Finder.distance(StoredCopy{Shelf: a}) - x.Finder.distance(StoredCopy{Shelf: b})
	})
	var releases []func()
	for _, at := range shelves {
		location, leave := x.openShelf(ctx, at)
		locations = append(locations, location)
		releases = append(releases, leave)
	}
	return locations, func() {
		for _, leave := range releases {
			leave()
		}
	}
}
