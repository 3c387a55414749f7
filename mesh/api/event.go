package api

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
)

// MostEvents is the maximum number of events kept in memory.
const MostEvents = 1000

// Events buffers recent events and notifies followers of new ones. It is safe for concurrent use.
type Events struct {
	// Now is the wall clock. If it is nil, the clock of the system applies.
	Now func() time.Time

	mu   sync.Mutex
	kept []control.Event // oldest first
	last uint64
	news chan struct{} // closed and replaced when an event is added
}

// NewEvents returns an empty event buffer.
func NewEvents() *Events { return &Events{news: make(chan struct{})} }

// After returns the events with an ID greater than id, and a channel that is closed when the next
// event arrives.
func (e *Events) After(id uint64) ([]control.Event, <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	i, _ := slices.BinarySearchFunc(e.kept, id+1, func(k control.Event, id uint64) int { return int(k.ID) - int(id) })
	return slices.Clone(e.kept[i:]), e.news
}

func (e *Events) add(one control.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.last++
	one.ID = e.last
	if len(e.kept) == MostEvents {
		e.kept = slices.Delete(e.kept, 0, 1)
	}
	e.kept = append(e.kept, one)
	close(e.news)
	e.news = make(chan struct{})
}

// eventLog is the event.Sink of an appliance.
type eventLog struct {
	slog.Handler
	events *Events
	attrs  []slog.Attr // added by WithAttrs
}

// Listen wraps log so that events published through the result are also added to e.
func (e *Events) Listen(log *slog.Logger) *slog.Logger {
	return slog.New(eventLog{Handler: log.Handler(), events: e})
}

// Collect implements event.Sink.
func (l eventLog) Collect(e event.Event) slog.Handler {
	one := control.Event{Type: e.Type, Time: wallclock.Read(l.events.Now), Fields: map[string]string{}}
	text := []string{e.Message}
	for _, field := range slices.Concat(l.attrs, e.Fields) {
		if value := field.Value.String(); value != "" {
			one.Fields[field.Key] = value
			text = append(text, field.Key+" "+value)
		}
	}
	one.Text = strings.Join(text, ", ")
	l.events.add(one)
	return l.Handler
}

// WithAttrs implements slog.Handler.
func (l eventLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	return eventLog{Handler: l.Handler.WithAttrs(attrs), events: l.events, attrs: slices.Concat(l.attrs, attrs)}
}

// keepAliveInterval is the time between empty events, which keep a follower from timing out.
const keepAliveInterval = 15 * time.Second

// TellEvents sends the buffered events that match req. With req.Follow it then
// sends new events until ctx is done.
func (a *API) TellEvents(ctx context.Context, req control.EventsRequest, send func(control.Event) error) error {
	tick := time.NewTicker(keepAliveInterval)
	defer tick.Stop()
	for isQuiet := req.Follow; ; { // start with a keep-alive so that the client sees a response
		if isQuiet {
			if err := send(control.Event{}); err != nil {
				return err
			}
		}
		list, news := a.Events.After(req.After)
		for _, one := range list {
			req.After, one.Appliance = one.ID, a.Name()
			if !a.wantsEvent(req, one) {
				continue
			}
			if err := send(one); err != nil {
				return err
			}
		}
		if !req.Follow {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-news:
			isQuiet = false
		case <-tick.C:
			isQuiet = true
		}
	}
}

func (a *API) wantsEvent(req control.EventsRequest, one control.Event) bool {
	isOne := func(kind string) bool { return one.Type == kind || strings.HasPrefix(one.Type, kind+".") }
	return !one.Time.Before(a.sinceOf(req.SinceSeconds)) &&
		(req.Types == "" || slices.ContainsFunc(strings.Split(req.Types, ","), isOne))
}
