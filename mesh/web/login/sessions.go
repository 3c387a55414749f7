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
	"sync/atomic"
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

	used   time.Time   // time of the last request; guarded by Sessions.mu
	saved  time.Time   // the stored value of used; guarded by Sessions.mu
	expiry *time.Timer // closes the key of an idle session; nil without a key; guarded by Sessions.mu

	key      atomic.Pointer[heldKey] // may be nil
	rekeying atomic.Int32            // running calls of Rekey
}

// cookieHash identifies a session. Only the browser keeps the cookie itself.
type cookieHash = [sha256.Size]byte

func hashCookie(cookie string) cookieHash { return sha256.Sum256([]byte(cookie)) }

// Sessions holds the login state. The sessions without a Key are also stored, so that a page stays open while the daemon
// restarts. It is safe for concurrent use.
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
		if one.Key() == nil {
			list = append(list, state.WebSession{Hash: hash, Name: one.Name, Used: wallclock.FromMonotonic(one.used, s.now())})
		}
	}
	return list
}

// begin starts a session and returns the value for its cookie. key may be nil.
func (s *Sessions[T]) begin(name string, key Key) (cookie string) {
	cookie = rand.Text()
	one := &Session[T]{Name: name, used: time.Now(), saved: time.Now()}
	var idlest *Session[T]
	s.mu.Lock()
	if len(s.open) >= maxSessions {
		idlest = slices.MinFunc(slices.Collect(maps.Values(s.open)), func(a, b *Session[T]) int { return a.used.Compare(b.used) })
	}
	s.open[hashCookie(cookie)] = one
	if key != nil {
		s.hold(one, key)
	}
	s.mu.Unlock()
	s.remove(func(other *Session[T]) bool { return other == idlest })
	if err := s.save(); err != nil {
		s.log.Warn("web UI session will not survive a restart", "err", err)
	}
	return cookie
}

// remove forgets the sessions that ends selects, and closes their keys. It calls ends with s.mu held.
func (s *Sessions[T]) remove(ends func(*Session[T]) bool) {
	var keys []Key
	s.mu.Lock()
	for hash, one := range s.open {
		if !ends(one) {
			continue
		}
		delete(s.open, hash)
		if key := one.Key(); key != nil {
			one.expiry.Stop()
			keys = append(keys, key)
		}
	}
	s.mu.Unlock()
	for _, key := range keys {
		key.Close()
	}
}

// Find returns the session for a cookie, or nil if it is unknown or has ended.
func (s *Sessions[T]) Find(cookie string) *Session[T] {
	s.remove(func(one *Session[T]) bool { return time.Since(one.used) > sessionTimeout })
	one := s.use(cookie)
	if one != nil && one.hasFormerKey() {
		s.remove(func(other *Session[T]) bool { return other == one })
		return nil
	}
	return one
}

// use returns the session for a cookie, or nil, and postpones its expiry.
func (s *Sessions[T]) use(cookie string) *Session[T] {
	s.mu.Lock()
	one := s.open[hashCookie(cookie)]
	isDue := one != nil && one.Key() == nil && time.Since(one.saved) > sessionRenewal
	if one != nil {
		one.used = time.Now()
	}
	if one != nil && one.expiry != nil {
		one.expiry.Reset(sessionTimeout)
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
	s.remove(func(one *Session[T]) bool { return one == own })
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
	s.remove(func(one *Session[T]) bool { return one != kept })
}
