package login

import (
	"crypto/rand"
	"crypto/subtle"
	"time"

	"btrmesh/internal/problem"
)

// LinkKind says what a one-time link does.
type LinkKind uint8

// The kinds of link.
const (
	InvalidLink  LinkKind = iota
	LoginLink             // logs in at once
	PasswordLink          // asks for a new password, and then logs in
)

// Lifetime returns how long a link of this kind is valid.
func (k LinkKind) Lifetime() time.Duration {
	if k == PasswordLink {
		return 15 * time.Minute // the owner first has to deal with the browser's warning about the certificate
	}
	return time.Minute
}

// oneTimeLink is the newest link. The zero value is invalid.
type oneTimeLink struct {
	kind   LinkKind
	secret string
	until  time.Time
}

// kindFor returns the kind of the link if it has that secret and has not expired, and otherwise InvalidLink.
func (l oneTimeLink) kindFor(secret string) LinkKind {
	if subtle.ConstantTimeCompare([]byte(secret), []byte(l.secret)) == 0 || time.Now().After(l.until) {
		return InvalidLink
	}
	return l.kind
}

// NewLink replaces the one-time link, and returns its secret.
func (s *Sessions[T]) NewLink(kind LinkKind) (secret string) {
	s.credentials.Lock()
	defer s.credentials.Unlock()
	s.link = oneTimeLink{kind: kind, secret: rand.Text(), until: time.Now().Add(kind.Lifetime())}
	return s.link.secret
}

// KindOfLink looks a link up without using it.
func (s *Sessions[T]) KindOfLink(secret string) LinkKind {
	s.credentials.Lock()
	defer s.credentials.Unlock()
	return s.link.kindFor(secret)
}

// LogInWithLink uses up a LoginLink. It begins a session with the given name, and returns its cookie.
func (s *Sessions[T]) LogInWithLink(secret, name string) (cookie string, err error) {
	s.credentials.Lock()
	defer s.credentials.Unlock()
	if s.link.kindFor(secret) != LoginLink {
		return "", linkExpired()
	}
	s.link = oneTimeLink{}
	return s.begin(name, nil), nil
}

// SetPasswordWithLink is like LogInWithLink for a PasswordLink, and calls SetPassword first. An unacceptable password leaves
// the link valid.
func (s *Sessions[T]) SetPasswordWithLink(secret, password, name string) (cookie string, err error) {
	if err := checkNewPassword(password); err != nil {
		return "", err
	}
	s.credentials.Lock()
	defer s.credentials.Unlock()
	if s.link.kindFor(secret) != PasswordLink {
		return "", linkExpired()
	}
	if err := s.setPassword(password); err != nil {
		return "", err
	}
	return s.begin(name, nil), nil
}

func linkExpired() error { return problem.Usage("this link has expired or was already used.") }
