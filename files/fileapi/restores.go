package fileapi

import "slices"

// FileRestores is the result of several restores, which may have ended early.
type FileRestores struct {
	Restored   []FileRestore
	Existing   []string     // requested paths that exist and were not overwritten
	Unfinished *FileRestore // the last progress of a restore that began and then failed or was cancelled
}

// CanUndo reports whether a snapshot holds files that were overwritten.
func (r FileRestores) CanUndo() bool {
	isSaved := func(one FileRestore) bool { return one.SavedSnapshot != "" }
	return slices.ContainsFunc(r.Restored, isSaved) || (r.Unfinished != nil && isSaved(*r.Unfinished))
}

// Count returns the number of requested paths that were restored.
func (r FileRestores) Count() (count int64) {
	for _, one := range r.Restored {
		if one.MissingOnly && one.SelectedPaths > 0 {
			count += one.SelectedPaths
		} else if !one.MissingOnly || one.MissingPaths > 0 {
			count++
		}
	}
	return count
}
