package web

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

// placeColumn is a pool that holds copies.
type placeColumn struct{ Appliance, Pool string }

// copyCell is the state of a share in one place.
type copyCell struct {
	placeColumn
	Place string // its name
	Tone  tone
	Text  string
}

// copyUnconfirmed is the state of an intact copy in a vault whose key the owner has not entered.
const copyUnconfirmed = "unconfirmed"

// problemWords names the states of shares whose codes are not plain words.
var problemWords = map[string]string{
	"pending": "First copy", "incomplete": "Partly copied", "displaced": "Replaced", "diverged": "Changed after failover",
	"undecided": "Needs your decision", "uncovered": "Files without a copy",
	"split": "Live in two places", "source_offline": "Pool unavailable", "source_damaged": "Damaged files",
	"orphaned": "Appliance lost", "restoring": "Partly restored", "offline": "Copy offline",
}

// problemOf returns the badge of a share that is not safe.
func problemOf(p control.Protection) (word string, t tone) {
	word = cmp.Or(problemWords[p.State], say.Capital(strings.ReplaceAll(p.State, "_", " ")))
	lacksPart := len(p.Omits) > 0 || slices.ContainsFunc(p.Copies, func(c control.Copy) bool { return c.State == control.CopyIncomplete })
	if p.State == "incomplete" && !lacksPart { // its copies are whole, and a nested subvolume has a problem of its own
		word = "Partly at risk"
	}
	if p.State == "pending" && p.Level != control.Critical {
		return word, busy
	}
	return word, levelTones[p.Level]
}

func (l locale) copyCellOf(c control.Copy) copyCell {
	cell := copyCell{placeColumn: placeColumn{c.Appliance, c.Pool}, Place: l.Place(c.Appliance, c.Pool), Tone: warn}
	age := "age unknown"
	if c.AgeSeconds != nil {
		age = l.Ago(l.Now.Add(-quantity.Seconds(*c.AgeSeconds)))
	}
	switch {
	case c.State == string(control.StatePromoted):
		cell.Tone = idle
		cell.Text = "Live there"
	case c.State == control.CopyIncomplete:
		cell.Text = "Incomplete"
	case c.State == copyUnconfirmed:
		cell.Text = vaultStanding(control.VaultUnconfirmed).Word
	case c.State != control.CopyIntact:
		cell.Tone = bad
		cell.Text = say.Capital(c.State)
	case c.Stopped:
		cell.Tone = idle
		cell.Text = "Stopped, as of " + age
	case c.Late:
		cell.Text = "Late, " + age
	case c.Away:
		cell.Tone = idle
		cell.Text = "Away, as of " + age
	case c.Offline:
		cell.Text = "Offline, as of " + age
	default:
		cell.Tone = good
		cell.Text = age
	}
	return cell
}

// missingCopyCell describes a task that has no copy in its place.
func (l locale) missingCopyCell(column placeColumn, t control.Task) copyCell {
	place := l.Place(column.Appliance, column.Pool)
	switch {
	case t.Progress != nil:
		if done, isKnown := t.Progress.Fraction(); isKnown {
			return copyCell{column, place, busy, "Copying, " + l.Number(int64(100*done)) + "%"}
		}
		return copyCell{column, place, busy, "Copying"}
	case t.State == control.StateFailed || t.State == control.StateRefused:
		return copyCell{column, place, bad, say.Capital(string(t.State))}
	default:
		return copyCell{column, place, idle, "No copy yet"}
	}
}
