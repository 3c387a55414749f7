package restore

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/facts/catalog"
	"btrmesh/state"
)

// SkipSavedStates makes the histories omit the snapshots that only a rollback has taken, of the state that it was about to
// replace. If that rollback was interrupted, its repetition would otherwise choose this very state as the latest.
func (f *Finder) SkipSavedStates() { f.saved = savedStates(f.Own, f.tasks) }

// savedStates returns the local UUIDs of the saved states among own, which is sorted by age.
func savedStates(own []catalog.Entry, tasks []state.Task) map[btrfs.UUID]bool {
	saved := map[btrfs.UUID]bool{}
	hasRecords := map[btrfs.UUID]bool{} // by share; the earliest releases wrote none
	for _, e := range own {
		if e.Origin != e.Local {
			continue
		}
		isRecorded := e.Provenance.Version != 0
		wasInterrupted := !isRecorded && hasRecords[e.Share]
		hasRecords[e.Share] = hasRecords[e.Share] || isRecorded
		isUsedByRun := e.IsUnsent() || slices.ContainsFunc(tasks, func(t state.Task) bool { return t.Base == e.Origin })
		if !isUsedByRun && (wasInterrupted || slices.ContainsFunc(e.Pins, model.Pin.SavesState)) {
			saved[e.Local] = true
		}
	}
	return saved
}
