package login

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"

	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/state"
)

// MinPasswordLength is the least number of characters in a new password.
const MinPasswordLength = 8

const (
	maxPasswordBytes = 4096
	minDelay         = time.Second // after a wrong password; doubles with each failure
	maxDelay         = time.Minute
)

// Argon2id parameters (RFC 9106): 19 MiB and 2 passes, as OWASP recommends for small machines.
const (
	argonMemory = 19 << 10 // KiB
	argonPasses = 2
)

// SetPassword sets the password that lets users without root access log in. It ends the link and all sessions.
func (s *Sessions[T]) SetPassword(password string) error {
	if err := checkNewPassword(password); err != nil {
		return err
	}
	s.credentials.Lock()
	defer s.credentials.Unlock()
	return s.setPassword(password)
}

// setPassword stores the password and the end of the sessions in one transaction. The caller holds s.credentials.
func (s *Sessions[T]) setPassword(password string) error {
	salt := make([]byte, 16)
	rand.Read(salt)
	hashed := state.Password{Salt: salt, Hash: digest(password, salt)}
	s.revoke(nil)
	err := s.store.Update(func(tx *state.Tx) error {
		if err := tx.ChangeAppliance(func(me *state.Appliance) { me.Page.Password = hashed }); err != nil {
			return err
		}
		return s.write(tx)
	})
	if err != nil {
		return fmt.Errorf("store web UI password: %w", err)
	}
	s.log.Info("web UI password changed")
	return nil
}

func checkNewPassword(password string) error {
	switch {
	case len(password) > maxPasswordBytes:
		return problem.Usage("the password must be at most %d bytes.", maxPasswordBytes)
	case utf8.RuneCountInString(password) < MinPasswordLength:
		return problem.Usage("the password must be at least %d characters.", MinPasswordLength)
	case strings.ContainsRune(password, 0):
		return problem.Usage("the password has a NUL byte, which no browser can enter.")
	}
	return nil
}

func digest(password string, salt []byte) []byte {
	return argon2.IDKey([]byte(password), salt, argonPasses, argonMemory, 1, sha256.Size)
}

// LogInWithPassword begins a session for the password, or one with a key for the owner's passphrase. name returns its name.
func (s *Sessions[T]) LogInWithPassword(password string, unlock Unlocker, name func(hasKey bool) string) (cookie string, err error) {
	s.credentials.Lock()
	defer s.credentials.Unlock()
	var key Key
	err = s.attempt("password", func() error {
		if key, err = unlock(password); !errors.Is(err, ErrWrong) {
			return err
		}
		return s.comparePassword(password)
	})
	if err != nil {
		return "", err
	}
	return s.begin(name(key != nil), key), nil
}

// CheckPassword compares password with the stored one. Attempts back off after a failure.
func (s *Sessions[T]) CheckPassword(password string) error {
	s.credentials.Lock()
	defer s.credentials.Unlock()
	return s.attempt("password", func() error { return s.comparePassword(password) })
}

func (s *Sessions[T]) comparePassword(password string) error {
	me, err := state.Read(s.store, (*state.Tx).Appliance)
	if err != nil {
		return fmt.Errorf("read web UI password: %w", err)
	}
	stored := me.Page.Password
	if stored.Hash == nil || subtle.ConstantTimeCompare(digest(password, stored.Salt), stored.Hash) == 0 {
		return ErrWrong
	}
	return nil
}

// attempt calls check, unless the last one has returned ErrWrong too recently. what names the input. The caller holds s.credentials.
func (s *Sessions[T]) attempt(what string, check func() error) error {
	if wait := time.Until(s.nextAttempt); wait > 0 {
		return problem.Usage("too many wrong %ss. Try again in %s.", what, quantity.Duration(wait.Truncate(time.Second)+time.Second))
	}
	err := check()
	if err == nil {
		s.wrong = 0
	}
	if !errors.Is(err, ErrWrong) {
		return err
	}
	pause := min(minDelay<<min(s.wrong, 10), maxDelay)
	s.wrong++
	s.nextAttempt = time.Now().Add(pause)
	return problem.Usage("wrong %s. Try again in %s.", what, quantity.Duration(pause))
}
