package newdisk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/browse"
	"btrmesh/mesh/commands/restore"
)

const (
	maxSamples = 3    // of Lacks
	pageSize   = 1000 // files per request
)

// Lacks describes the files of a snapshot that a copy does not have.
type Lacks struct {
	Count   int64
	Samples []string // the first of their paths
}

// lacksOf looks for each file of a stored snapshot in a live subvolume. It reads no file data.
func (s survey) lacksOf(ctx context.Context, subvolume btrfs.Share, at *restore.Shelf, snapshot model.Snapshot) (Lacks, error) {
	location, release := s.Restores.Files(ctx, at.Copy)
	defer release()
	if location.Err != nil {
		return Lacks{}, location.Err
	}
	if _, err := location.Store.Snapshots(ctx); err != nil {
		return Lacks{}, err
	}
	root, err := s.disk.OpenUUID(subvolume.UUID)
	if err != nil {
		return Lacks{}, fmt.Errorf("open %s: %w", subvolume.Name, err)
	}
	defer root.Close() //nolint:errcheck // opened for reading
	live, err := filetree.New(root, 0)
	if err != nil {
		return Lacks{}, fmt.Errorf("open %s: %w", subvolume.Name, err)
	}
	var lacks Lacks
	query := browse.SearchQuery{Snapshots: []btrfs.UUID{snapshot.Origin}, Range: filetree.Range{Dir: ".", Recursive: true}, Limit: pageSize}
	for {
		page, err := location.Store.Search(ctx, query)
		if err != nil || len(page) == 0 {
			return lacks, err
		}
		for _, stored := range page {
			if stored.Problem != "" {
				return Lacks{}, errors.New(stored.Problem)
			}
			if err := lacks.check(live, stored.Entry); err != nil {
				return Lacks{}, err
			}
		}
		query.Range.After = page[len(page)-1].Entry.Path
	}
}

// check counts a stored entry if the live tree lacks it.
func (l *Lacks) check(live *filetree.Tree, stored filetree.Entry) error {
	if !stored.IsRegular() && !stored.IsSymlink() {
		return nil
	}
	present, err := live.Stat(stored.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err == nil && mayContinue(stored.Metadata, present.Metadata) {
		return nil
	}
	l.Count++
	if len(l.Samples) < maxSamples {
		l.Samples = append(l.Samples, stored.Path)
	}
	return nil
}

// mayContinue reports whether a file is a copy of a stored one, or a later version. A newer file that is shorter does not
// count, because an interrupted cp leaves one. Some tools keep only whole seconds.
func mayContinue(stored, present filetree.Metadata) bool {
	switch {
	case stored.IsSymlink():
		return present.IsSymlink()
	case !present.IsRegular():
		return false
	case present.Modified.Sec == stored.Modified.Sec:
		return present.Size == stored.Size
	default:
		return present.Modified.Sec > stored.Modified.Sec && present.Size >= stored.Size
	}
}
