package browse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/parse"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
)

// No snapshot records a deletion. It lies between the last snapshot that has the path and the next one.

// readSince returns the time from which a request wants deletions reversed, or zero for all.
func (h *history) readSince(req fileapi.RestoreFile) (time.Time, error) {
	switch {
	case req.Since == "":
		return time.Time{}, nil
	case req.At != "" || req.Overwrite:
		return time.Time{}, problem.BadFlags("--since selects among the missing files of a folder, so it excludes --at and --overwrite.")
	case isLatest(req.Since) || snapshotName.MatchString(req.Since):
		s, err := h.choose(req.Since)
		if err != nil {
			return time.Time{}, err
		}
		return s.taken, nil
	}
	since, err := parse.Since(req.Since, h.browser.Now)
	if err != nil {
		return time.Time{}, problem.Usage("cannot read the time %q: %v.", req.Since, err)
	}
	if since.After(h.browser.Now) {
		return time.Time{}, problem.Usage("the time %q is in the future.", req.Since)
	}
	return since, nil
}

// markBackdated finds the snapshots whose time precedes that of an earlier one, as when the clock was behind.
func (h *history) markBackdated() {
	var latest time.Time
	for _, s := range slices.Backward(h.snapshots) {
		s.isBackdated = s.taken.Before(latest)
		if !s.isBackdated && !s.taken.After(h.browser.Now) {
			latest = s.taken
		}
	}
}

// supersededAt returns the time at which s had ceased to be the newest state of all its files, or zero if it still is.
func (h *history) supersededAt(s *snapshot) time.Time {
	return h.firstTimeAfter(s, func(next *snapshot) bool { return !next.record.MayOmitFilesOf(s.record) })
}

// missedAt is like supersededAt for one path, of which last is the newest snapshot. A later one that leaves out only other
// files shows its absence too.
func (h *history) missedAt(ctx context.Context, name string, last *snapshot) time.Time {
	return h.firstTimeAfter(last, func(next *snapshot) bool {
		if !next.record.MayOmitFilesOf(last.record) {
			return true
		}
		return !next.record.Provenance.Edited && !h.isIgnoredIn(ctx, next, name)
	})
}

// wasGoneBefore reports whether an entry was deleted before the time from which a request wants deletions reversed.
func (h *history) wasGoneBefore(ctx context.Context, seen sighting, since time.Time) bool {
	if since.IsZero() {
		return false
	}
	gone := h.missedAt(ctx, seen.Entry.Path, seen.snapshot)
	return !gone.IsZero() && !gone.After(since)
}

// firstTimeAfter returns the first credible time of an accepted snapshot after s that counts, or zero if there is none.
func (h *history) firstTimeAfter(s *snapshot, counts func(next *snapshot) bool) time.Time {
	position, _ := slices.BinarySearchFunc(h.snapshots, s, newestFirst)
	for _, next := range slices.Backward(h.snapshots[:position]) {
		isAccepted := !next.isBatch && !next.isUnfinished() && !h.isRejected(next)
		if isAccepted && !next.isBackdated && counts(next) {
			return next.taken
		}
	}
	return time.Time{}
}

// currentSince returns those of the snapshots that were still the newest state at or after a time.
func (h *history) currentSince(since time.Time, snapshots []*snapshot) []*snapshot {
	return seq.Filter(snapshots, func(s *snapshot) bool {
		end := h.supersededAt(s)
		return end.IsZero() || end.After(since)
	})
}

// deletions groups missing paths by the time at which they were gone, newest first.
type deletions []fileapi.Deletion

// add includes a path whose last snapshot is seen.
func (list *deletions) add(name string, seen *snapshot, gone time.Time) {
	i, exists := slices.BinarySearchFunc(*list, gone, func(d fileapi.Deletion, gone time.Time) int {
		return cmp.Or(seq.TrueFirst(d.GoneAt.IsZero(), gone.IsZero()), gone.Compare(d.GoneAt))
	})
	if !exists {
		*list = slices.Insert(*list, i, fileapi.Deletion{LastSeenAt: seen.taken, GoneAt: gone})
	}
	group := &(*list)[i]
	if seen.taken.Before(group.LastSeenAt) { // a nested subvolume has its own snapshots
		group.LastSeenAt = seen.taken
	}
	group.Count++
	if len(group.Paths) < maxNamedPaths {
		group.Paths = append(group.Paths, name)
	}
}

// FutureWarning returns a warning if the text that selects a snapshot is a time after now, as "11pm" is in the morning.
func FutureWarning(text string, now time.Time) string {
	start, notATime := parse.Since(text, now)
	if notATime != nil || isLatest(text) || snapshotName.MatchString(text) || !start.After(now) {
		return ""
	}
	return fmt.Sprintf("the time %q is in the future; for an earlier day, add its date or \"yesterday\"", text)
}
