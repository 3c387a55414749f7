package say

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/glossary"
)

// maxHistoryLines limits the shares and the hints that the description of a HistoryChange lists one by one.
const maxHistoryLines = 5

// EditedHistory describes a change of settings, with one fact for each place. It shows only what changes. h may be nil.
func (s Style) EditedHistory(h *control.HistoryChange) (facts []control.Fact) {
	var hints []control.Fact
	for _, at := range byPlace(h) {
		sentences := slices.Concat(s.changedSettings(at), keptSettings(at), laterDeletions(at))
		if len(sentences) > 0 {
			facts = append(facts, control.Fact{Name: glossary.Address(s.Self, at.place), Text: phrase.Of(strings.Join(sentences, " "))})
		}
		for _, c := range at.edits() {
			if !c.Settings.Hint.IsZero() && len(hints) < maxHistoryLines {
				hints = append(hints, control.HintFact("hint", c.Settings.Hint.Introf("to change that of %s too", c.share)))
			}
		}
	}
	return slices.Concat(facts, s.LostHistory(h), hints)
}

// placeChanges is the part of a HistoryChange that concerns one place.
type placeChanges struct {
	place       string
	changes     []sharePlace
	namesShares bool // the command concerns only one share, or others than those in this place
}

type sharePlace struct {
	control.PlaceChange
	share, whole string
}

func byPlace(h *control.HistoryChange) (places []placeChanges) {
	if h == nil {
		return nil
	}
	wholes := map[string]bool{}
	for _, share := range h.Shares {
		whole := cmp.Or(share.PartOf, share.Share)
		wholes[whole] = true
		for _, c := range share.Places {
			i := slices.IndexFunc(places, func(at placeChanges) bool { return at.place == c.Place })
			if i < 0 {
				i = len(places)
				places = append(places, placeChanges{place: c.Place})
			}
			places[i].changes = append(places[i].changes, sharePlace{c, share.Share, whole})
		}
	}
	for i := range places {
		here := map[string]bool{}
		for _, c := range places[i].changes {
			here[c.whole] = true
		}
		places[i].namesShares = len(wholes) == 1 || len(here) < len(wholes)
	}
	slices.SortStableFunc(places, func(a, b placeChanges) int { return seq.TrueFirst(len(a.edits()) > 0, len(b.edits()) > 0) })
	return places
}

func (at placeChanges) edits() []sharePlace {
	return seq.Filter(at.changes, func(c sharePlace) bool { return c.Settings != nil })
}

// changedSettings has one text for each way in which tasks change. It names the shares of all but the most common one.
func (s Style) changedSettings(at placeChanges) []string {
	var texts []string
	shares := map[string][]string{}
	for _, c := range at.edits() {
		text := strings.Join(s.settingSentences(*c.Settings, c.Local), " ")
		if text == "" || (c.share != c.whole && slices.Contains(shares[text], c.whole)) {
			continue
		}
		if shares[text] == nil {
			texts = append(texts, text)
		}
		shares[text] = append(shares[text], c.share)
	}
	slices.SortStableFunc(texts, func(a, b string) int { return len(shares[b]) - len(shares[a]) })
	for i, text := range texts {
		if i > 0 || at.namesShares {
			texts[i] = "For " + firstNames(shares[text]) + ": " + text
		}
	}
	return texts
}

