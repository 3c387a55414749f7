package web

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// restorePoints describes the history of a subject, which is ordered newest first.
type restorePoints struct {
	of      subject
	history []control.Snapshot
	locale
}

// restorePoint is a snapshot in the owner's words.
type restorePoint struct {
	control.Snapshot
	When         string // such as "today at 14:05"
	Summary      string // of its changes
	Notes        []phrase.Text
	Older, Newer string // the names of its neighbours
	Local        bool   // it can be pinned and deleted from this page
	Pinned       bool   // on this appliance
	Alarm        bool   // the copy on this appliance has one to acknowledge
	Badges       []standing
	RestoreURL   string
}

const massChangeAlarm = "mass_change"

func precedesMassChange(snap control.Snapshot) bool {
	return slices.ContainsFunc(snap.Copies, func(c control.SnapshotCopy) bool { return c.Alarm == massChangeAlarm })
}

// blocksDeletion reports whether a pin binds the user as well as retention.
func blocksDeletion(p control.Pin) bool {
	return p.Kind != control.PinPath && p.Kind != control.PinBaseline
}

func (points restorePoints) at(i int) restorePoint {
	snap := points.history[i]
	p := restorePoint{
		Snapshot: snap, Summary: points.changeSummary(snap.Changes), RestoreURL: points.of.restoreURL(snap),
		When: points.whenAmong(len(points.history), i, func(i int) time.Time { return points.history[i].TakenAt }),
	}
	if i > 0 {
		p.Newer = points.history[i-1].Name
	}
	if i+1 < len(points.history) {
		p.Older = points.history[i+1].Name
	}
	for _, c := range snap.Copies {
		if c.Self && (c.Replica != "") == (points.of.Replica != nil) {
			p.Local = true
			p.Pinned = slices.ContainsFunc(c.Pins, blocksDeletion)
			p.Alarm = c.Alarm != ""
		}
		points.addMarks(&p, c)
	}
	if missing := missingEverywhere(snap.Copies); len(missing) > 0 {
		p.Badges = append(p.Badges, standing{warn, "Partial"})
		p.Notes = append(p.Notes, phrase.Of(say.Capital(say.LacksParts(missing))))
	}
	return p
}

// missingEverywhere returns the parts that no copy of a snapshot has.
func missingEverywhere(copies []control.SnapshotCopy) []string {
	if len(copies) == 0 {
		return nil
	}
	return seq.Filter(copies[0].MissingParts, func(part string) bool {
		return !slices.ContainsFunc(copies, func(c control.SnapshotCopy) bool { return !slices.Contains(c.MissingParts, part) })
	})
}

// addMarks describes the damage, alarm and pins of one copy.
func (points restorePoints) addMarks(p *restorePoint, c control.SnapshotCopy) {
	addBadge := func(t tone, word string) {
		if badge := (standing{t, word}); !slices.Contains(p.Badges, badge) {
			p.Badges = append(p.Badges, badge)
		}
	}
	if c.Problem != "" {
		addBadge(bad, "Damaged")
		p.Notes = append(p.Notes, phrase.Sprintf("On %s: %s", points.Place(c.Appliance, c.Pool), c.Problem))
	}
	switch c.Alarm {
	case "":
	case massChangeAlarm:
		addBadge(warn, "Before a mass change")
	default:
		addBadge(warn, "Has newer work")
	}
	for _, pin := range c.Pins {
		if blocksDeletion(pin) {
			p.Notes = append(p.Notes, phrase.Of(points.describePin(points.Place(c.Appliance, c.Pool), pin)))
		}
	}
}

func (l locale) describePin(place string, pin control.Pin) string {
	text := "Pinned on " + place
	if !pin.Until.IsZero() {
		text += " until " + l.Date(pin.Until)
	}
	switch {
	case pin.Note != "":
		return text + ": " + pin.Note
	case pin.Routine:
		return text + " because of a routine change"
	case pin.Kind == control.PinGuard:
		return text + " because of a mass change"
	case pin.Kind == control.PinUndo:
		return text + " to undo a restore"
	default:
		return text
	}
}

func (l locale) changeSummary(c *control.Changes) string {
	if c == nil {
		return "Changes not counted"
	}
	var counts []string
	for _, kind := range []struct {
		files int64
		verb  string
	}{{c.Added, "added"}, {c.Modified, "changed"}, {c.Deleted, "deleted"}} {
		switch {
		case kind.files > 0 && len(counts) == 0:
			counts = append(counts, l.Count(kind.files, "file")+" "+kind.verb)
		case kind.files > 0:
			counts = append(counts, l.Number(kind.files)+" "+kind.verb)
		}
	}
	if c.Bytes > 0 {
		counts = append(counts, l.Amount(c.Bytes)+" of new data")
	}
	if len(counts) == 0 {
		return "No files changed"
	}
	return strings.Join(counts, ", ")
}

// whenAmong is like When for item i of a list of n times. It adds the seconds if a neighbour has the same minute.
func (l locale) whenAmong(n, i int, timeOf func(int) time.Time) string {
	t := timeOf(i)
	for _, j := range []int{i - 1, i + 1} {
		if j >= 0 && j < n && timeOf(j).Truncate(time.Minute).Equal(t.Truncate(time.Minute)) {
			return l.Exactly(t)
		}
	}
	return l.When(t)
}

// pointList is a page of the restore points of a subject, newest first.
type pointList struct {
	subject
	paged[restorePoint]
	Partial bool // the parameters "from" and "to" select a range
}

// InVault reports whether the subject is a copy in a vault, which has no directory to serve.
func (l pointList) InVault() bool { return l.Replica != nil && model.IsVault(l.Replica.Pool) }

type snapshotsPage struct{ Timeline pointList }

func (s *Server) snapshots(r *http.Request) (any, error) {
	of, err := s.subjectNamed(r.Context(), param(r, "share"))
	if err != nil {
		return nil, err
	}
	list, err := s.timelineOf(r, of)
	return snapshotsPage{list}, err
}

func (s *Server) timelineOf(r *http.Request, of subject) (pointList, error) {
	all, err := s.subjects(r.Context())
	if err != nil {
		return pointList{}, err
	}
	history, err := s.historyOf(r.Context(), all, of)
	return listPoints(r, restorePoints{of, history, s.locale()}), err
}

func listPoints(r *http.Request, points restorePoints) pointList {
	first, last := 0, len(points.history)-1
	for i, snap := range points.history {
		if snap.Name == r.FormValue("to") {
			first = i
		}
		if snap.Name == r.FormValue("from") {
			last = i
		}
	}
	var rows []restorePoint
	for i := first; i <= last; i++ {
		rows = append(rows, points.at(i))
	}
	text := func(p restorePoint) string {
		return strings.Join(append([]string{p.Name, p.When}, phrase.Strings(p.Notes)...), "\n")
	}
	return pointList{points.of, paginate(r, rows, text), len(rows) < len(points.history)}
}

type sambaPage struct {
	subject
	Script string
}

func (s *Server) samba(r *http.Request) (any, error) {
	of, err := s.subjectNamed(r.Context(), param(r, "share"))
	if err != nil {
		return nil, err
	}
	setup, err := s.API.Samba(r.Context(), control.SambaRequest{Share: of.Address})
	return sambaPage{of, say.SambaScript(setup)}, err
}
