package web

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/html"
)

// Timing of live updates. An open page is rendered again shortly after an event, every second
// while it shows progress, and otherwise at a longer interval to keep ages current. Refreshes are
// aligned to the clock so that tabs with the same page share one rendering.
const (
	activeRefresh = time.Second
	idleRefresh   = 10 * time.Second
	eventDelay    = 200 * time.Millisecond // coalesces bursts of events
	patchTimeout  = 20 * time.Second       // drops clients that stop reading; must exceed idleRefresh
)

const eventsPath = "/events"

// newest is greater than any event ID, so it selects only future events.
const newest = math.MaxInt64

// rendering is the current content of an open page.
type rendering struct {
	parts map[string]string // HTML of the elements marked data-live, by id
	next  time.Duration     // refresh interval in the absence of events
}

// buffer is an http.ResponseWriter that captures a page for a live update.
type buffer struct {
	bytes.Buffer
	header http.Header
	status int
}

func (b *buffer) Header() http.Header { return b.header }

func (b *buffer) WriteHeader(status int) { b.status = status }

type liveUpdateKey struct{}

// isLiveUpdate reports whether r renders a page that is already open.
func isLiveUpdate(r *http.Request) bool { return r.Context().Value(liveUpdateKey{}) != nil }

// rendering renders page for the session of r. It ignores the cancellation of r because other tabs
// may be waiting for the same result.
func (s *Server) rendering(r *http.Request, page string) (rendering, error) {
	r = r.Clone(context.WithValue(context.WithoutCancel(r.Context()), liveUpdateKey{}, true))
	r.Form = nil // it has the parameters of the stream
	var err error
	if r.URL, err = url.Parse(page); err != nil {
		return rendering{}, err
	}
	w := buffer{header: http.Header{}}
	s.pages.ServeHTTP(&w, r)
	if w.status != http.StatusOK {
		return rendering{}, fmt.Errorf("%s: status %d", page, w.status) // for example after a logout
	}
	root, err := html.Parse(&w)
	if err != nil {
		return rendering{}, err
	}
	now := rendering{parts: map[string]string{}, next: idleRefresh}
	for n := range root.Descendants() {
		attr := map[string]string{}
		for _, a := range n.Attr {
			attr[a.Key] = a.Val
		}
		if n.Data == "progress" || attr["class"] == "clock" {
			now.next = activeRefresh
		}
		if _, isLive := attr["data-live"]; isLive {
			var part strings.Builder
			if err := html.Render(&part, n); err != nil {
				return rendering{}, err
			}
			now.parts[attr["id"]] = part.String()
		}
	}
	return now, nil
}

// events streams server-sent events to one tab until it closes. Each event carries a page element
// that changed.
func (s *Server) events(w http.ResponseWriter, r *http.Request) {
	line, page := http.NewResponseController(w), r.URL.Query().Get("page")
	if err := line.SetReadDeadline(time.Time{}); err != nil { // the request has been read
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	disableProxyBuffering(w)
	for before := (rendering{}); ; {
		_, news := s.API.Events.After(newest)
		shared, err, _ := sessionOf(r.Context()).Data.renderings.Do(page, func() (any, error) { return s.rendering(r, page) })
		now, _ := shared.(rendering)
		if err != nil {
			return
		}
		var message strings.Builder
		message.WriteString(": keep-alive\n\n")
		for id, part := range now.parts {
			if before.parts[id] != part {
				data, _ := json.Marshal(map[string]string{"html": part})
				fmt.Fprintf(&message, "event: patch\ndata: %s\n\n", data)
			}
		}
		before = now
		if err := line.SetWriteDeadline(time.Now().Add(patchTimeout)); err != nil {
			return
		}
		if _, err := io.WriteString(w, message.String()); err != nil || line.Flush() != nil {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-time.After(time.Until(time.Now().Truncate(now.next).Add(now.next))):
		case <-news: // wait for the rest of a burst
			<-time.After(eventDelay)
		}
	}
}
