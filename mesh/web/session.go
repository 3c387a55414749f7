package web

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"btrmesh/internal/wallclock"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
	"btrmesh/state"
)

const (
	sessionTimeout = 24 * time.Hour // idle time after which a session ends
	sessionRenewal = time.Hour      // between two records of a session's use
	maxSessions    = 100            // a further login ends the session that has been idle longest
)

// session is one browser that is logged in.
type session struct {
	name       string                         // login method and client address, for the log
	used       time.Time                      // time of the last request; guarded by sessions.mu
	saved      time.Time                      // the stored value of used; guarded by sessions.mu
	outcome    atomic.Pointer[form.Outcome]   // result of the last action, shown once
	invite     atomic.Pointer[control.Invite] // last invite created, including its code; may be nil
	secrets    form.Secrets
	renderings singleflight.Group // shares page renderings between tabs
}

// cookieHash identifies a session. Only the browser keeps the cookie itself.
type cookieHash = [sha256.Size]byte

func hashCookie(secret string) cookieHash { return sha256.Sum256([]byte(secret)) }

// sessions holds the login state. The open sessions are also stored, so that a page stays open while
// the daemon restarts.
type sessions struct {
	now   func() time.Time // the wall clock, for stored times; those in memory are monotonic
	store *state.Store

	mu    sync.Mutex
	link  oneTimeLink
	open  map[cookieHash]*session
	wrong int       // consecutive wrong passwords
	next  time.Time // earliest time for the next password attempt
}

// load opens the stored sessions. It precedes any other use of s.
func (s *sessions) load(stored []state.WebSession) {
	s.open = map[cookieHash]*session{}
	for _, one := range stored {
		if one.Used.Sub(s.now()) < sessionRenewal { // a time from a wrong clock would never expire
			used := wallclock.ToMonotonic(one.Used, s.now())
			s.open[one.Hash] = &session{name: one.Name, used: used, saved: used}
		}
	}
}

func (s *sessions) save() error {
	err := s.store.Update(func(tx *state.Tx) error {
		return tx.ChangeWeb(func(w *state.Web) { w.Sessions = s.records() })
	})
	if err != nil {
		return fmt.Errorf("store web UI sessions: %w", err)
	}
	return nil
}

func (s *sessions) records() (list []state.WebSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for hash, one := range s.open {
		list = append(list, state.WebSession{Hash: hash, Name: one.name, Used: wallclock.FromMonotonic(one.used, s.now())})
	}
	return list
}

// begin starts a session and returns the value for its cookie. After an error, the session lasts only
// until the daemon stops.
func (s *sessions) begin(name string) (secret string, err error) {
	secret = rand.Text()
	s.mu.Lock()
	if len(s.open) >= maxSessions {
		byUse := func(a, b cookieHash) int { return s.open[a].used.Compare(s.open[b].used) }
		delete(s.open, slices.MinFunc(slices.Collect(maps.Keys(s.open)), byUse))
	}
	s.open[hashCookie(secret)] = &session{name: name, used: time.Now(), saved: time.Now()}
	s.mu.Unlock()
	return secret, s.save()
}

// find returns the session for a cookie value, or nil if it is unknown or expired. An error means only
// that this use of the session was not stored.
func (s *sessions) find(secret string) (*session, error) {
	s.mu.Lock()
	maps.DeleteFunc(s.open, func(_ cookieHash, one *session) bool { return time.Since(one.used) > sessionTimeout })
	one := s.open[hashCookie(secret)]
	isDue := one != nil && time.Since(one.saved) > sessionRenewal
	if one != nil {
		one.used = time.Now()
	}
	if isDue {
		one.saved = one.used
	}
	s.mu.Unlock()
	if isDue {
		return one, s.save()
	}
	return one, nil
}

// end closes the sessions that isEnded selects. After an error they would open again at a restart.
func (s *sessions) end(isEnded func(*session) bool) error {
	s.mu.Lock()
	maps.DeleteFunc(s.open, func(_ cookieHash, one *session) bool { return isEnded(one) })
	s.mu.Unlock()
	return s.save()
}
