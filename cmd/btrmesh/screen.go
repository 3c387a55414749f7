package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"golang.org/x/term"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
)

const shortIDLength = 7

const defaultWidth = 80 // columns

// screen is where a command prints: a terminal, or a file or pipe.
type screen struct {
	w        io.Writer
	terminal bool
	colour   bool
	width    int // columns; 0 disables truncation
}

// newScreen detects whether w is a terminal, and its width. plain disables colours.
func newScreen(w io.Writer, plain bool) screen {
	s := screen{w: w}
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		s.terminal, s.width = true, defaultWidth // default if the size is unknown
		if n, _, err := term.GetSize(int(f.Fd())); err == nil && n > 0 {
			s.width = n
		}
		if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n > 0 {
			s.width = n
		}
	}
	s.colour = wantsColour(s.terminal, plain)
	return s
}

// wantsColour follows no-color.org and bixense.com/clicolors.
func wantsColour(terminal, plain bool) bool {
	switch {
	case plain, os.Getenv("NO_COLOR") != "":
		return false
	case os.Getenv("CLICOLOR_FORCE") != "" && os.Getenv("CLICOLOR_FORCE") != "0":
		return true
	}
	return terminal && os.Getenv("TERM") != "dumb"
}

// tones maps states and results to colours, as SGR parameters (ECMA-48). Colour only repeats what the word
// says.
var tones = map[string]string{
	"ok": "32", "online": "32", "current": "32", // green
	"sending": "36", "receiving": "36", "running": "36", "copying": "36", // cyan
	"late": "33", "waiting": "33", "paused": "33", "cancelled": "33", // yellow
	"incomplete": "33", "uncounted": "33", "unknown": "33", "orphaned": "33",
	"failed": "31", "refused": "31", "offline": "31", "unreachable": "31", "removed": "31", "incompatible": "31", // red
	"damaged": "31", "missing": "31",
	"disabled": "2", "away": "2", // faint
}

func (s screen) paint(tone, text string) string {
	if !s.colour || tone == "" || text == "" {
		return text
	}
	return "\x1b[" + tone + "m" + text + "\x1b[0m"
}

// textCell returns a cell with the same text on a terminal and in TSV.
func textCell[Text ~string](text Text) cell {
	is := cmp.Or(fmt.Sprint(text), say.Unknown) // renders a phrase.Text
	return cell{text: is, raw: is}
}

// intCell returns a cell for an integer.
func intCell[Number int64 | uint64](n Number) cell { return textCell(strconv.FormatInt(int64(n), 10)) }

// bytes returns a cell for a size. Nil means unknown.
func (s *session) bytes(n *int64) cell {
	if n == nil {
		return textCell("")
	}
	return cell{text: s.Units.Size(*n), raw: strconv.FormatInt(*n, 10)}
}

// number returns a cell that is formatted by words on a terminal and with the given decimals in TSV; -1 means
// full precision. Nil means unknown.
func number(v *float64, decimals int, words func(float64) string) cell {
	if v == nil {
		return textCell("")
	}
	return cell{text: words(*v), raw: strconv.FormatFloat(*v, 'f', decimals, 64)}
}

// rate returns a cell for bytes per second.
func (s *session) rate(perSecond *float64) cell { return number(perSecond, 0, s.Units.Rate) }

// durationCell returns a cell for a duration in seconds.
func durationCell(seconds *float64) cell {
	return number(seconds, -1, func(seconds float64) string { return say.Lasting(&seconds) })
}

// scheduleCell shows the schedule of a task. TSV has its interval in seconds.
func (s *session) scheduleCell(settings control.TaskSettings) cell {
	c := textCell("")
	if settings.EverySeconds > 0 {
		c = intCell(settings.EverySeconds)
		c.text = input.SecondsText(settings.EverySeconds)
	}
	c.text = cmp.Or(say.Prefixed("at ", say.DailyTime(settings)), settings.Schedule, c.text)
	return c
}

// timeCell returns a cell that shows words on a terminal and t in TSV. The zero time means unknown.
func timeCell(t time.Time, words string) cell {
	if t.IsZero() {
		return textCell("")
	}
	return cell{text: words, raw: t.UTC().Format(time.RFC3339)}
}

// ago returns a cell that shows the age of t on a terminal.
func (s *session) ago(t time.Time) cell { return timeCell(t, quantity.Ago(s.now.Sub(t))) }

// asOf returns a cell for the age of cached data about another appliance. The zero time means current.
func (s *session) asOf(t time.Time) cell {
	if t.IsZero() {
		t = s.now
	}
	return s.ago(t)
}

// at returns a cell with the date and time.
func (s *session) at(t time.Time) cell { return timeCell(t, s.Moment(t)) }

// coloured returns a cell in the colour of a state or result.
func coloured[Word ~string](text string, state Word) cell {
	c := textCell(text)
	c.tone = tones[string(state)]
	return c
}

// shortID returns a cell for an ID, abbreviated on a terminal and complete in TSV.
func shortID(id string) cell {
	c := textCell(id)
	c.text = c.text[:min(len(c.text), shortIDLength)]
	return c
}
