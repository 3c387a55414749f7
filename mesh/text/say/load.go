package say

import (
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// LoadWords has the formats in which a front end describes a control.PlaceLoad.
type LoadWords struct {
	Size  func(bytes int64) string
	Span  func(time.Duration) string
	Place func(target string) string
}

// Loads says for each place how much it gets, whether that fits, and how long it takes at the limits.
func Loads(c control.PolicyChange, words LoadWords) (facts []control.Fact) {
	for _, load := range c.Loads {
		facts = append(facts, control.Fact{Name: "total", Text: words.total(load)})
		if load.LimitBytesPerSecond == 0 {
			continue
		}
		duration := "about " + words.Span(quantity.Seconds(load.EstimateSeconds)) + " at the limit" + Prefixed(", with the window ", c.Policy.Window)
		facts = append(facts,
			control.Fact{Name: "limit", Text: words.limit(load, c.Policy.LimitBytesPerSecond)}, control.Fact{Name: "takes", Text: phrase.Of(duration)})
	}
	return facts
}

func (w LoadWords) total(load control.PlaceLoad) phrase.Text {
	amount := phrase.Sprintf("about %s to %s", w.Size(load.EstimateBytes), phrase.PlaceAt(w.Place(load.Target)))
	switch {
	case load.RoomBytes == nil:
		return amount + "; its free space is unknown"
	case load.TooSmall:
		return phrase.Sprintf("%s; does not fit into the %s available", amount, w.Size(*load.RoomBytes))
	}
	return phrase.Sprintf("%s; fits into the %s available", amount, w.Size(*load.RoomBytes))
}

func (w LoadWords) limit(load control.PlaceLoad, perTask int64) phrase.Text {
	rate := w.Size(load.LimitBytesPerSecond) + "/s"
	switch {
	case load.LimitBytesPerSecond == load.PlaceLimitBytesPerSecond:
		return phrase.Sprintf("%s for all copies to %s", rate, phrase.PlaceAt(w.Place(load.Target)))
	case load.ParallelTasks == 1:
		return phrase.Sprintf("%s for each share; further shares add to that", rate)
	}
	return phrase.Sprintf("%s/s for each share, which adds up to %s with %d at a time", w.Size(perTask), rate, load.ParallelTasks)
}

// historyFacts says how far back the copies of a policy will reach.
func historyFacts(p control.Protected) []control.Fact {
	const month = 30 * 24 * time.Hour
	if p.HistorySeconds == nil {
		return nil
	}
	text := "each copy keeps only the newest snapshot"
	switch span := quantity.Seconds(*p.HistorySeconds); {
	case span >= 3*month:
		text = "each copy will reach back about " + quantity.Count(int64(span/month), "month")
	case span > 0:
		text = "each copy will reach back about " + quantity.InWords(span)
	}
	return []control.Fact{{Name: "history", Text: phrase.Of(text)}}
}
