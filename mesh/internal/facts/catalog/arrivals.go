package catalog

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/snapshot/ignore"
	"btrmesh/internal/snapshot/model"
)

// arrivals indexes the unmodified snapshots that one source has sent.
type arrivals struct {
	origins  map[btrfs.UUID]bool
	enclosed map[btrfs.UUID]bool                  // the origins that a snapshot requires as its parts
	fileless map[btrfs.UUID]model.CopiedSubvolume // the filtered snapshots without a file, by origin
}

func newArrivals() *arrivals {
	return &arrivals{
		origins: map[btrfs.UUID]bool{}, enclosed: map[btrfs.UUID]bool{},
		fileless: map[btrfs.UUID]model.CopiedSubvolume{},
	}
}

func (a *arrivals) add(got receive.Received, provenance model.Provenance) {
	copied := copiedSubvolume(provenance)
	if copied.Remainder != ignore.SomeFiles {
		a.fileless[got.Snapshot] = copied
	}
	for _, origin := range copied.Parts {
		a.enclosed[origin] = true
	}
	a.origins[got.Snapshot] = true
}

// lastWithFiles returns the index of the last intact snapshot with files and the rule that keeps it, if the newest cannot
// replace it. Otherwise the index is -1. A part that came with the share around it may be ignored like any folder.
func (a *arrivals) lastWithFiles(history []model.Snapshot) (index int, rule string) {
	newest := history[len(history)-1]
	if a.enclosed[newest.Origin] {
		return -1, ""
	}
	switch a.contentOf(newest) {
	case model.Emptied:
		rule = ruleIgnoredFiles
	case model.AwaitsPart:
		rule = ruleMissingPart
	case model.HoldsFiles, model.NothingToCopy:
		return -1, ""
	}
	for i, s := range slices.Backward(history) {
		if s.IsIntact() && a.contentOf(s) == model.HoldsFiles {
			return i, rule
		}
	}
	return -1, ""
}

func (a *arrivals) contentOf(s model.Snapshot) model.Content {
	return model.ContentOf(copiedSubvolume(s.Provenance), func(origin btrfs.UUID) (model.CopiedSubvolume, bool) {
		return a.fileless[origin], a.origins[origin]
	})
}

// copiedSubvolume identifies the parts by their origins.
func copiedSubvolume(p model.Provenance) model.CopiedSubvolume {
	copied := model.CopiedSubvolume{Remainder: p.Remainder}
	for _, part := range p.RequiredParts() {
		copied.Parts = append(copied.Parts, part.Snapshot)
	}
	return copied
}
