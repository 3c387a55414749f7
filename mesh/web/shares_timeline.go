package web

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/timeline"
)

// timelineCard shows the restore points of a share.
type timelineCard struct {
	timeline.Chart
	Count          int64
	Oldest         time.Time
	Labels         []laneLabel
	Periods        []timelineZone
	Selected       *restorePoint // nil if the requested one is gone
	Earlier, Later string        // URLs; empty at the ends
	MassChange     *restorePoint // the last one before an unacknowledged mass change

	HasPins, HasAlarms, HasDamage, HasGaps bool
}

type laneLabel struct {
	Y        int
	Text     string
	IsVault  bool
	Unlisted string // why the place did not list its restore points; empty if it did
}

type timelineZone struct {
	timeline.Zone
	Title, Short string
	Columns      []timelineSlot
	Shown        bool // on a narrow screen
}

type timelineSlot struct {
	timeline.Slot
	URL, Title, Label string
	Flag              string // the selected time
}

// FlagX keeps the label of the selected time inside its zone.
func (s timelineSlot) FlagX() int {
	const width = 108
	return -int(s.Middle()*(width-8)/100) - 4
}

const maxLaneLabel = 12 // characters

func timelineCardOf(points restorePoints, places []sharePlace, files fileBrowser) timelineCard {
	history := points.history
	card := timelineCard{Count: int64(len(history))}
	if len(history) == 0 {
		return card
	}
	card.Oldest = history[len(history)-1].TakenAt
	selected := files.selectedIn(history)
	if selected >= 0 {
		card.Selected = new(points.at(selected))
		card.Earlier = files.timeURL(card.Selected.Older)
		card.Later = files.timeURL(card.Selected.Newer)
	}
	if i := slices.IndexFunc(history, precedesMassChange); i >= 0 {
		card.MassChange = new(points.at(i))
	}
	if points.of.Replica != nil { // only the source may list the other copies
		places = seq.Filter(places, func(p sharePlace) bool { return p.IsLocal && p.Pool == points.of.Pool })
	}
	last := len(history) - 1 // the layout counts from the oldest
	card.Chart = timeline.Lay(layoutPoints(history, places), len(places), last-selected, points.Now)
	for i, p := range places {
		label := laneLabel{Y: card.Lanes[i], Text: shortened(p.Name, maxLaneLabel), IsVault: p.IsVault()}
		if p.Copy != nil && p.Copy.Health.State != copystate.Current && !slices.ContainsFunc(history, p.has) {
			label.Unlisted = string(p.Copy.Health.State)
		}
		if label.IsVault {
			label.Text = shortened(p.Name, maxLaneLabel-2) // its icon takes room
		}
		card.Labels = append(card.Labels, label)
	}
	for _, zone := range card.Zones {
		shown := timelineZone{Zone: zone, Title: periodNames[zone.Period][0], Short: periodNames[zone.Period][1]}
		for _, slot := range zone.Slots {
			column := slotOf(points, files, zone.Period, slot)
			if slot.Selected {
				column.Flag = points.Date(card.Selected.TakenAt) + points.Local(card.Selected.TakenAt).Format(", 15:04")
				shown.Shown = true
			}
			shown.Columns = append(shown.Columns, column)
		}
		card.addZone(shown)
	}
	if selected < 0 {
		card.Periods[len(card.Periods)-1].Shown = true
	}
	return card
}

// periodNames has the heading of each zone and the label of its button.
var periodNames = map[timeline.Period][2]string{
	timeline.Months: {"Earlier", "Earlier"}, timeline.Days: {"Last 30 days", "30 days"}, timeline.Hours: {"Last 24 hours", "24 hours"},
}

// addZone also notes what the legend must explain, and removes repeated time labels.
func (c *timelineCard) addZone(zone timelineZone) {
	previous := ""
	for i, slot := range zone.Columns {
		c.HasPins = c.HasPins || slot.Pinned
		c.HasAlarms = c.HasAlarms || slot.Alarm
		if slot.Tick {
			zone.Columns[i].Tick = slot.Label != previous
			previous = slot.Label
		}
	}
	for _, lane := range zone.Lanes {
		c.HasGaps = c.HasGaps || len(lane.Gaps) > 0
		c.HasDamage = c.HasDamage || slices.ContainsFunc(lane.Dots, func(d timeline.Dot) bool { return d.Damaged })
	}
	c.Periods = append(c.Periods, zone)
}

func slotOf(points restorePoints, files fileBrowser, period timeline.Period, slot timeline.Slot) timelineSlot {
	last := len(points.history) - 1
	oldest, newest := points.at(last-slot.First), points.at(last-slot.Last)
	format := map[timeline.Period]string{timeline.Months: "Jan 2006", timeline.Days: "2 Jan", timeline.Hours: "15:04"}[period]
	shown := timelineSlot{Slot: slot, Label: points.Local(newest.TakenAt).Format(format)}
	if slot.First == slot.Last {
		shown.URL = files.timeURL(newest.Name)
		shown.Title = phrase.Join(append([]phrase.Text{phrase.Of(say.Capital(newest.When)), phrase.Of(newest.Summary)}, newest.Notes...), ". ").String()
		return shown
	}
	shown.URL = link("/snapshots", "share", points.of.Address, "from", oldest.Name, "to", newest.Name)
	count := points.Count(int64(slot.Last-slot.First+1), "restore point")
	shown.Title = fmt.Sprintf("%s from %s to %s. %s of new data", count, oldest.When, newest.When, points.Amount(slot.Bytes))
	return shown
}

func layoutPoints(history []control.Snapshot, places []sharePlace) []timeline.Point {
	points := make([]timeline.Point, 0, len(history))
	for _, snap := range slices.Backward(history) {
		p := timeline.Point{Taken: snap.TakenAt, Copies: make([]timeline.Copy, len(places))}
		if snap.Changes != nil {
			p.Bytes = snap.Changes.Bytes
		}
		for _, c := range snap.Copies {
			p.Pinned = p.Pinned || slices.ContainsFunc(c.Pins, blocksDeletion)
			p.Alarm = p.Alarm || c.Alarm != ""
			if i := slices.IndexFunc(places, func(p sharePlace) bool { return p.holds(c) }); i >= 0 {
				p.Copies[i] = places[i].layoutCopy(c)
			}
		}
		points = append(points, p)
	}
	return points
}

func (p sharePlace) holds(c control.SnapshotCopy) bool {
	return c.Appliance == p.Appliance && c.Pool == p.Pool
}

func (p sharePlace) has(snap control.Snapshot) bool { return slices.ContainsFunc(snap.Copies, p.holds) }

func (p sharePlace) layoutCopy(c control.SnapshotCopy) timeline.Copy {
	shown := timeline.Copy{State: timeline.Held}
	if c.Problem != "" {
		shown.State = timeline.Damaged
	}
	if p.Task == nil { // nothing says how often this place should receive one
		return shown
	}
	interval := time.Duration(max(p.Task.EverySeconds, p.Task.AwaySeconds)) * time.Second
	for _, rule := range setting.KeepRules() {
		if slices.Contains(c.KeptBy, rule.Name) {
			spacing := max(rule.Period, interval)
			shown.Spacing = min(spacing, cmp.Or(shown.Spacing, spacing))
		}
	}
	return shown
}

func shortened(text string, limit int) string {
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit/2-1]) + "…" + string(runes[len(runes)-limit/2:])
	}
	return text
}
