package browse

import (
	"fmt"
	"path"
	"slices"

	"btrmesh/btrfs/filetree"
	"btrmesh/mesh/core/control"
)

func describeFile(e filetree.Entry) control.File {
	f := control.File{
		Path: control.EscapePath(e.Path), Name: control.EscapePath(path.Base(e.Path)), Type: control.FileSpecial,
		SizeBytes: e.Size, Mode: fmt.Sprintf("%04o", e.Permissions()), UID: e.UID, GID: e.GID,
		LinkTarget: control.EscapePath(e.Target),
	}
	if t := e.Modified.UTC(); t.Year() >= 1 && t.Year() <= 9999 { // the range of RFC 3339
		f.ModifiedAt = t
	}
	switch {
	case e.IsRegular():
		f.Type = control.FileRegular
	case e.IsDir():
		f.Type = control.FileDirectory
	case e.IsSymlink():
		f.Type = control.FileSymlink
	}
	return f
}

func (s sighting) describe() control.FileEntry {
	return control.FileEntry{File: describeFile(s.Entry), FileSnapshot: s.snapshot.describe(), MovedTo: control.EscapePath(s.movedTo)}
}

func (s *snapshot) describe() control.FileSnapshot {
	return control.FileSnapshot{Snapshot: s.name, TakenAt: s.taken.UTC(), Locations: locationNames(s.holders)}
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
