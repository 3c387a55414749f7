package main

import (
	"io"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"

	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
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

// lineUp moves the cursor up.
const lineUp = "\x1b[A"

// progressBar displays a run as one repainted line on a terminal, and as occasional lines elsewhere. With
// --quiet it prints nothing.
type progressBar struct {
	*session
	printed    time.Time // time of the last output
	tenth      int       // tenths completed at that time
	extraLines int       // on the terminal, above the one with the cursor
	announced  string    // see announce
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
	fraction, _ := r.Fraction()
	switch {
	case b.has("quiet") || r.Result.Final():
		return nil
	case !b.err.terminal && b.due(fraction, now):
		return b.note(b.Local(now).Format(time.TimeOnly) + " " + r.Task + " " + strings.Join(b.Figures(r), " "))
	case !b.err.terminal || time.Since(b.printed) < repaintInterval:
		return nil
	}
	return b.paint(b.barLine(r))
}

// showPlaces is like show, with one line for each place.
func (b *progressBar) showPlaces(places []control.PlaceProgress, now time.Time) error {
	var lines []string
	slowest := 1.0
	for _, p := range places {
		title := b.place(p.Appliance + ":" + p.Pool)
		fraction, isKnown := p.Fraction()
		slowest = min(slowest, fraction)
		if b.err.terminal {
			lines = append(lines, b.withBar(title, b.PlaceFigures(p), fraction, isKnown))
		} else {
			lines = append(lines, b.Local(now).Format(time.TimeOnly)+" "+title+": "+strings.Join(b.PlaceFigures(p), ", "))
		}
	}
	switch {
	case b.has(flagQuiet):
		return nil
	case !b.err.terminal && b.due(slowest, now):
		return b.note(lines...)
	case !b.err.terminal || time.Since(b.printed) < repaintInterval:
		return nil
	}
	return b.paint(lines...)
}

// paint replaces the lines on the terminal.
func (b *progressBar) paint(lines ...string) error {
	erase := eraseLine + strings.Repeat(lineUp+eraseLine, b.extraLines)
	b.printed = time.Now()
	b.extraLines = max(len(lines)-1, 0)
	fitted := each(lines, func(line string) string { return shell.Plain(shorten(line, b.err.width)) })
	_, err := io.WriteString(b.err.w, erase+strings.Join(fitted, "\n"))
	return err
}

// showStep displays work that has no byte count, on a terminal only.
func (b *progressBar) showStep(step string) error {
	if b.has(flagQuiet) || !b.err.terminal || step == "" {
		return nil
	}
	return b.paint(step)
}

// clear removes the line from the terminal.
func (b *progressBar) clear() error {
	if !b.err.terminal || b.printed.IsZero() {
		return nil
	}
	return b.paint()
}

// due reports whether to print a progress line without a terminal, and records it as printed. It skips the
// first update, so that a short run prints only its result.
func (b *progressBar) due(fraction float64, now time.Time) bool {
	tenth, first := int(fraction*10), b.printed.IsZero()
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
	fraction, isKnown := r.Fraction()
	return s.withBar(title, s.Figures(r), fraction, isKnown && r.Reason == "")
}

// withBar joins a title and its figures, with a bar between them if the fraction is known and there is room.
func (s *session) withBar(title string, fields []string, fraction float64, isKnown bool) string {
	figures := "  " + strings.Join(fields, "  ")
	full := int(fraction * barWidth)
	bar := "  [" + strings.Repeat("█", full) + strings.Repeat("░", barWidth-full) + "]"
	if !isKnown || runewidth.StringWidth(title+bar+figures) > s.err.width {
		bar = ""
	}
	return title + bar + figures
}
