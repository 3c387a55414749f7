package browse

import (
	"context"
	"path"

	"btrmesh/internal/ignore"
	"btrmesh/internal/phrase"
)

// provesAbsence reports whether the share lacked a path at the time of s, given that s lacks it and seenIn has it. If that is
// unknown, it notes the gap.
func (h *history) provesAbsence(ctx context.Context, s, seenIn *snapshot, name string) bool {
	var gap phrase.Text
	switch {
	case !s.record.MayOmitFilesOf(seenIn.record):
		return true
	case s.record.Provenance.Edited:
		gap = phrase.Sprintf("restic has changed snapshot %s, so the paths that it lacks are not compared",
			phrase.Snapshot(s.name))
	case h.isIgnoredIn(ctx, s, name):
		gap = phrase.Sprintf("snapshot %s leaves out %s, so those files are not compared",
			phrase.Snapshot(s.name), s.record.Provenance.Ignored.String())
	default:
		return true
	}
	if !s.isEditNoted {
		s.isEditNoted = true
		h.noteOmission(ctx, gap)
	}
	return false
}

// isIgnoredIn reports whether a pattern of s matches a path, or s has a cache tag above it.
func (h *history) isIgnoredIn(ctx context.Context, s *snapshot, name string) bool {
	filter := s.record.Provenance.Ignored
	if stored, _ := s.holders[0].shift.toStore(name); filter.PatternFor(stored) != "" {
		return true
	}
	for dir := name; filter.Caches && dir != "."; {
		dir = path.Dir(dir)
		if _, isKnown := s.hasTag[dir]; !isKnown {
			s.hasTag[dir] = len(h.stat(ctx, StatQuery{Path: path.Join(dir, ignore.CacheTag)}, copiesOf(s))) > 0
		}
		if s.hasTag[dir] {
			return true
		}
	}
	return false
}
