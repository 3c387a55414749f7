package main

import (
	"bytes"
	"cmp"
	"io"
	"log/slog"

	"github.com/coreos/go-systemd/v22/journal"
)

// newLogger returns the daemon's logger. w must be stderr.
func newLogger(w io.Writer, asJSON bool, level slog.Leveler) *slog.Logger {
	opts := &slog.HandlerOptions{Level: level}
	if asJSON {
		return slog.New(slog.NewJSONHandler(w, opts))
	}
	if journald, _ := journal.StderrIsJournalStream(); journald { // on error, assume that it is not
		return slog.New(newJournalHandler(w, level))
	}
	return slog.New(slog.NewTextHandler(w, opts))
}

// journalWriter replaces the level at the start of each line with a priority from <3> to <7>. See
// sd-daemon(3).
type journalWriter struct{ w io.Writer }

// newJournalHandler returns a text handler that omits the time, because the journal adds its own.
func newJournalHandler(w io.Writer, level slog.Leveler) slog.Handler {
	return slog.NewTextHandler(journalWriter{w},
		&slog.HandlerOptions{Level: level, ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
			if len(groups) == 0 && a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}})
}

// Write takes one line, as a slog.Handler writes it.
func (j journalWriter) Write(line []byte) (int, error) {
	level, text, _ := bytes.Cut(line, []byte(" "))
	priority := map[string]string{"level=ERROR": "<3>", "level=WARN": "<4>", "level=INFO": "<6>"}[string(level)]
	_, err := j.w.Write(append([]byte(cmp.Or(priority, "<7>")), text...))
	return len(line), err
}
