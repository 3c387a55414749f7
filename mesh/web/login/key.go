package login

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"time"
)

// Key is the owner's unlocked key. A session that has one is never stored, and ends when the key is no longer current.
// The session closes its key.
type Key interface {
	IsCurrent() bool
	Close()
}

// Unlocker turns a passphrase into a key. It returns ErrWrong unless that is the owner's passphrase.
type Unlocker func(passphrase string) (Key, error)

// ErrWrong stands for a wrong password or passphrase.
var ErrWrong = errors.New("wrong password")

// heldKey is immutable.
type heldKey struct {
	Key
	secret string // from which the tokens are derived; it outlives a change of the key
}

// Key returns nil if the session has none.
func (one *Session[T]) Key() Key {
	if held := one.key.Load(); held != nil {
		return held.Key
	}
	return nil
}

// Token returns a value that only this session knows, and that says nothing about its tokens for other subjects. It is
// empty if the session has no key.
func (one *Session[T]) Token(subject string) string {
	held := one.key.Load()
	if held == nil {
		return ""
	}
	mac := hmac.New(sha256.New, []byte(held.secret))
	mac.Write([]byte(subject))
	return hex.EncodeToString(mac.Sum(nil))
}

// hasFormerKey reports whether the session must end.
func (one *Session[T]) hasFormerKey() bool {
	held := one.key.Load()
	// In this order, a change of the key is either still under way or visible.
	return held != nil && !held.IsCurrent() && one.rekeying.Load() == 0 && held == one.key.Load()
}

// Unlock checks a passphrase, with the same back-off as for passwords. The caller closes the key, or gives it to Rekey.
func (s *Sessions[T]) Unlock(passphrase string, unlock Unlocker) (key Key, err error) {
	s.credentials.Lock()
	defer s.credentials.Unlock()
	err = s.attempt("passphrase", func() error {
		key, err = unlock(passphrase)
		return err
	})
	return key, err
}

// Rekey gives a session the key that obtain returns, and keeps it open while obtain outdates its previous key. With its first
// key, the session gets a new cookie, so that one that was stolen earlier gains nothing. Otherwise the result is empty.
func (s *Sessions[T]) Rekey(own *Session[T], obtain func() (Key, error)) (cookie string, err error) {
	own.rekeying.Add(1)
	defer own.rekeying.Add(-1)
	key, err := obtain()
	if err != nil {
		return "", err
	}
	cookie, unused := s.replaceKey(own, key)
	if unused != nil {
		unused.Close()
	}
	if err := s.save(); err != nil {
		s.log.Warn("web UI session will open again at a restart, without the owner's key", "err", err)
	}
	return cookie, nil
}

// replaceKey returns the new cookie, and the key that the session does not hold, if any.
func (s *Sessions[T]) replaceKey(own *Session[T], key Key) (cookie string, unused Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for hash, one := range s.open {
		if one != own {
			continue
		}
		unused = own.Key()
		s.hold(own, key)
		if unused == nil {
			cookie = rand.Text()
			delete(s.open, hash)
			s.open[hashCookie(cookie)] = own
		}
		return cookie, unused
	}
	return "", key // it has ended meanwhile
}

// hold gives a session its key. The caller holds s.mu.
func (s *Sessions[T]) hold(one *Session[T], key Key) {
	if previous := one.key.Load(); previous != nil {
		one.key.Store(&heldKey{key, previous.secret})
		return
	}
	one.key.Store(&heldKey{key, rand.Text()})
	one.expiry = time.AfterFunc(sessionTimeout, func() { s.remove(func(other *Session[T]) bool { return other == one }) })
}

// Close ends the sessions that have a key.
func (s *Sessions[T]) Close() {
	s.remove(func(one *Session[T]) bool { return one.Key() != nil })
}
