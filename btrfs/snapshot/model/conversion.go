package model

import (
	"encoding/json"
	"slices"

	"btrmesh/btrfs"
)

// Conversion records that "share convert" has moved the files of a folder into a new subvolume. Every later snapshot
// repeats the record, so it does not matter where the subvolume is now, or whether it still exists.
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

// Departed returns the conversions whose subvolumes are no longer parts. They have been moved away or deleted.
func (p Provenance) Departed() []Conversion {
	return slices.DeleteFunc(slices.Clone(p.Conversions), func(c Conversion) bool { return slices.ContainsFunc(p.Parts, c.made) })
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

func (c Conversion) made(part Part) bool { return part.Share == c.Share }