func (s Style) settingSentences(c control.SettingsChange, isLocalOnly bool) (sentences []string) {
	mayThinMore := false
	for _, one := range setting.Changed(c.Before, c.After) {
		change := one.Change(c.Before, c.After, s.Units)
		switch {
		case one.Name == setting.KeepThere:
			sentences = append(sentences, "History: "+historyChange(c)+".")
			if deletedFilesLast(c.After) < deletedFilesLast(c.Before) {
				lasted := quantity.InWords(deletedFilesLast(c.Before))
				sentences = append(sentences, "Deleted files go with that history, instead of lasting "+lasted+".")
			}
			mayThinMore = true
		case one.Name == setting.KeepHere && isLocalOnly:
			sentences = append(sentences, "History: "+change+".")
		case one.Name == setting.KeepHere:
			sentences = append(sentences, "Snapshots beside the share: "+change+".")
		case c.After.Thins() && (one.Name == setting.WhenFull || one.Name == setting.KeepAtLeast):
			mayThinMore = true
		case one.Name == setting.KeepAtLeast && slices.Contains(c.Kept, setting.WhenFull): // it has no effect
		case one.Name == setting.Ignore.Name:
			sentences = append(sentences, patternChanges(c)...)
		default:
			sentences = append(sentences, strings.ToUpper(one.Name[:1])+one.Name[1:]+": "+change+".")
		}
	}
	if mayThinMore && c.After.Thins() {
		sentences = append(sentences, fmt.Sprintf("When it is full, thinning may cut into its history of %s, but keeps %s.",
			reach(c.After, c.AfterSeconds), c.After.MinimumHistory()))
	}
	return sentences
}

func deletedFilesLast(settings control.TaskSettings) time.Duration {
	keep, _ := plan.ParseKeep(settings.KeepTarget) // stored rules are valid
	return min(keep.Reach(), model.DeletedFilesLast)
}

func historyChange(c control.SettingsChange) string {
	before, after := reach(c.Before, c.BeforeSeconds), reach(c.After, c.AfterSeconds)
	if before == after {
		return c.Before.KeepTarget + " → " + c.After.KeepTarget
	}
	return before + " → " + after
}

// reach says how far back the rules of a copy go, such as "4 months", or counts the snapshots if they have no period.
func reach(settings control.TaskSettings, seconds float64) string {
	const month, year = 30 * 24 * time.Hour, 365 * 24 * time.Hour
	rules, _ := setting.KeepCounts(settings.KeepTarget) // stored rules are valid
	span := quantity.Seconds(seconds)
	switch count, isCount := strings.CutPrefix(settings.KeepTarget, "last="); {
	case isCount && !strings.Contains(count, ",") && len(rules) > 0:
		return quantity.Count(int64(rules[0].Count), "snapshot")
	case span >= 2*year, span >= year && span < year+2*month:
		return quantity.Count(int64(span/year), "year")
	case span >= 2*month:
		return quantity.Count(int64(span/month), "month")
	}
	return quantity.InWords(span)
}

func patternChanges(c control.SettingsChange) (sentences []string) {
	before, after := c.Before.Filter().Patterns.List(), c.After.Filter().Patterns.List()
	added := seq.Filter(after, func(pattern string) bool { return !slices.Contains(before, pattern) })
	ended := seq.Filter(before, func(pattern string) bool { return !slices.Contains(after, pattern) })
	if len(added) > 0 {
		sentences = append(sentences, "Newly ignored: "+patternList(added)+".")
	}
	if len(ended) > 0 {
		sentences = append(sentences, "No longer ignored, and uploaded by the next run: "+patternList(ended)+".")
	}
	if len(sentences) == 0 {
		return []string{"The ignored patterns get another order."}
	}
	return sentences
}

// keptSettings names the shares that do not follow their policy.
func keptSettings(at placeChanges) (sentences []string) {
	keepers := seq.Filter(at.edits(), func(c sharePlace) bool { return len(c.Settings.Kept) > 0 })
	for _, c := range keepers[:min(len(keepers), maxHistoryLines)] {
		own := "keeps its own " + reach(c.Settings.After, c.Settings.AfterSeconds)
		switch kept := c.Settings.Kept; {
		case slices.Contains(kept, setting.WhenFull):
			sentences = append(sentences, c.share+" "+own+", and is not thinned.")
		case slices.Contains(kept, setting.KeepThere):
			sentences = append(sentences, c.share+" "+own+".")
		case slices.Contains(kept, setting.KeepAtLeast):
			sentences = append(sentences, c.share+" keeps at least its own "+c.Settings.After.MinimumHistory()+".")
		default:
			sentences = append(sentences, c.share+" keeps its own snapshots beside the share ("+c.Settings.After.SourceRetention()+").")
		}
	}
	if more := len(keepers) - maxHistoryLines; more > 0 {
		sentences = append(sentences, "The same holds for "+quantity.Count(int64(more), "more share")+".")
	}
	return sentences
}

