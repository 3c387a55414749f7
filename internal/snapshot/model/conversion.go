package model

import (
	"encoding/json"
	"slices"

	"btrmesh/btrfs"
)

// A place keeps the last snapshot that has a converted folder until it has a whole copy of the subvolume that took the
// files, or the owner excludes that subvolume. The rule goes by identity alone. Every later snapshot repeats the record
// of the conversion, so it does not matter where the subvolume is now, or whether it still exists.

// Conversion records that "share convert" has moved the files of a folder into a new subvolume.
type Conversion struct {
	Folder string     `json:"folder"` // relative to the share, at that time
	Share  btrfs.UUID `json:"share"`  // the new subvolume
}

// MaxConversionBytes is the part of MaxProvenanceBytes that the conversions of a subvolume may take.
const MaxConversionBytes = 24 << 10

// ConversionsFit reports whether a snapshot can record the conversions of all the folders.
func ConversionsFit(folders []string) bool {
	var conversions []Conversion
	for _, folder := range folders {
		conversions = append(conversions, Conversion{Folder: folder, Share: btrfs.UUID{1}})
	}
	text, err := json.Marshal(conversions)
	return err == nil && storedBytes(string(text)) <= MaxConversionBytes
}

// ConversionTo returns the conversion that made a subvolume.
func (p Provenance) ConversionTo(share btrfs.UUID) (Conversion, bool) {
	i := slices.IndexFunc(p.Conversions, func(c Conversion) bool { return c.Share == share })
	if i < 0 {
		return Conversion{}, false
	}
	return p.Conversions[i], true
}

// departed returns the conversions whose subvolumes are no longer parts.
func (p Provenance) departed() []Conversion {
	return slices.DeleteFunc(slices.Clone(p.Conversions), func(c Conversion) bool { return slices.ContainsFunc(p.Parts, c.made) })
}

// KeptForConversions returns the indexes of the snapshots that the rule keeps in a place. A restored share starts without
// records, so the last snapshot with the record stays too. history is ordered oldest first.
func KeptForConversions(history []Snapshot, place *Holdings) (kept []int) {
	for i, s := range history {
		isNewest := i == len(history)-1
		for _, c := range s.Provenance.Conversions {
			isRepeated := !isNewest && c.isRecordedIn(history[i+1])
			if isRepeated || place.HasWhole(c.Share) || c.isExcludedIn(history) {
				continue
			}
			last := c.lastWithFolder(history[:i+1])
			if last >= 0 {
				kept = append(kept, last)
			}
			mayHaveFolder := last >= 0 || place.wasFolder[s.Share] // the share around s may have it
			if mayHaveFolder && !isNewest {
				kept = append(kept, i)
			}
		}
	}
	slices.Sort(kept)
	return slices.Compact(kept)
}

// LastAsFolder returns the index of the last intact snapshot from before a part became a subvolume, or -1, and the path
// that a folder with its files had. history is ordered oldest first, and ends with a snapshot that lists the part.
func LastAsFolder(history []Snapshot, part Part) (index int, folder string) {
	if len(history) == 0 {
		return -1, part.Path
	}
	if c, isRecorded := history[len(history)-1].Provenance.ConversionTo(part.Share); isRecorded {
		return c.lastWithFolder(history), c.Folder
	}
	return LastBeforeMissing(history, part, func(Part) bool { return false }), part.Path
}

func (c Conversion) isRecordedIn(s Snapshot) bool {
	return slices.Contains(s.Provenance.Conversions, c)
}

// lastWithFolder returns the index of the last intact snapshot from before c, or -1. history ends with one that records c.
func (c Conversion) lastWithFolder(history []Snapshot) int {
	first := slices.IndexFunc(history, c.isRecordedIn)
	for i, s := range slices.Backward(history[:first]) {
		if s.IsIntact() && s.IsOfSameShare(history[first]) {
			return i
		}
	}
	return -1
}

// isExcludedIn reports whether the last snapshot that lists the subvolume excludes it.
func (c Conversion) isExcludedIn(history []Snapshot) bool {
	for _, s := range slices.Backward(history) {
		if i := slices.IndexFunc(s.Provenance.Parts, c.made); i >= 0 {
			return !s.Provenance.Parts[i].IsWanted()
		}
	}
	return false
}

func (c Conversion) made(part Part) bool { return part.Share == c.Share }
