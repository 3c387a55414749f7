package web

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
)

// maxNamedPoints limits the restore points that a preview names for one share in one place.
const maxNamedPoints = 5

// retentionFacts says how often a task runs and what it keeps once it has run for long enough.
func (l locale) retentionFacts(settings task.Settings, localOnly bool) []control.Fact {
	facts := []control.Fact{{Name: "schedule", Text: phrase.Sprintf("%s, if something changed", say.Capital(l.Every(settings)))}}
	if !localOnly {
		facts = append(facts, control.Fact{Name: "kept in each copy", Text: phrase.Of(l.outlook(settings.KeepTarget, settings))})
	}
	return append(facts, control.Fact{Name: "kept here", Text: phrase.Of(l.outlook(settings.SourceRetention(), settings))})
}

// outlook describes what a retention policy keeps, such as "About 62 restore points, going back 5 months".
func (l locale) outlook(policy string, settings task.Settings) string {
	if policy == settings.KeepTarget && keepsWhatFits(settings) {
		return fitsLabel
	}
	history, err := setting.Outlook(policy, settings, l.Local(l.Now))
	points := l.Count(int64(history.Snapshots), "restore point")
	switch {
	case err != nil:
		return "Unknown: " + err.Error()
	case history.Truncated:
		return "More than " + points + ", going back over 100 years"
	case history.Snapshots == 1:
		return "Only the latest restore point"
	}
	if policy != strconv.Itoa(history.Snapshots) && policy != "last="+strconv.Itoa(history.Snapshots) {
		points = "About " + points // periods overlap differently from day to day
	}
	return points + ", going back " + l.Span(l.Now.Sub(history.Oldest))
}

// changeFacts describes an edit of settings: what changes in each place, and which restore points that deletes.
func (l locale) changeFacts(h *control.HistoryChange) []control.Fact {
	facts := l.historyFacts(l.EditedHistory(h))
	lost := l.historyFacts(l.LostHistory(h))
	for i, f := range facts {
		if isAboutPlace := !slices.Contains(lost, f); isAboutPlace {
			facts[i].Name = "in " + f.Name // a page would capitalise the name itself
		}
	}
	return slices.Concat(l.roomFacts(h), facts, l.pruningFacts(h.Pruning()))
}

// roomFacts says whether the thinning of each full place was measured to be enough. h may be nil.
func (l locale) roomFacts(h *control.HistoryChange) (facts []control.Fact) {
	if h == nil {
		return nil
	}
	answers := map[control.Room]string{
		control.RoomMade:    "Yes, the waiting copies then fit in %s.",
		control.RoomNotMade: "No. Keep less, or give %s more space.",
	}
	for _, share := range h.Shares {
		for _, at := range share.Places {
			if answer, isMeasured := answers[at.Room]; isMeasured {
				facts = append(facts, newFacts(facts, []control.Fact{{Name: "enough room", Text: phrase.Sprintf(answer, l.Target(at.Place))}})...)
			}
		}
	}
	return facts
}

// historyFacts gives the facts about a control.HistoryChange the words of a page.
func (l locale) historyFacts(facts []control.Fact) []control.Fact {
	facts = withoutHints(facts)
	for i, f := range facts {
		facts[i].Name = l.Target(f.Name)
		facts[i].Text = phrase.Of(l.names.ForPage(f.Text, l.When))
	}
	return facts
}

// lostHistory has a sentence for each period that no place keeps after a deletion.
func (l locale) lostHistory(h *control.HistoryChange) []phrase.Text {
	return say.Texts(l.historyFacts(l.DeletedHistory(h)))
}

// maxPrunedPoints limits the restore points that pruningFacts names.
const maxPrunedPoints = 100

// pruningFacts names the restore points that a change of retention deletes. p may be nil.
func (l locale) pruningFacts(p *control.Pruning) []control.Fact {
	if !p.MayDelete() {
		return nil
	}
	facts := []control.Fact{{Name: "deleted", Text: phrase.Of(l.pruningTotal(*p))}}
	oldest := slices.SortedStableFunc(slices.Values(p.Snapshots), func(a, b control.PrunedSnapshot) int { return a.TakenAt.Compare(b.TakenAt) })
	oldest = oldest[:min(len(oldest), maxPrunedPoints)]
	var places []string
	times := map[string][]time.Time{}
	for _, s := range oldest {
		place := s.Share + " on " + l.Target(s.Place)
		if times[place] == nil {
			places = append(places, place)
		}
		times[place] = append(times[place], s.TakenAt)
	}
	slices.Sort(places)
	for _, place := range places {
		facts = append(facts, control.Fact{Text: phrase.Sprintf("%s: %s", place, l.someTimes(times[place]))})
	}
	if more := int64(len(p.Snapshots) - len(oldest)); more > 0 {
		facts = append(facts, control.Fact{Text: phrase.Sprintf("These are the oldest. There are %s more.", l.Number(more))})
	}
	return facts
}

// someTimes lists times, or gives their range if there are many. They are sorted.
func (l locale) someTimes(times []time.Time) string {
	if len(times) > maxNamedPoints {
		return fmt.Sprintf("%d, from %s to %s", len(times), l.When(times[0]), l.When(times[len(times)-1]))
	}
	names := make([]string, len(times))
	for i, t := range times {
		names[i] = l.When(t)
	}
	return strings.Join(names, ", ")
}

func (l locale) pruningTotal(p control.Pruning) string {
	var places []string
	if p.Source > 0 {
		places = append(places, l.Count(p.Source, "restore point")+" on this appliance")
	}
	if p.IsIncomplete {
		places = append(places, "an unknown number of restore points in a copy that cannot be reached")
	} else if p.Target > 0 {
		places = append(places, l.Count(p.Target, "restore point")+" in the copies")
	}
	return say.Capital(strings.Join(places, " and "))
}

// pruningWarnings returns a warning if a change of retention may delete restore points. p may be nil.
func (l locale) pruningWarnings(p *control.Pruning) []string {
	if !p.MayDelete() {
		return nil
	}
	return []string{l.pruningTotal(*p) + " will be deleted when the next change is copied. Its new restore point may displace more. " +
		"This cannot be undone. Pinned restore points are kept."}
}
