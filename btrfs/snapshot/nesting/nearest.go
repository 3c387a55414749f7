package nesting

import (
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
)

// Nearest returns the snapshot that best stands in for a part that outer lacks: the part's last usable one before outer, or else
// its first. It reports false if there is none.
func Nearest(library Library, outer model.Snapshot, part model.Part) (model.Snapshot, bool) {
	history := seq.Filter(library.History(outer, part), func(s model.Snapshot) bool {
		return s.Share == part.Share && s.IsIntact() && !s.Provenance.Unfinished
	})
	if len(history) == 0 {
		return model.Snapshot{}, false
	}
	nearest := history[0]
	for _, s := range history {
		if !s.Taken.After(outer.Taken) {
			nearest = s
		}
	}
	return nearest, true
}
