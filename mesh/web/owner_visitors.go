package web

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/web/proxy"
)

const (
	maxVisitors    = 100
	visitorTimeout = 24 * time.Hour
)

// Forwarded returns the pages for an owner who has logged in on another appliance. Its caller authenticates the owner.
func (s *Server) Forwarded() http.Handler {
	pages := s.once(s.pageRoutes())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(proxy.BasePathHeader, s.Settings.BasePath)
		r.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
		one := s.visitors.find(visitorID{owner.CallerOf(r.Context()), r.Header.Get(proxy.VisitorHeader)})
		pages.ServeHTTP(w, r.WithContext(withSession(context.WithValue(r.Context(), forwardedKey{}, true), one)))
	})
}

type forwardedKey struct{}

// isForwarded reports whether the browser is logged in on another appliance. Its session here has no key.
func isForwarded(ctx context.Context) bool { return ctx.Value(forwardedKey{}) != nil }

// visitorID identifies a browser that is logged in on another appliance.
type visitorID struct{ appliance, browser string }

type visitor struct {
	session *session
	used    time.Time
}

// visitors holds what the pages remember about those browsers. The zero value is empty. It is safe for concurrent use.
type visitors struct {
	mu   sync.Mutex
	byID map[visitorID]visitor
}

// find returns the session of a visitor, which it begins if necessary.
func (vs *visitors) find(id visitorID) *session {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if vs.byID == nil {
		vs.byID = map[visitorID]visitor{}
	}
	maps.DeleteFunc(vs.byID, func(_ visitorID, v visitor) bool { return time.Since(v.used) > visitorTimeout })
	found, isKnown := vs.byID[id]
	if !isKnown {
		found.session = &session{Name: "owner on " + id.appliance}
	}
	found.used = time.Now()
	vs.byID[id] = found
	if len(vs.byID) > maxVisitors {
		byUse := func(a, b visitorID) int { return vs.byID[a].used.Compare(vs.byID[b].used) }
		delete(vs.byID, slices.MinFunc(slices.Collect(maps.Keys(vs.byID)), byUse))
	}
	return found.session
}
