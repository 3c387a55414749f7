package web

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/argon2"
	"golang.org/x/sync/singleflight"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

const (
	linkTime     = time.Minute    // a link that logs in is good for
	sessionTime  = 24 * time.Hour // without a request, a login ends after
	firstPause   = time.Second    // after a wrong password; twice as long after each further one
	longestPause = time.Minute
	leastLetters = 8 // of a password
)

// Cost of a guess (RFC 9106): 19 MiB, 2 passes, as OWASP recommends for small machines.
const (
	guessMemory = 19 << 10 // KiB
	guessPasses = 2
)

// session is one browser that is logged in.
type session struct {
	name   string                         // for the log: how it came in
	used   time.Time                      // last; guarded by sessions
	said   atomic.Value                   // what was done last, to be shown once
	invite atomic.Pointer[control.Invite] // made last, with its code; nil: none
	looks  singleflight.Group             // at pages that it has open
}

// sessions are who is logged in. They end with the daemon.
type sessions struct {
	mu    sync.Mutex
	link  string              // that logs in once; empty: none
	until time.Time           // when the link is too old
	open  map[string]*session // by the secret that the browser holds
	wrong int                 // passwords in a row
	next  time.Time           // no password is looked at before
}

// Link makes a link that logs in once.
func (s *Server) Link(context.Context, control.None) (control.WebLink, error) {
	at, err := s.access()
	if err != nil {
		return control.WebLink{}, err
	}
	if at.URL == "" {
		return control.WebLink{}, fail.WebOff("it is switched off")
	}
	s.sessions.mu.Lock()
	defer s.sessions.mu.Unlock()
	s.sessions.link, s.sessions.until = rand.Text(), time.Now().Add(linkTime)
	return control.WebLink{URL: at.URL + "login?link=" + s.sessions.link, ExpiresAt: s.sessions.until.UTC().Truncate(time.Second), Fingerprint: at.Fingerprint}, nil
}

// SetPassword sets the password that others than root may log in with, and logs all out.
func (s *Server) SetPassword(_ context.Context, req control.SetWebPassword) (control.WebAccess, error) {
	if len(req.Password) < leastLetters {
		return control.WebAccess{}, control.Usage("a password has at least %d letters.", leastLetters)
	}
	salt := make([]byte, 16)
	rand.Read(salt)
	err := s.change(func(p *state.Page) { p.Password = state.Password{Salt: salt, Hash: digest(req.Password, salt)} })
	if err != nil {
		return control.WebAccess{}, err
	}
	s.sessions.mu.Lock()
	clear(s.sessions.open)
	s.sessions.mu.Unlock()
	s.Log.Info("the page has another password")
	return s.access()
}

func digest(password string, salt []byte) []byte {
	return argon2.IDKey([]byte(password), salt, guessPasses, guessMemory, 1, sha256.Size)
}

// useLink tells whether a link is good, which it is once.
func (s *sessions) useLink(secret string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if subtle.ConstantTimeCompare([]byte(secret), []byte(s.link)) == 0 || time.Now().After(s.until) {
		return false
	}
	s.link, s.until = "", time.Time{}
	return true
}

// guess compares a password with the one that was set. One guess is made at a time.
func (s *sessions) guess(password string, set state.Password) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if wait := time.Until(s.next); wait > 0 {
		return control.Usage("too many wrong passwords. Next try in %s.", control.Duration(wait.Truncate(time.Second)+time.Second))
	}
	if set.Hash != nil && subtle.ConstantTimeCompare(digest(password, set.Salt), set.Hash) == 1 {
		s.wrong = 0
		return nil
	}
	pause := min(firstPause<<min(s.wrong, 10), longestPause)
	s.wrong, s.next = s.wrong+1, time.Now().Add(pause)
	return control.Usage("that is not the password. Next try in %s.", control.Duration(pause))
}

// begin logs a browser in and returns what it has to show from now on.
func (s *sessions) begin(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	secret := rand.Text()
	s.open[secret] = &session{name: name, used: time.Now()}
	return secret
}

// find returns the session of a browser; nil: it has none.
func (s *sessions) find(secret string) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.open, func(_ string, one *session) bool { return time.Since(one.used) > sessionTime })
	one := s.open[secret]
	if one != nil {
		one.used = time.Now()
	}
	return one
}

func (s *sessions) end(secret string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, secret)
}
