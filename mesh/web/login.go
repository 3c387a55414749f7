package web

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"time"

	"golang.org/x/crypto/argon2"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

const (
	linkLifetime      = time.Minute // of a one-time login link
	minLoginDelay     = time.Second // delay after a wrong password; doubles with each failure
	maxLoginDelay     = time.Minute
	minPasswordLength = 8 // in bytes
)

// Argon2id parameters (RFC 9106): 19 MiB and 2 passes, as OWASP recommends for small machines.
const (
	argonMemory = 19 << 10 // KiB
	argonPasses = 2
)

// Link creates a one-time login link, replacing any previous one.
func (s *Server) Link(context.Context, control.None) (control.WebLink, error) {
	select {
	case <-s.started: // the local API starts at the same time as Run
	case <-time.After(startTimeout):
		return control.WebLink{}, fail.WebOff("it has not started")
	}
	at, err := s.access()
	if err != nil {
		return control.WebLink{}, err
	}
	if at.URL == "" {
		return control.WebLink{}, fail.WebOff("it is disabled")
	}
	s.sessions.mu.Lock()
	defer s.sessions.mu.Unlock()
	s.sessions.link, s.sessions.until = rand.Text(), time.Now().Add(linkLifetime)
	return control.WebLink{
		URL: at.URL + "login?link=" + s.sessions.link, ExpiresAt: s.API.Now().Add(linkLifetime).Truncate(time.Second),
		Fingerprint: at.Fingerprint,
	}, nil
}

// SetPassword sets the password that lets users without root access log in. It ends all sessions.
func (s *Server) SetPassword(ctx context.Context, req control.SetWebPassword) (control.WebAccess, error) {
	if len(req.Password) < minPasswordLength {
		return control.WebAccess{}, control.Usage("the password must be at least %d characters.", minPasswordLength)
	}
	salt := make([]byte, 16)
	rand.Read(salt)
	err := s.change(func(p *state.Page) { p.Password = state.Password{Salt: salt, Hash: digest(req.Password, salt)} })
	if err != nil {
		return control.WebAccess{}, err
	}
	if err := s.sessions.end(func(*session) bool { return true }); err != nil {
		return control.WebAccess{}, err
	}
	s.Log.Info("web UI password changed")
	if _, err := s.access(); err != nil { // the configured address may have been waiting for a password
		if err := s.restart(ctx); err != nil {
			return control.WebAccess{}, fail.WebOff(err.Error())
		}
	}
	return s.access()
}

func digest(password string, salt []byte) []byte {
	return argon2.IDKey([]byte(password), salt, argonPasses, argonMemory, 1, sha256.Size)
}

// useLink reports whether secret matches the unexpired login link, and if so invalidates the link.
func (s *sessions) useLink(secret string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if subtle.ConstantTimeCompare([]byte(secret), []byte(s.link)) == 0 || time.Now().After(s.until) {
		return false
	}
	s.link, s.until = "", time.Time{}
	return true
}

// checkPassword compares password with the stored hash. Attempts are serialised and back off after
// a failure.
func (s *sessions) checkPassword(password string, set state.Password) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if wait := time.Until(s.next); wait > 0 {
		return control.Usage("too many wrong passwords. Try again in %s.",
			control.Duration(wait.Truncate(time.Second)+time.Second))
	}
	if set.Hash != nil && subtle.ConstantTimeCompare(digest(password, set.Salt), set.Hash) == 1 {
		s.wrong = 0
		return nil
	}
	pause := min(minLoginDelay<<min(s.wrong, 10), maxLoginDelay)
	s.wrong, s.next = s.wrong+1, time.Now().Add(pause)
	return control.Usage("wrong password. Try again in %s.", control.Duration(pause))
}