// laterDeletions says what the runs after a change of settings delete in one place.
func laterDeletions(at placeChanges) []string {
	var ofShares, ofParts int64
	var room control.Room
	isUnknown, touchesHistory := false, false
	for _, c := range at.changes {
		if c.share == c.whole {
			ofShares += int64(len(c.Deleted))
		} else {
			ofParts += int64(len(c.Deleted))
		}
		room = cmp.Or(room, c.Room)
		isUnknown = isUnknown || c.Unknown
		touchesHistory = touchesHistory || (c.Settings != nil && changesHistory(*c.Settings))
	}
	count := countWithParts(ofShares, ofParts)
	deletesAny := ofShares+ofParts > 0
	var sentences []string
	switch room {
	case control.RoomMade:
		sentences = append(sentences, "It is full: the next run deletes "+count+", which makes room.")
	case control.RoomNotMade:
		sentences = append(sentences, "It is full, and thinning would not make room.")
	}
	switch {
	case room != control.RoomMade && deletesAny:
		sentences = append(sentences, "The next run that finds a change deletes "+count+".", mayDisplaceMore)
	case !deletesAny && touchesHistory && !isUnknown:
		sentences = append(sentences, "Nothing is deleted.")
	}
	if isUnknown {
		sentences = append(sentences, "It could not be asked, and may delete an unknown number of snapshots.")
	}
	return sentences
}

// countWithParts counts the snapshots of shares and those of their nested subvolumes.
func countWithParts(ofShares, ofParts int64) string {
	switch {
	case ofParts == 0:
		return quantity.Count(ofShares, "snapshot")
	case ofShares == 0:
		return quantity.Count(ofParts, "snapshot") + " of nested subvolumes"
	}
	return fmt.Sprintf("%s and %d of nested subvolumes", quantity.Count(ofShares, "snapshot"), ofParts)
}

// ConcernsHistory reports whether a change of settings affects which snapshots or files are kept. h may be nil.
func ConcernsHistory(h *control.HistoryChange) bool {
	return slices.ContainsFunc(byPlace(h), func(at placeChanges) bool {
		return slices.ContainsFunc(at.edits(), func(c sharePlace) bool {
			return changesHistory(*c.Settings) || len(c.Settings.Kept) > 0 || c.Settings.Before.Ignore != c.Settings.After.Ignore
		})
	})
}

func changesHistory(c control.SettingsChange) bool {
	return slices.ContainsFunc(setting.Changed(c.Before, c.After), func(s setting.Setting) bool {
		return s.Kind == setting.Retention || s.Name == setting.WhenFull || s.Name == setting.KeepAtLeast
	})
}

// Exceptions lists the copies whose settings do not all come from their policy.
func (s Style) Exceptions(p control.Policy) (facts []control.Fact) {
	for _, e := range p.Exceptions {
		text := cmp.Or(e.Share, "all shares") + " → " + glossary.Address(s.Self, e.Place) + ": " + OwnSettings(e)
		facts = append(facts, control.Fact{Name: "exception", Text: phrase.Of(text)})
	}
	return facts
}

// OwnSettings describes the settings of an exception.
func OwnSettings(e control.Exception) string {
	var settings []string
	for _, own := range e.Settings {
		text := own.Name + " " + own.Value
		if own.Origin == control.OriginHistory {
			text += ", as the copy had before"
		}
		settings = append(settings, text)
	}
	return strings.Join(settings, "; ")
}
