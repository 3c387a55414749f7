package web

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"strings"
	"time"

	"golang.org/x/crypto/argon2"

	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

const (
	minLoginDelay     = time.Second // delay after a wrong password; doubles with each failure
	maxLoginDelay     = time.Minute
	minPasswordLength = 8    // in bytes
	maxPasswordLength = 4096 // in bytes
)

// Argon2id parameters (RFC 9106): 19 MiB and 2 passes, as OWASP recommends for small machines.
const (
	argonMemory = 19 << 10 // KiB
	argonPasses = 2
)

// SetPassword sets the password that lets users without root access log in. It ends all sessions.
func (s *Server) SetPassword(ctx context.Context, req control.SetWebPassword) (control.WebAccess, error) {
	if err := checkNewPassword(req.Password); err != nil {
		return control.WebAccess{}, err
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

func checkNewPassword(password string) error {
	switch {
	case len(password) < minPasswordLength:
		return problem.Usage("the password must be at least %d characters.", minPasswordLength)
	case len(password) > maxPasswordLength:
		return problem.Usage("the password must be at most %d bytes.", maxPasswordLength)
	case strings.ContainsRune(password, 0):
		return problem.Usage("the password has a NUL byte, which no browser can enter.")
	}
	return nil
}

func digest(password string, salt []byte) []byte {
	return argon2.IDKey([]byte(password), salt, argonPasses, argonMemory, 1, sha256.Size)
}

// checkPassword compares password with the stored hash. Attempts are serialised and back off after
// a failure.
func (s *sessions) checkPassword(password string, set state.Password) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if wait := time.Until(s.next); wait > 0 {
		return problem.Usage("too many wrong passwords. Try again in %s.",
			quantity.Duration(wait.Truncate(time.Second)+time.Second))
	}
	if set.Hash != nil && subtle.ConstantTimeCompare(digest(password, set.Salt), set.Hash) == 1 {
		s.wrong = 0
		return nil
	}
	pause := min(minLoginDelay<<min(s.wrong, 10), maxLoginDelay)
	s.wrong, s.next = s.wrong+1, time.Now().Add(pause)
	return problem.Usage("wrong password. Try again in %s.", quantity.Duration(pause))
}
