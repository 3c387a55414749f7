package main

import (
	"cmp"
	"io"
	"os"
	"strconv"
	"time"

	"golang.org/x/term"

	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
)

// screen is where a command prints: a terminal, or a file or pipe.
type screen struct {
	w        io.Writer
	terminal bool
	colour   bool
	width    int // columns; 0 where nothing is shortened
}

// newScreen finds out what w is. plain asks for no colours.
func newScreen(w io.Writer, plain bool) screen {
	s := screen{w: w}
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		s.terminal, s.width = true, 80 // unless it tells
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

// tones are the colours, as SGR parameters (ECMA-48), of words for how something is. The
// word always says by itself what it means. Any other is plain.
var tones = map[string]string{
	"ok": "32", "online": "32", // green
	"sending": "36", "receiving": "36", "running": "36", // cyan
	"late": "33", "waiting": "33", "paused": "33", "cancelled": "33", // yellow
	"failed": "31", "refused": "31", "offline": "31", "removed": "31", "incompatible": "31", // red
	"disabled": "2", // faint
}

func (s screen) paint(tone, text string) string {
	if !s.colour || tone == "" || text == "" {
		return text
	}
	return "\x1b[" + tone + "m" + text + "\x1b[0m"
}

// word is a cell of text that reads alike for all.
func word[Text ~string](text Text) cell {
	is := cmp.Or(string(text), say.Unknown)
	return cell{text: is, raw: is}
}

// whole is a cell of a number.
func whole[Number int64 | uint64](n Number) cell { return word(strconv.FormatInt(int64(n), 10)) }

// bytes is a cell of a size, which may be unknown.
func (s *session) bytes(n *int64) cell {
	if n == nil {
		return word("")
	}
	return cell{text: s.Units.Size(*n), raw: strconv.FormatInt(*n, 10)}
}

// number is a cell of a value that may be unknown: in words for a person, and for a
// program with so many decimals, or with -1 as many as it has.
func number(v *float64, decimals int, words func(float64) string) cell {
	if v == nil {
		return word("")
	}
	return cell{text: words(*v), raw: strconv.FormatFloat(*v, 'f', decimals, 64)}
}

// rate is a cell of bytes per second.
func (s *session) rate(perSecond *float64) cell { return number(perSecond, 0, s.Units.Rate) }

// lasting is a cell of a duration in seconds.
func lasting(seconds *float64) cell {
	return number(seconds, -1, func(seconds float64) string { return say.Lasting(&seconds) })
}

// frequency is a cell of a task's frequency.
func frequency(seconds int64) cell {
	if seconds == 0 {
		return word("")
	}
	n := whole(seconds)
	n.text += "s"
	return n
}

// moment is a cell of a time, which may be unknown, in these words for a person.
func moment(t time.Time, words string) cell {
	if t.IsZero() {
		return word("")
	}
	return cell{text: words, raw: t.UTC().Format(time.RFC3339)}
}

// ago is a cell of a time, for a person as its age.
func (s *session) ago(t time.Time) cell { return moment(t, control.Ago(s.now.Sub(t))) }

// asOf is a cell of how old what is known of another appliance is; the zero
// time is now.
func (s *session) asOf(t time.Time) cell {
	if t.IsZero() {
		t = s.now
	}
	return s.ago(t)
}

// at is a cell of a time in full.
func (s *session) at(t time.Time) cell { return moment(t, s.Moment(t)) }

// coloured is a cell of text in the tone of a state or a result.
func coloured[Word ~string](text string, state Word) cell {
	c := word(text)
	c.tone = tones[string(state)]
	return c
}

// shortID is a cell of an ID: for a person as much as people compare, all for a program.
func shortID(id string) cell {
	c := word(id)
	c.text = c.text[:min(len(c.text), 7)]
	return c
}
