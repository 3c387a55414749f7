package nesting

import (
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/ignore"
)

// RestorePoint is the state of a share at one time, as far as some places have it. It is whole if the owner has chosen
// all of its gaps, and partial otherwise.
type RestorePoint struct {
	Root  model.Snapshot
	Parts []Part // at any depth, each before those inside it
}

// Gap says what the share had, and a subvolume of a restore point lacks. The values are those of the API.
type Gap string

// The gaps. The owner has chosen the last four.
const (
	NoGap Gap = ""

	PartMissing Gap = "missing" // the part was meant to be copied, but no copy of that state was found
	PartPaused  Gap = "paused"  // the same, because its tasks were disabled

	PartExcluded  Gap = "excluded"
	PartElsewhere Gap = "elsewhere" // only other places get the part
	PartOfTool    Gap = "tool"      // see model.Part.IsOfTool
	IgnoredFiles  Gap = "ignored_files"
)

// Gap returns what p lacks itself. The parts inside it have their own gaps.
func (p Part) Gap() Gap {
	switch {
	case p.State == Found && p.Snapshot.IsFiltered():
		return IgnoredFiles
	case p.State == Found:
		return NoGap
	case p.State == Missing:
		return PartMissing
	case p.Elsewhere:
		return PartElsewhere
	case p.Record.Paused:
		return PartPaused
	case p.Record.IsOfTool():
		return PartOfTool
	default:
		return PartExcluded
	}
}

// Lacking returns the parts whose gaps make the restore point partial.
func (rp RestorePoint) Lacking() []Part {
	return slices.DeleteFunc(slices.Clone(rp.Parts), func(p Part) bool { return p.Gap() != PartMissing && p.Gap() != PartPaused })
}

// Subvolumes returns the share itself, at the path ".", followed by its parts.
func (rp RestorePoint) Subvolumes() []Part {
	root := Part{Path: ".", Share: rp.Root.Share, State: Found, Snapshot: rp.Root, Exact: true}
	return append([]Part{root}, rp.Parts...)
}

// At returns the subvolume with a path.
func (rp RestorePoint) At(path string) (Part, bool) {
	all := rp.Subvolumes()
	i := slices.IndexFunc(all, func(p Part) bool { return p.Path == path })
	if i < 0 {
		return Part{}, false
	}
	return all[i], true
}

// ContentOf returns the content of some subvolumes of a restore point, taken together.
func ContentOf(subvolumes []Part) model.Content {
	all := model.CopiedSubvolume{Remainder: ignore.NoFiles}
	found := map[btrfs.UUID]model.CopiedSubvolume{}
	for _, part := range subvolumes {
		if part.State == Found {
			found[part.Snapshot.Origin] = model.CopiedSubvolume{Remainder: part.Snapshot.Provenance.Remainder}
		}
		if part.State == Found || part.State == Missing {
			all.Parts = append(all.Parts, part.Snapshot.Origin)
		}
	}
	return model.ContentOf(all, func(origin btrfs.UUID) (model.CopiedSubvolume, bool) {
		copied, isFound := found[origin]
		return copied, isFound
	})
}
