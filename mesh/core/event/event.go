// Package event declares the events of the API. Scripts depend on their types and
// field names, so each event has one typed constructor here.
package event

import (
	"context"
	"log/slog"
)

// typeKey is the attribute that gives the type of an event in the log.
const typeKey = "event"

// Event is a change that an operator may want to know about.
type Event struct {
	Type    string
	Level   slog.Level
	Message string
	Fields  []slog.Attr
}

func newEvent(level slog.Level, eventType, message string, fields ...any) Event {
	return Event{Type: eventType, Level: level, Message: message, Fields: slog.Group("", fields...).Value.Group()}
}

// Sink is a log handler that also collects events. Carrying it in the logger lets
// every component publish without a second dependency.
type Sink interface {
	// Collect stores an event and returns the handler that should log it.
	Collect(Event) slog.Handler
}

// Publish hands e to the Sink of log, if it has one, and logs it. The attributes
// of log become further fields of the event.
//
//nolint:contextcheck,nolintlint // logging is not cancelled; contextcheck applies this directive to callers
func (e Event) Publish(log *slog.Logger) {
	if sink, ok := log.Handler().(Sink); ok {
		log = slog.New(sink.Collect(e))
	}
	attrs := append([]slog.Attr{slog.String(typeKey, e.Type)}, e.Fields...)
	log.LogAttrs(context.Background(), e.Level, e.Message, attrs...) //nolint:forbidigo,sloglint // logging is not cancelled
}
