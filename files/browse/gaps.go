package browse

import (
	"errors"
	"maps"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/step"
)

// A location that was not searched is always reported. It makes an answer incomplete only if it may have a
// snapshot that would change that answer. One with an excuse stops nothing; see Excuse.

// ErrNoReplica is the answer of a location that has no snapshots of a share.
var ErrNoReplica = errors.New("it has no replica of this share")

// mayHideSnapshots reports whether l was not searched, and may have any snapshot at all.
func (l *Location) mayHideSnapshots() bool {
	return l.Err != nil && !l.Extent.Empty && !errors.Is(l.Err, ErrNoReplica)
}

// need records that a location which was not searched may change the answer.
func (l *library) need(at Location) {
	l.needsLate = l.needsLate || at.isLate()
	if at.Excuse != NoExcuse {
		l.excused[at.String()] = at
	} else {
		l.hiding[at.String()] = true
	}
}

// awayLocations returns the locations that are away on purpose, and may change the answer.
func (l *library) awayLocations() []Location {
	return slices.DeleteFunc(slices.Collect(maps.Values(l.excused)), func(at Location) bool { return at.Excuse != Away })
}

// awaitsPlace reports whether one of the awayLocations can be searched by repeating the command when it is back.
func (h *history) awaitsPlace() bool {
	return slices.ContainsFunc(h.library.awayLocations(), func(absent Location) bool { return !h.takesTurns(absent) })
}

// takesTurns reports whether another disk of the same appliance is there instead of an absent one. Such disks are never all there.
func (h *history) takesTurns(absent Location) bool {
	return slices.ContainsFunc(h.holders, func(at *holder) bool {
		isPresent := at.Err == nil || errors.Is(at.Err, ErrNoReplica)
		return isPresent && at.Excuse == Away && at.Appliance == absent.Appliance
	})
}

// excusedWarnings names the excused locations that may change the answer.
func (l *library) excusedWarnings() []phrase.Text {
	var warnings []phrase.Text
	for _, name := range slices.Sorted(maps.Keys(l.excused)) {
		warnings = append(warnings, phrase.Sprintf("%s is away, and may have other files or newer versions", phrase.PlaceAt(name)))
	}
	return warnings
}

// needAll records that the answer depends on every snapshot of the shares that have been listed.
func (h *history) needAll() { h.needSince(time.Time{}) }

// needSince is like needAll for the snapshots that were still the newest state at or after a time.
func (h *history) needSince(since time.Time) {
	h.library.needLate()
	for _, at := range h.holders {
		if at.mayHideSnapshots() && !h.library.isOutdatedBy(at.Location, h.share, since) {
			h.library.need(at.Location)
		}
	}
	for _, s := range h.snapshots {
		h.needSnapshot(s)
	}
	for _, s := range h.library.shelves {
		for _, l := range s.listings {
			if l.mayHideSnapshots() && !h.library.isOutdatedBy(l.Location, s.share, since) {
				h.library.need(l.Location)
			}
		}
	}
}

// isOutdatedBy reports whether another place has a whole state of a share from before a time that is no older than all
// snapshots in a location. Each file of those is then in that state too, or was gone by that time.
func (l *library) isOutdatedBy(at Location, share Share, since time.Time) bool {
	known := l.shelves[share.Addresses[0]]
	if known == nil || at.Extent.TakenAt.IsZero() || at.isLate() {
		return false
	}
	return slices.ContainsFunc(known.merged, func(s model.Snapshot) bool {
		isWhole := s.Provenance.Ignored.IsZero() && !s.Provenance.Unfinished && !known.rejected[s.Origin]
		return isWhole && !s.Taken.Before(at.Extent.TakenAt) && !s.Taken.After(since)
	})
}

// needSnapshot records that the answer depends on s, which may have been listed but not read.
func (h *history) needSnapshot(s *snapshot) {
	if s.wasRead() {
		return
	}
	for _, at := range s.holders {
		h.library.hiding[at.String()] = true
		h.library.needsLate = h.library.needsLate || at.isLate()
	}
}

// wasRead reports whether one of the copies of s has answered.
func (s *snapshot) wasRead() bool {
	return slices.ContainsFunc(s.holders, func(at *holder) bool { return at.hasAll(s) && !slices.Contains(at.unread, s) })
}

// needChoice records that the answer depends on chosen being the snapshot that a user's text selects.
func (h *history) needChoice(text string, chosen *snapshot) {
	if h.isName(text) {
		return
	}
	if text == "" { // it selects the newest snapshot that has the path
		for _, newer := range h.snapshots[:slices.Index(h.snapshots, chosen)] {
			h.needSnapshot(newer)
		}
	}
	if h.isNewestTaken(chosen) {
		return
	}
	for _, at := range h.holders {
		if at.mayHideSnapshots() && h.mayHaveNewer(at, chosen) {
			h.library.need(at.Location)
		}
	}
}

