// Package login decides who may use the web UI. It keeps the password, the one-time link and the sessions.
package login

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"btrmesh/internal/wallclock"
	"btrmesh/state"
)

const (
	sessionTimeout = 24 * time.Hour // idle time after which a session ends
	sessionRenewal = time.Hour      // between two records of a session's use
	maxSessions    = 100            // a further login ends the session that has been idle longest
)

// Session is one browser that is logged in.
type Session[T any] struct {
	Name string // login method and client address, for the log
	Data T      // the caller's state for this browser, which is not stored

	used  time.Time // time of the last request; guarded by Sessions.mu
	saved time.Time // the stored value of used; guarded by Sessions.mu
}

// cookieHash identifies a session. Only the browser keeps the cookie itself.
type cookieHash = [sha256.Size]byte

func hashCookie(cookie string) cookieHash { return sha256.Sum256([]byte(cookie)) }

// Sessions holds the login state. The open sessions are also stored, so that a page stays open while the daemon restarts.
// It is safe for concurrent use.
type Sessions[T any] struct {
	now   func() time.Time // the wall clock, for stored times; those in memory are monotonic
	store *state.Store
	log   *slog.Logger

	// credentials serializes logins and changes of the password, including their I/O. A login that has passed its check
	// therefore cannot begin its session after a change has ended the others.
	credentials sync.Mutex
	link        oneTimeLink
	wrong       int       // consecutive wrong passwords
	nextAttempt time.Time // earliest time for the next password

	mu   sync.Mutex
	open map[cookieHash]*Session[T]
}

// NewSessions opens the stored sessions.
func NewSessions[T any](store *state.Store, stored []state.WebSession, now func() time.Time, log *slog.Logger) *Sessions[T] {
	s := &Sessions[T]{now: now, store: store, log: log, open: map[cookieHash]*Session[T]{}}
	for _, one := range stored {
		if one.Used.Sub(now()) < sessionRenewal { // a time from a wrong clock would never expire
			used := wallclock.ToMonotonic(one.Used, now())
			s.open[one.Hash] = &Session[T]{Name: one.Name, used: used, saved: used}
		}
	}
	return s
}

func (s *Sessions[T]) save() error {
	if err := s.store.Update(s.write); err != nil {
		return fmt.Errorf("store web UI sessions: %w", err)
	}
	return nil
}

func (s *Sessions[T]) write(tx *state.Tx) error {
	return tx.ChangeWeb(func(w *state.Web) { w.Sessions = s.records() })
}

func (s *Sessions[T]) records() (list []state.WebSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for hash, one := range s.open {
		list = append(list, state.WebSession{Hash: hash, Name: one.Name, Used: wallclock.FromMonotonic(one.used, s.now())})
	}
	return list
}

// begin starts a session and returns the value for its cookie.
func (s *Sessions[T]) begin(name string) (cookie string) {
	cookie = rand.Text()
	s.mu.Lock()
	if len(s.open) >= maxSessions {
		byUse := func(a, b cookieHash) int { return s.open[a].used.Compare(s.open[b].used) }
		delete(s.open, slices.MinFunc(slices.Collect(maps.Keys(s.open)), byUse))
	}
	s.open[hashCookie(cookie)] = &Session[T]{Name: name, used: time.Now(), saved: time.Now()}
	s.mu.Unlock()
	if err := s.save(); err != nil {
		s.log.Warn("web UI session will not survive a restart", "err", err)
	}
	return cookie
}

// Find returns the session for a cookie, or nil if it is unknown or expired.
func (s *Sessions[T]) Find(cookie string) *Session[T] {
	s.mu.Lock()
	maps.DeleteFunc(s.open, func(_ cookieHash, one *Session[T]) bool { return time.Since(one.used) > sessionTimeout })
	one := s.open[hashCookie(cookie)]
	isDue := one != nil && time.Since(one.saved) > sessionRenewal
	if one != nil {
		one.used = time.Now()
	}
	if isDue {
		one.saved = one.used
	}
	s.mu.Unlock()
	if !isDue {
		return one
	}
	if err := s.save(); err != nil {
		s.log.Warn("web UI session not renewed", "err", err)
	}
	return one
}

// CountOthers counts the sessions other than own that have not expired.
func (s *Sessions[T]) CountOthers(own *Session[T]) (count int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.open {
		if one != own && time.Since(one.used) <= sessionTimeout {
			count++
		}
	}
	return count
}

// End closes a session. After an error it would open again at a restart.
func (s *Sessions[T]) End(own *Session[T]) error {
	s.mu.Lock()
	maps.DeleteFunc(s.open, func(_ cookieHash, one *Session[T]) bool { return one == own })
	s.mu.Unlock()
	return s.save()
}

// EndOthers closes the sessions other than own, and ends the link. After an error they would open again at a restart.
func (s *Sessions[T]) EndOthers(own *Session[T]) error {
	s.credentials.Lock()
	defer s.credentials.Unlock()
	s.revoke(own)
	return s.save()
}

// revoke forgets the link and all sessions but kept, which may be nil. The caller holds s.credentials.
func (s *Sessions[T]) revoke(kept *Session[T]) {
	s.link = oneTimeLink{}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.open, func(_ cookieHash, one *Session[T]) bool { return one != kept })
}
