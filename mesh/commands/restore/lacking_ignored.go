package restore

import (
	"context"
	"os"
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/browse"
	"btrmesh/files/fileapi"
	"btrmesh/internal/ignore"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/finding"
)

// donorsOf returns the copies that may have files which the used copy of a subvolume ignores: the newest one with each other
// filter, up to a whole one.
func (o *Order) donorsOf(part nesting.Part, used model.Snapshot) (donors []StoredCopy) {
	if !used.IsFiltered() || !o.addsLacking() {
		return nil
	}
	isSeen := map[ignore.Filter]bool{used.Provenance.Ignored: true}
	for _, s := range slices.Backward(o.historyUpTo(part)) {
		if s.Share != used.Share || s.Provenance.Unfinished || used.Declines(s) {
			continue
		}
		for _, c := range seq.Filter(o.Finder.copiesOf(s.Origin), StoredCopy.isIntact) {
			if !c.IsFiltered() {
				return append(donors, c)
			}
			if !isSeen[c.Provenance.Ignored] {
				isSeen[c.Provenance.Ignored] = true
				donors = append(donors, c)
			}
		}
	}
	return donors
}

// withFilterNotices adds to the notices of a subvolume what becomes of the files that its copy ignores.
func (o *Order) withFilterNotices(notices []finding.Notice, part nesting.Part, from StoredCopy) []finding.Notice {
	donors := o.donorsOf(part, from.Snapshot)
	if len(donors) == 0 {
		return append(notices, finding.Of(finding.Filtered{Ignored: from.Provenance.Ignored, Snapshot: from.lastUnfiltered()}))
	}
	notices = slices.DeleteFunc(notices, func(n finding.Notice) bool {
		work, _ := n.Finding.(finding.WorkElsewhere)
		isAdded := func(donor StoredCopy) bool { return !IsNamedBefore(donor.Name, work.Snapshot) }
		return work.Order != work.Order.InTime() && slices.ContainsFunc(donors, isAdded)
	})
	for _, donor := range donors {
		notices = append(notices, finding.Of(finding.IgnoredFilesAdded{
			Ignored: from.Provenance.Ignored, Snapshot: donor.Name, Place: o.placeOfCopy(donor),
		}))
	}
	return notices
}

// addIgnored adds from each donor the files that all newer copies ignore.
func (r refill) addIgnored(ctx context.Context, donors []StoredCopy) error {
	filters := []ignore.Filter{r.placed.Snapshot.Provenance.Ignored}
	for _, donor := range donors {
		if err := r.addIgnoredFrom(ctx, donor, filters); err != nil {
			return err
		}
		filters = append(filters, donor.Provenance.Ignored)
		if !donor.IsFiltered() {
			r.placed.completion = donor.Snapshot
		}
	}
	return nil
}

func (r refill) addIgnoredFrom(ctx context.Context, donor StoredCopy, filters []ignore.Filter) error {
	root, err := os.OpenRoot(r.dir)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	d, release := r.openDirectory(ctx, []StoredCopy{donor}, r.name, ".")
	defer release()
	isDonor := func(s browse.Snapshot) bool { return s.Origin == donor.Origin }
	stored := r.browser(d.Locations, isDonor, false)
	parts := r.partPaths(donor.Snapshot, r.part.Snapshot)
	var paths []string
	var last string // stands for its contents
	err = eachEntry(func(after string) (fileapi.FileList, error) {
		return stored.Find(ctx, fileapi.FindFiles{Path: shell.EscapePath(r.name), Pattern: "*", After: after, Limit: fileapi.MaxFilePage})
	}, func(name string, e fileapi.FileEntry) {
		keepsIt := func(f ignore.Filter) bool { return f.PatternFor(name) == "" && !isInCache(root, f, name) }
		if !nesting.Contains(last, name) && !isInAny(parts, name) && !slices.ContainsFunc(filters, keepsIt) {
			last = name
			paths = append(paths, e.Path)
		}
	})
	if err != nil {
		return err
	}
	return r.restorePaths(ctx, r.browser(d.Locations, isDonor, true), paths)
}

// isInCache reports whether a filter leaves out a path because of a tag in the tree.
func isInCache(tree *os.Root, f ignore.Filter, name string) bool {
	for dir := name; f.Caches && dir != "."; {
		dir = path.Dir(dir)
		if _, err := tree.Lstat(path.Join(dir, ignore.CacheTag)); err == nil && f.HonoursTagIn(dir) {
			return true
		}
	}
	return false
}
