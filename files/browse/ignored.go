package browse

import (
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/ignore"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// The copies of one snapshot can differ, because a vault may leave files out. The record of the snapshot is that of its best
// copy. Any copy can supply a single file, but only those with the same filter answer for a directory.

// hasAll reports whether h can be asked for s, and has all files that the record of s stands for.
func (h *holder) hasAll(s *snapshot) bool {
	return h.has(s) && !h.copies[s.origin].IgnoresFilesOf(s.record)
}

// readers returns the cheapest holders that together have all files of s. Vaults with different patterns complete each other.
func (s *snapshot) readers() (readers []*holder) {
	if s.reader() == nil {
		return nil
	}
	readers = append(readers, s.reader())
	for _, at := range s.holders {
		coversIt := func(other *holder) bool { return !other.copies[s.origin].IgnoresFilesOf(at.copies[s.origin]) }
		if at.has(s) && !slices.ContainsFunc(readers, coversIt) {
			readers = append(readers, at)
		}
	}
	return readers
}

func (s sighting) filter() ignore.Filter { return s.holder.copies[s.Snapshot].Provenance.Ignored }

// patternIn returns the pattern that keeps the requested path out of the first readable copy of s, or "".
func (h *history) patternIn(s *snapshot) (pattern string, at *holder) {
	for _, at := range s.holders {
		if name, isInside := at.shift.toStore(h.path); isInside && at.has(s) {
			return at.copies[s.origin].Provenance.Ignored.PatternFor(name), at
		}
	}
	return "", nil
}

// explainAbsence adds to the error for a path that some snapshots lack, if a filter may be the reason. elsewhere has the
// sightings of the path in other snapshots.
func (h *history) explainAbsence(e *problem.Error, lacking []*snapshot, elsewhere []sighting) *problem.Error {
	reason := h.reasonForAbsence(lacking)
	if reason == "" {
		return e
	}
	e = e.Fact("%s", reason)
	if len(elsewhere) > 0 {
		e = e.Fact("%s has it in snapshot %s", elsewhere[0].holder, phrase.Snapshot(elsewhere[0].snapshot.name))
	}
	e.Hints = nil
	return e.Hint(hint.FileVersions.For(h.subject()).Intro("to list the places that have it"))
}

func (h *history) reasonForAbsence(lacking []*snapshot) string {
	for _, s := range lacking {
		if pattern, at := h.patternIn(s); pattern != "" {
			return at.String() + " leaves it out, because it matches the pattern " + pattern
		}
	}
	if i := slices.IndexFunc(lacking, func(s *snapshot) bool { return s.record.Provenance.Ignored.Caches }); i >= 0 {
		return lacking[i].holders[0].String() + " leaves out the folders that have a " + ignore.CacheTag
	}
	return ""
}

// filterWarnings names the rules by which the chosen copies of a directory and its parts lack files.
func (t tree) filterWarnings() (warnings []string) {
	roots := []sighting{t.root}
	for _, p := range t.parts {
		if content, isFound := t.contents[p]; isFound {
			roots = append(roots, content.root)
		}
	}
	for _, root := range roots {
		warning := "the copy on " + root.holder.String() + " leaves out " + root.filter().String()
		if !root.filter().IsZero() && !slices.Contains(warnings, warning) {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}