// isName reports whether a user's text names a known snapshot.
func (h *history) isName(text string) bool {
	_, isCovered := h.standIns[text]
	return text != "" && (isCovered || h.named(text) != nil)
}

// isNewestTaken reports whether s is the last snapshot that was taken of the live share.
func (h *history) isNewestTaken(s *snapshot) bool {
	isOfLiveShare := h.share.Dir != "" && len(h.share.Subvolumes) > 0 && s.record.Share == h.share.Subvolumes[0]
	return s.age == 0 && isOfLiveShare && slices.ContainsFunc(s.holders, func(at *holder) bool { return at.Takes })
}

// mayHaveNewer reports whether a holder may have a snapshot that is newer than chosen and was found nowhere else.
func (h *history) mayHaveNewer(at *holder, chosen *snapshot) bool {
	isUnknown := func(origin btrfs.UUID) bool { return h.library.owners[origin] == nil }
	if len(at.Extent.Newest) == 0 || slices.ContainsFunc(at.Extent.Newest, isUnknown) {
		return true
	}
	if pending := at.Extent.Pending; !pending.IsZero() && isUnknown(pending) {
		return true
	}
	return slices.ContainsFunc(at.Extent.Newest, func(origin btrfs.UUID) bool {
		newest := h.byOrigin[origin] // nil if the path is in one of its parts, which has its own holders
		return newest != nil && !h.knowsAllBetween(chosen, newest)
	})
}

// knowsAllBetween reports whether h has every snapshot that was taken after first and before last.
func (h *history) knowsAllBetween(first, last *snapshot) bool {
	for i := slices.Index(h.snapshots, last); i < slices.Index(h.snapshots, first); i++ {
		newer := h.snapshots[i].record
		older := h.snapshots[i+1].record
		isNumbered := newer.Share == older.Share && older.Provenance.Sequence != 0 && !h.snapshots[i].isBatch
		if !isNumbered || newer.Provenance.Sequence != older.Provenance.Sequence+1 {
			return false
		}
	}
	return true
}

// needNewestParts records that the answer depends on the newest snapshot of each part.
func needNewestParts(parts []*part) {
	for _, p := range parts {
		if len(p.own) > 0 {
			p.history.needChoice("latest", p.own[0])
		}
	}
}

// isIncomplete reports whether a location that was not searched may change the answer.
func (h *history) isIncomplete() bool { return len(h.library.hiding) > 0 }

// explain adds the gaps to an error. It does not let the error claim that something is absent if it may be in one.
func (h *history) explain(err error) *problem.Error {
	e := problem.AsError(err)
	claimsAbsence := e.Code == problem.CodeFileNotFound || e.Code == problem.CodeSnapshotNotFound
	mayExist := h.isIncomplete() || len(h.library.excused) > 0
	if claimsAbsence && mayExist {
		missing := h.subject()
		if e.Code == problem.CodeSnapshotNotFound {
			missing = "the requested snapshot of " + missing
		}
		e = notEverywhere(missing)
	}
	for _, gap := range h.gaps() {
		e = e.Fact("%s", gap)
	}
	return e
}

// notEverywhere replaces an error that would claim that something does not exist.
func notEverywhere(missing string) *problem.Error {
	return problem.Errorf(problem.CodePeerUnreachable, "%s was not found, and not every place could be searched.", missing).
		Hint(step.SeeAbsentPlaces())
}

// silences lists the places that were not searched for the path or for a subvolume below it.
func (h *history) silences() []problem.Silence {
	holders := slices.Clone(h.holders)
	for _, address := range slices.Sorted(maps.Keys(h.library.shelves)) {
		for _, l := range h.library.shelves[address].listings {
			holders = append(holders, &holder{Location: l.Location, skipped: l.skipped})
		}
	}
	holders = append(holders, slices.SortedFunc(maps.Keys(h.library.late), func(a, b *holder) int { return a.rank - b.rank })...)
	var list []problem.Silence
	for _, at := range holders {
		one := problem.Silence{Appliance: at.Appliance, Pool: at.Pool, Reason: at.gap(), Incomplete: h.library.hiding[at.String()]}
		one.Away = h.library.excused[at.String()].Excuse == Away
		if one.Reason != "" && !slices.ContainsFunc(list, one.Equal) {
			list = append(list, one)
		}
	}
	return list
}
