package model

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/internal/shell"
)

// ProvenanceVersion is the format version of Provenance. Fields may be added without raising it.
const ProvenanceVersion = 1

// MaxProvenanceBytes limits an encoded Provenance, so that it fits into a wire frame and into
// snapshot.json.
const MaxProvenanceBytes = 40 << 10

// Provenance holds the facts that only the source knows when it takes a snapshot. They never change and
// travel with every copy; see At. It is zero for a snapshot that has no record, such as one adopted from another tool.
type Provenance struct {
	Version int `json:"version"`
	// ID is that of the share; see state.Share. It may be zero; see Snapshot.ShareID.
	ID btrfs.UUID `json:"id,omitzero"`

	// Sequence orders the snapshots of one subvolume. Zero is unknown. Equal values mean equal content, unless
	// Version is zero: the value is then the kernel's ctransid, which misses writes replayed after a power failure.
	Sequence uint64 `json:"sequence,omitempty"`
	// Inexact means that Sequence is that ctransid despite the Version, because the snapshot had no record when it was sent.
	Inexact bool `json:"inexact,omitempty"`
	// Forks records the restores that led to the subvolume.
	Forks Forks `json:"forks,omitempty"`
	// Epochs identifies the copy of the disk on which Sequence counts.
	Epochs Epochs `json:"epochs,omitempty"`
	// Repeats is the state that the subvolume was restored from, if no file has changed since.
	Repeats Point `json:"repeats,omitzero"`
	// Rollback is the last one that was made in place.
	Rollback Rollback `json:"rollback,omitzero"`
	// Unfinished means that the subvolume was being reverted, so its tree may mix two states. Such a snapshot is
	// never sent, and is restored only by name.
	Unfinished bool `json:"unfinished,omitempty"`
	// Interim means that it was taken only before or after a restore overwrote files, so it displaces no other snapshot.
	Interim bool `json:"interim,omitempty"`
	// Edited means that restic has made the snapshot from one in a vault, so it may lack files of the share.
	Edited bool `json:"edited,omitempty"`
	// Ignored describes the files that this copy leaves out. Only a copy in a vault, or a download of it, has any.
	Ignored ignore.Filter `json:"ignored,omitzero"`
	// Remainder says whether Ignored has left any file.
	Remainder ignore.Remainder `json:"remainder,omitempty"`
	// Gaps describes the files that the snapshot lacks because the source could not read them.
	Gaps btrfs.Gaps `json:"gaps,omitzero"`

	// Others says how current the other shares in the same vault were. Only a copy in a vault has it.
	Others Checks `json:"others,omitzero"`
	// Folders describes the plain directories above the subvolume; see [btrfs.ReadFolders].
	Folders []btrfs.Folder `json:"folders,omitempty"`

	// Conversions lists all that were ever made in the subvolume, whatever has become of their results.
	Conversions []Conversion `json:"conversions,omitempty"`
	// Converted lists the directories that those have emptied, for the parts that are still in their places.
	Converted []string `json:"converted,omitempty"`

	// Era changes when the source's clock jumps. Times of different eras are not comparable.
	Era int64 `json:"era,omitempty"`
	// UTCOffset is the source's time zone, in seconds east of UTC. Retention counts days in it.
	UTCOffset int `json:"utc_offset,omitempty"`

	// ListsParts reports whether Parts is complete. It is false for a snapshot without provenance, and
	// for a share with too many nested subvolumes to list. The parts of such a snapshot are the
	// snapshots of its set that have the same time.
	ListsParts bool   `json:"lists_parts,omitempty"`
	Parts      []Part `json:"parts,omitempty"`
}

// Part is a subvolume that was nested directly in a snapshot's share. Deeper subvolumes are parts of
// its own snapshot.
type Part struct {
	Path  string     `json:"path"` // relative to the share
	Share btrfs.UUID `json:"share"`
	// Snapshot is the Origin of the snapshot that was taken of it at the same time. It is zero if the
	// subvolume had no active task.
	Snapshot btrfs.UUID `json:"snapshot,omitzero"`
	// Excluded means that it is not meant to be copied. A restore recreates it empty.
	Excluded bool `json:"excluded,omitempty"`
	// Paused means that it is Excluded because the owner disabled its tasks. A restore of the newest state
	// uses its last copy, if it has one.
	Paused bool `json:"paused,omitempty"`
	// Sequence is the state that a Paused part was in. It is zero if that is unknown, or if the part has parts itself.
	Sequence uint64 `json:"sequence,omitempty"`
	// Elsewhere means that it is Excluded only from this copy, and that other places get it.
	Elsewhere bool `json:"elsewhere,omitempty"`
	// ExcludedAt lists the places whose copies have it as Elsewhere. Only the source's own record has the list.
	ExcludedAt []Place `json:"excluded_at,omitempty"`
}

