package main

import (
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"btrmesh/mesh/control"
)

// Intervals between progress updates on a terminal and elsewhere. Without a terminal, every 10% is also
// reported.
const (
	repaintInterval = 400 * time.Millisecond
	lineInterval    = 30 * time.Second
)

// barWidth is the number of characters in the brackets.
const barWidth = 24

// eraseLine goes to the line's beginning and erases it (ECMA-48).
const eraseLine = "\r\x1b[K"

// progressBar displays a run as one repainted line on a terminal, and as occasional lines elsewhere. With
// --quiet it prints nothing.
type progressBar struct {
	*session
	printed   time.Time // time of the last output
	tenth     int       // tenths completed at that time
	announced string    // see announce
}

// announce prints a note, unless it is the same as the last one.
func (b *progressBar) announce(text string) error {
	if text == b.announced {
		return nil
	}
	b.announced = text
	return b.note(text)
}

// show prints the progress of r if an update is due.
func (b *progressBar) show(r control.Run, now time.Time) error {
	switch {
	case b.has("quiet") || r.Result.Final():
		return nil
	case !b.err.terminal && b.due(r, now):
		return b.note(b.Local(now).Format(time.TimeOnly) + " " + r.Task + " " + strings.Join(b.Figures(r), " "))
	case !b.err.terminal || time.Since(b.printed) < repaintInterval:
		return nil
	}
	b.printed = time.Now()
	_, err := io.WriteString(b.err.w, eraseLine+control.Plain(shorten(b.barLine(r), b.err.width)))
	return err
}

// showStep displays work that has no byte count, on a terminal only.
func (b *progressBar) showStep(step string) error {
	if b.has(flagQuiet) || !b.err.terminal || step == "" {
		return nil
	}
	b.printed = time.Now()
	_, err := io.WriteString(b.err.w, eraseLine+control.Plain(shorten(step, b.err.width)))
	return err
}

// clear removes the line from the terminal.
func (b *progressBar) clear() error {
	if !b.err.terminal || b.printed.IsZero() {
		return nil
	}
	_, err := io.WriteString(b.err.w, eraseLine)
	return err
}

// due reports whether to print a progress line without a terminal, and records it as printed. It skips the
// first update, so that a short run prints only its result.
func (b *progressBar) due(r control.Run, now time.Time) bool {
	f, _ := r.Fraction()
	tenth, first := int(f*10), b.printed.IsZero()
	if !first && now.Sub(b.printed) < lineInterval && tenth <= b.tenth {
		return false
	}
	b.printed, b.tenth = now, max(b.tenth, tenth)
	return !first
}

// barLine is the line for a terminal.
func (s *session) barLine(r control.Run) string {
	title := r.Task
	if r.Share != "" {
		title = r.Share + " → " + r.Peer
	}
	figures := "  " + strings.Join(s.Figures(r), "  ")
	f, known := r.Fraction()
	full := int(f * barWidth)
	bar := "  [" + strings.Repeat("█", full) + strings.Repeat("░", barWidth-full) + "]"
	if !known || r.Reason != "" || utf8.RuneCountInString(title+bar+figures) > s.err.width {
		bar = ""
	}
	return title + bar + figures
}
