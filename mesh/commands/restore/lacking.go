package restore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/finding"
)

// The newest snapshots can lack files that the share still had: those that a vault ignores, and those that have moved into a
// subvolume whose copy is older. A restore of the newest state adds both kinds from earlier snapshots.

// addsLacking reports whether o asks for all files, rather than for one snapshot as it is.
func (o *Order) addsLacking() bool {
	isTest := o.Purpose == ForTest || o.isDiscarded
	return o.Snapshot.IsNewest() && !o.Snapshot.IsLiteral && !isTest && o.Purpose != ForRollback
}

// AddLacking adds those files to the subvolumes that were made from p, and notes the result in placed. open returns the top
// of a subvolume. The share matters more, so a failure is only a notice.
func (o *Order) AddLacking(ctx context.Context, p Planned, placed []Placed, open func(at string) (*os.File, error)) (notices []finding.Notice) {
	if !o.addsLacking() {
		return nil
	}
	for i, one := range placed {
		part, _ := p.At(one.Path)
		r := refill{Order: o, part: part, placed: &placed[i], name: path.Join(o.As, one.Path)}
		deleted, err := r.run(ctx, p, open)
		if len(deleted) > 0 {
			notices = append(notices, finding.Notice{Part: PartName(one.Path), Finding: finding.DeletedFilesAdded{Paths: deleted}})
		}
		if err != nil {
			notices = append(notices, finding.Of(finding.FilesNotAdded{Share: o.Pool.Name + ":" + r.name, Problem: Reason(err)}))
		}
	}
	return notices
}

// refill completes one new subvolume.
type refill struct {
	*Order
	part   nesting.Part
	placed *Placed
	name   string
	dir    string // leads to its top while run lasts
}

// run returns the deleted paths that it has brought back.
func (r refill) run(ctx context.Context, p Planned, open func(at string) (*os.File, error)) (deleted []string, _ error) {
	since, err := r.mixedSince(p, r.part.Snapshot)
	if err != nil {
		return nil, err
	}
	donors := r.donorsOf(r.part, r.placed.Snapshot)
	if since.IsZero() && len(donors) == 0 {
		return nil, nil
	}
	top, err := open(r.placed.Path)
	if errors.Is(err, errors.ErrUnsupported) { // the pool has no files to look at
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", r.name, err)
	}
	defer top.Close() //nolint:errcheck // opened for reading
	// An assembly has no path that a restore of files would accept.
	r.dir = fmt.Sprintf("/proc/self/fd/%d", top.Fd())
	if !since.IsZero() {
		deleted, err = r.addDeleted(ctx, since) // first, because it needs the times of the directories
	}
	return deleted, errors.Join(err, r.addIgnored(ctx, donors))
}

// browser reads the selected snapshots in some locations. With isLive, its restores write into the subvolume.
func (r refill) browser(locations []browse.Location, selects func(browse.Snapshot) bool, isLive bool) *browse.Browser {
	locations = slices.Clone(locations)
	for i, at := range locations {
		locations[i].Store = selectedStore{at.Store, selects}
	}
	share := browse.Share{Name: r.name, Addresses: []string{r.name}, Locations: func(context.Context) []browse.Location { return locations }}
	if isLive {
		share.Dir = r.dir
	}
	return &browse.Browser{Shares: []browse.Share{share}, Root: true, Now: r.Now(), Log: r.Log}
}

// selectedStore hides some snapshots of a store.
type selectedStore struct {
	browse.Store
	selects func(browse.Snapshot) bool
}

func (s selectedStore) Snapshots(ctx context.Context) ([]browse.Snapshot, error) {
	all, err := s.Store.Snapshots(ctx)
	return slices.DeleteFunc(slices.Clone(all), func(snap browse.Snapshot) bool { return !s.selects(snap) }), err
}

// restorePaths adds the missing entries at and below some escaped paths.
func (r refill) restorePaths(ctx context.Context, b *browse.Browser, paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	r.Progress.Step("%s: adding files from earlier snapshots", r.name)
	req := fileapi.RestoreFile{
		Path: shell.EscapePath(r.name), Only: paths, SkipMoved: new(false), AllowMissing: true, SkipDamaged: r.Accept.Damage,
	}
	return b.Restore(ctx, req, func(fileapi.FileRestore) error { return nil })
}

// eachEntry calls visit for the entries of all pages, with their unescaped paths.
func eachEntry(page func(after string) (fileapi.FileList, error), visit func(name string, e fileapi.FileEntry)) error {
	for after := ""; ; {
		list, err := page(after)
		if err != nil {
			return err
		}
		for _, e := range list.Entries {
			visit(shell.UnescapePath(e.Path), e)
		}
		if after = list.Next; after == "" {
			return nil
		}
	}
}

// partPaths returns the places that other subvolumes have in any of some snapshots. Files there would be in their way.
func (r refill) partPaths(snapshots ...model.Snapshot) (paths []string) {
	if r.name == btrfs.TopName { // its records do not list the shares
		for _, at := range r.Finder.Shelves {
			paths = append(paths, at.ShareName())
		}
	}
	for _, s := range snapshots {
		paths = append(paths, s.Provenance.PartPaths()...)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func isInAny(dirs []string, name string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return nesting.Contains(dir, name) })
}