// Place identifies the target of a task.
type Place struct {
	Appliance string `json:"appliance"` // its ID
	Pool      string `json:"pool"`
}

// At returns the record of the copy in one place.
func (p Provenance) At(place Place) Provenance {
	p.Parts = slices.Clone(p.Parts)
	for i, part := range p.Parts {
		if slices.Contains(part.ExcludedAt, place) {
			p.Parts[i].Excluded = true
			p.Parts[i].Elsewhere = true
		}
		p.Parts[i].ExcludedAt = nil
	}
	return p
}

// Moved returns the value for [btrfs.CountRequest.Moved], or nil if no folder was converted.
func (p Provenance) Moved() *btrfs.Directories {
	if len(p.Converted) == 0 {
		return nil
	}
	return &btrfs.Directories{Paths: p.Converted}
}

// Encode returns p as JSON of at most MaxProvenanceBytes. If the parts do not fit, it lists only one of the layers in each
// directory. Then it omits the other excluded parts, the whole list, and Converted, which at worst costs a false alarm.
// Conversions guard data, so they stay.
func (p Provenance) Encode() (string, error) {
	fewerLayers := p
	fewerLayers.Parts = withOneToolPartPerDirectory(p.Parts)
	withoutExcluded := p
	withoutExcluded.Parts = slices.DeleteFunc(slices.Clone(p.Parts), func(part Part) bool { return part.Excluded && !part.Elsewhere })
	withoutParts := p
	withoutParts.Parts = nil
	withoutParts.ListsParts = false
	withoutConverted := withoutParts
	withoutConverted.Converted = nil
	withoutConverted.Folders = nil
	withoutConverted.Others = Checks{}
	for _, candidate := range []Provenance{p, fewerLayers, withoutExcluded, withoutParts, withoutConverted} {
		text, err := json.Marshal(candidate)
		if err != nil {
			return "", fmt.Errorf("encode provenance: %w", err)
		}
		if storedBytes(string(text)) <= MaxProvenanceBytes {
			return string(text), nil
		}
	}
	return "", errors.New("encode provenance: it is too large")
}

// ParseProvenance decodes and validates the result of Encode, which may come from another appliance.
// Empty text yields the zero value.
func ParseProvenance(text string) (Provenance, error) {
	if text == "" {
		return Provenance{}, nil
	}
	if size := storedBytes(text); size > MaxProvenanceBytes {
		return Provenance{}, fmt.Errorf("parse provenance: %d bytes exceed the limit of %d", size, MaxProvenanceBytes)
	}
	var p Provenance
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		return Provenance{}, fmt.Errorf("parse provenance: %w", err)
	}
	if p.Version != ProvenanceVersion {
		return Provenance{}, fmt.Errorf("parse provenance: version is %d, want %d", p.Version, ProvenanceVersion)
	}
	if _, err := ignore.Parse(string(p.Ignored.Patterns)); err != nil {
		return Provenance{}, fmt.Errorf("parse provenance: %w", err)
	}
	for _, part := range p.Parts {
		if !isInsideShare(part.Path) {
			return Provenance{}, fmt.Errorf("parse provenance: part %.80q is not inside its share", part.Path)
		}
	}
	for _, file := range btrfs.GapPaths(p.Gaps) {
		if !isInsideShare(file) {
			return Provenance{}, fmt.Errorf("parse provenance: file %.80q is not inside its share", file)
		}
	}
	folders := slices.Clone(p.Converted)
	for _, folder := range p.Gaps.Unnamed {
		if folder.Files <= 0 {
			return Provenance{}, fmt.Errorf("parse provenance: folder %.80q has %d unreadable files", folder.Path, folder.Files)
		}
		if folder.Path != "." {
			folders = append(folders, shell.UnescapePath(folder.Path))
		}
	}
	for _, c := range p.Conversions {
		folders = append(folders, c.Folder)
	}
	for _, folder := range folders {
		if !isInsideShare(folder) {
			return Provenance{}, fmt.Errorf("parse provenance: folder %.80q is not inside its share", folder)
		}
	}
	return p, nil
}

func isInsideShare(name string) bool {
	return filepath.IsLocal(name) && path.Clean(name) == name && name != "."
}

// storedBytes returns the size of text as a string in snapshot.json.
func storedBytes(text string) int {
	quoted, _ := json.Marshal(text) // a string is always encodable
	return len(quoted)
}
