package browse

import (
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/shell"
)

func describeFile(e filetree.Entry) fileapi.File {
	f := fileapi.File{
		Path: shell.EscapePath(e.Path), Name: shell.EscapePath(path.Base(e.Path)), Type: fileapi.FileSpecial,
		SizeBytes: e.Size, Mode: fmt.Sprintf("%04o", e.Permissions()), UID: e.UID, GID: e.GID,
		LinkTarget: shell.EscapePath(e.Target),
	}
	if t := e.Modified.UTC(); t.Year() >= 1 && t.Year() <= 9999 { // the range of RFC 3339
		f.ModifiedAt = t
	}
	switch {
	case e.IsRegular():
		f.Type = fileapi.FileRegular
	case e.IsDir():
		f.Type = fileapi.FileDirectory
	case e.IsSymlink():
		f.Type = fileapi.FileSymlink
	}
	return f
}

func (s sighting) describe() fileapi.FileEntry {
	return fileapi.FileEntry{File: describeFile(s.Entry), FileSnapshot: s.snapshot.describe(), MovedTo: shell.EscapePath(s.movedTo)}
}

func (s *snapshot) describe() fileapi.FileSnapshot {
	return fileapi.FileSnapshot{Snapshot: s.name, TakenAt: s.taken.UTC(), Locations: locationNames(s.holders)}
}

// locationNames names each holder once, cheapest first.
func locationNames(holders []*holder) []string {
	names := []string{}
	for _, at := range slices.SortedFunc(slices.Values(holders), func(a, b *holder) int { return a.rank - b.rank }) {
		if !slices.Contains(names, at.String()) { // a place has a holder for each subvolume that has had the path
			names = append(names, at.String())
		}
	}
	return names
}
