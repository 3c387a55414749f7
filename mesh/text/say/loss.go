package say

import (
	"slices"
	"strings"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/glossary"
)

const noPlaceKeeps = "no place keeps"

// LostHistory names the periods that no place has after a command, one fact for each share. h may be nil.
func (s Style) LostHistory(h *control.HistoryChange) []control.Fact {
	return s.lostPeriods(h, "lost", noPlaceKeeps)
}

// DeletedHistory is like LostHistory for a command that deletes at once, and also names the places that it could not read.
func (s Style) DeletedHistory(h *control.HistoryChange) []control.Fact {
	return append(s.LostHistory(h), s.unreadPlaces(h, "what it holds is unknown")...)
}

// PlaceHistory names the periods that only a place has, which is being removed.
func (s Style) PlaceHistory(h *control.HistoryChange) []control.Fact {
	return s.historyOnlyIn(h, "this place")
}

// historyOnlyIn names the periods that only a place has. If that cannot be read, it names the period of its last report.
func (s Style) historyOnlyIn(h *control.HistoryChange, place string) []control.Fact {
	facts := append(s.lostPeriods(h, "warning", "only "+place+" has"), s.unreadPlaces(h, "it may have snapshots that no other place has")...)
	for _, at := range byPlace(h) {
		var oldest, newest time.Time
		for _, c := range at.changes {
			if !c.OldestAt.IsZero() && (oldest.IsZero() || c.OldestAt.Before(oldest)) {
				oldest = c.OldestAt
			}
			if c.NewestAt.After(newest) {
				newest = c.NewestAt
			}
		}
		if !oldest.IsZero() {
			facts = append(facts, control.Fact{Name: "unknown", Text: phrase.Sprintf("%s last reported snapshots from %s to %s",
				glossary.Address(s.Self, at.place), s.Moment(oldest), s.Moment(newest))})
		}
	}
	return facts
}

// formerDiskHistory names the periods that stay behind on the former disk of a pool.
func (s Style) formerDiskHistory(h *control.HistoryChange) []control.Fact {
	facts := s.lostPeriods(h, "old disk", "only the old disk has")
	if slices.ContainsFunc(byPlace(h), placeChanges.isUnknown) {
		const text = "it is not mounted, and may have snapshots that no other place has, such as pinned ones; mount it to list them"
		facts = append(facts, control.Fact{Name: "old disk", Text: text})
	}
	return facts
}

func (at placeChanges) isUnknown() bool {
	return slices.ContainsFunc(at.changes, func(c sharePlace) bool { return c.Unknown })
}

func (s Style) unreadPlaces(h *control.HistoryChange, consequence string) (facts []control.Fact) {
	for _, at := range byPlace(h) {
		if at.isUnknown() {
			facts = append(facts,
				control.Fact{Name: "unknown", Text: phrase.Sprintf("%s cannot be read, so %s", glossary.Address(s.Self, at.place), consequence)})
		}
	}
	return facts
}

// lostPeriods has a fact with the given name for each share. verb precedes the snapshots that are gone.
func (s Style) lostPeriods(h *control.HistoryChange, name, verb string) (facts []control.Fact) {
	if h == nil {
		return nil
	}
	periods := map[string]control.Period{} // by share
	for _, share := range h.Shares {
		isToldWithWhole := share.Gone != nil && periods[share.PartOf] == *share.Gone && len(share.Pins) == 0
		if share.Gone != nil {
			periods[share.Share] = *share.Gone
		}
		if text := s.lostSentences(share, verb); text != "" && !isToldWithWhole {
			fact := control.Fact{Name: name, Text: phrase.Sprintf("%s: %s", share.Share, text)}
			if verb == noPlaceKeeps && len(share.Unread) > 0 {
				fact.Name = "unknown"
			}
			facts = append(facts, fact)
		}
	}
	const maxShares = 2 * maxHistoryLines
	if more := len(facts) - maxShares; more > 0 {
		text := phrase.Sprintf("and the history of %s%s", quantity.Count(int64(more), "more share"), phrase.ForTerminal("; --json lists all"))
		facts = append(facts[:maxShares], control.Fact{Name: name, Text: text})
	}
	return facts
}

func (s Style) lostSentences(share control.ShareHistory, verb string) string {
	if verb == noPlaceKeeps && len(share.Unread) > 0 {
		verb = "no place that could be checked keeps"
	}
	var clauses []string
	if share.Gone != nil {
		clauses = append(clauses, verb+" "+s.period(*share.Gone))
	}
	if share.Filtered != nil {
		clauses = append(clauses, "only a vault that ignores files keeps "+s.period(*share.Filtered))
	}
	if len(clauses) == 0 {
		return ""
	}
	text := strings.Join(clauses, ", and ") + "."
	if len(share.Pins) > 0 {
		text += " Pinned: " + firstNames(share.Pins) + "."
	}
	switch {
	case len(share.Unread) > 0:
		text += " Not checked: " + firstNames(glossary.Addresses(s.Self, share.Unread)) + "."
	case share.LastCopy:
		text += " No other snapshot of it remains."
	}
	return text
}

func (s Style) period(p control.Period) string {
	if p.Snapshots == 1 {
		return "its snapshot of " + s.Moment(p.From)
	}
	return "its " + quantity.Count(p.Snapshots, "snapshot") + " from " + s.Moment(p.From) + " to " + s.Moment(p.To)
}

// Texts returns the texts of facts.
func Texts(facts []control.Fact) (texts []phrase.Text) {
	for _, f := range facts {
		texts = append(texts, f.Text)
	}
	return texts
}

// OnlyChanges returns the facts of an edit without those that restate settings, if h says how these change.
func OnlyChanges(facts []control.Fact, h *control.HistoryChange) []control.Fact {
	if !slices.ContainsFunc(byPlace(h), func(at placeChanges) bool { return len(at.edits()) > 0 }) {
		return facts
	}
	restated := []string{"snapshots"}
	if !slices.ContainsFunc(facts, func(f control.Fact) bool { return f.Name == "copy" || f.Name == "archive" }) {
		restated = append(restated, "shares", "copies", "keep", "history", "when full", "away", "skipped")
	}
	return slices.DeleteFunc(slices.Clone(facts), func(f control.Fact) bool { return slices.Contains(restated, f.Name) })
}
