package fileapi

import (
	"path"
	"strings"

	"btrmesh/internal/seq"
)

// appleDoublePrefix starts the name of the file in which a Mac keeps the tags of another.
const appleDoublePrefix = "._"

// MayBeCompanion reports whether e is named like a file with a Mac's tags.
func (e FileEntry) MayBeCompanion() bool {
	return e.Type == FileRegular && strings.HasPrefix(e.Name, appleDoublePrefix)
}

// WithoutCompanions leaves out each ._NAME whose NAME is among the entries, because it returns with that.
func WithoutCompanions(entries []FileEntry) []FileEntry {
	isListed := map[string]bool{}
	for _, e := range entries {
		isListed[e.Path] = true
	}
	return seq.Filter(entries, func(e FileEntry) bool {
		dir, name := path.Split(e.Path)
		return !e.MayBeCompanion() || !isListed[dir+strings.TrimPrefix(name, appleDoublePrefix)]
	})
}
