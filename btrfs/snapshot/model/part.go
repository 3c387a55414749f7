package model

import (
	"slices"

	"btrmesh/btrfs"
)

// HasPart reports whether a copy of a part is available.
type HasPart func(Part) bool

// IsWanted reports whether a restore would use a copy of p.
func (p Part) IsWanted() bool { return !p.Excluded || p.Paused }

// IsKeptIn reports whether s has exactly the state that p was in. A paused part names only that state, and no snapshot.
func (p Part) IsKeptIn(s Snapshot) bool {
	if !p.Snapshot.IsZero() {
		return s.Origin == p.Snapshot
	}
	return p.Sequence != 0 && s.Point() == p.Point() && !s.Provenance.Unfinished
}

// Point returns the state that a paused part was in. Its sequence is zero if that is unknown.
func (p Part) Point() Point { return Point{Share: p.Share, Sequence: p.Sequence} }

// RequiredParts returns the parts that were meant to be copied with the snapshot.
func (p Provenance) RequiredParts() []Part {
	return slices.DeleteFunc(slices.Clone(p.Parts), func(part Part) bool { return part.Excluded })
}

// PartPaths returns the paths at which the snapshot has the placeholders of its parts.
func (p Provenance) PartPaths() []string {
	return p.pathsOf(func(Part) bool { return true })
}

// UnwantedPaths is like PartPaths for the parts whose copies no restore would use.
func (p Provenance) UnwantedPaths() []string {
	return p.pathsOf(func(part Part) bool { return !part.IsWanted() })
}

func (p Provenance) pathsOf(matches func(Part) bool) (paths []string) {
	for _, part := range p.Parts {
		if matches(part) {
			paths = append(paths, part.Path)
		}
	}
	return paths
}

// PartOrigins returns the snapshots that were taken of the parts at the same time.
func (p Provenance) PartOrigins() (origins []btrfs.UUID) {
	for _, part := range p.Parts {
		if !part.Snapshot.IsZero() {
			origins = append(origins, part.Snapshot)
		}
	}
	return origins
}

// PartFor returns the entry of a subvolume, if that was a part.
func (p Provenance) PartFor(share btrfs.UUID) (Part, bool) {
	i := slices.IndexFunc(p.Parts, func(part Part) bool { return part.Share == share && !share.IsZero() })
	if i < 0 {
		return Part{}, false
	}
	return p.Parts[i], true
}

// StandsAlone reports whether no file of the share can have moved into another subvolume that is copied.
func (p Provenance) StandsAlone() bool {
	return len(p.Conversions) == 0 && !slices.ContainsFunc(p.Parts, Part.IsWanted)
}

// LastBeforeMissing returns the index of the last intact snapshot from before a part went missing, or -1. history is
// ordered oldest first, and ends with the snapshot that lacks the part.
func LastBeforeMissing(history []Snapshot, missing Part, has HasPart) int {
	return lastIntact(history, func(i int) bool {
		return !slices.ContainsFunc(history[i].Provenance.Parts, func(p Part) bool { return p.standsFor(missing) && !has(p) })
	})
}

// standsFor reports whether p is the same subvolume as other, or another one in its place.
func (p Part) standsFor(other Part) bool {
	return p.Share == other.Share || (p.Path != "" && p.Path == other.Path)
}

// lastIntact returns the index of the last intact snapshot that fits and is of the same share as the newest, or -1.
func lastIntact(history []Snapshot, fits func(index int) bool) int {
	for i, s := range slices.Backward(history) {
		if s.IsIntact() && s.IsOfSameShare(history[len(history)-1]) && fits(i) {
			return i
		}
	}
	return -1
}

// ForgetsGapsOf reports whether s, which follows previous, lacks the records that show what previous was missing. That is
// the case after a restore: the new subvolume has no conversions, and lists only the parts that have returned.
func (s Snapshot) ForgetsGapsOf(previous Snapshot) bool {
	isLater := func(fork Fork) bool { return fork.Share == previous.Share && fork.end() > previous.Provenance.Sequence }
	takesOver := s.Share != previous.Share && !slices.ContainsFunc(s.Provenance.Forks, isLater)
	return takesOver || len(s.Provenance.Conversions) < len(previous.Provenance.Conversions)
}
