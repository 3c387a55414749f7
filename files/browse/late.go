package browse

import (
	"context"
	"errors"
	"slices"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
)

// A request may run within stall.Attempt, where a slow location fails with stall.ErrLate. That is a gap like any other,
// unless it could change the answer. The request then fails before it has any effect, and is repeated patiently.

func (l *Location) isLate() bool { return errors.Is(l.Err, stall.ErrLate) }

// mayHideSnapshots is like that of Location, but knows whether other holders stand in for a late one.
func (h *holder) mayHideSnapshots() bool {
	hasFailed := func(other *holder) bool { return other.Err != nil || len(other.unread) > 0 }
	isReplaced := len(h.substitutes) > 0 && !slices.ContainsFunc(h.substitutes, hasFailed)
	return !isReplaced && h.Location.mayHideSnapshots()
}

// substitutesOf returns holders that together have an intact copy of each snapshot that a late one has listed, or nil.
func (h *history) substitutesOf(late *holder) (substitutes []*holder) {
	for origin, wanted := range late.copies {
		i := slices.IndexFunc(h.holders, func(at *holder) bool {
			mark, hasCopy := at.copies[origin]
			return at.Err == nil && hasCopy && mark.IsIntact() && !mark.IgnoresFilesOf(wanted)
		})
		if i < 0 {
			return nil
		}
		if !slices.Contains(substitutes, h.holders[i]) {
			substitutes = append(substitutes, h.holders[i])
		}
	}
	return substitutes
}

// lateCopiesOf returns the copies of a sighting's snapshot that were not waited for. They serve if no other is readable.
func lateCopiesOf(s sighting) (copies []sighting) {
	for _, at := range s.snapshot.holders {
		if at.isLate() && at != s.holder {
			copies = append(copies, sighting{Match: s.Match, snapshot: s.snapshot, holder: at})
		}
	}
	return copies
}

// settle fails if the request has to be repeated for a late location. Otherwise it makes this attempt the last.
func (h *history) settle(ctx context.Context) error {
	if h.library.needsLate && stall.IsProvisional(ctx) {
		return stall.ErrLate
	}
	stall.Commit(ctx)
	return nil
}

// settle is like that of history. A tree that falls short in any way needs every location, as does one that needsAll.
func (t tree) settle(ctx context.Context, needsAll bool) error {
	isShort := func(p *part) bool { return p.State == nesting.Missing || p.Elsewhere || p.Passed != "" }
	fallsShort := len(t.warnings) > 0 || t.isDamaged() || slices.ContainsFunc(t.parts, isShort)
	switch {
	case !stall.IsProvisional(ctx):
	case fallsShort:
		return stall.ErrLate
	case needsAll:
		t.history.library.needLate()
	}
	return t.history.settle(ctx)
}

// needLate records that the answer depends on every snapshot of the late holders.
func (l *library) needLate() {
	for at := range l.late {
		if at.mayHideSnapshots() {
			l.need(at.Location)
		}
	}
}

// isAboutRequest reports whether err is a refusal that no further location would change.
func isAboutRequest(err error) bool {
	codes := []string{
		problem.CodeFileExists, problem.CodeFileUnchanged, problem.CodeJournalMismatch, problem.CodeBadDestination, problem.CodeUsage,
	}
	return slices.Contains(codes, problem.AsError(err).Code)
}

// noteLate remembers a late holder, unless it adds nothing. The restore of a folder makes holders for each entry.
func (l *library) noteLate(at *holder) {
	for known := range l.late {
		if known.String() == at.String() && known.mayHideSnapshots() == at.mayHideSnapshots() {
			return
		}
	}
	l.late[at] = true
}
