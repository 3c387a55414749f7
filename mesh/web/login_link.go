package web

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"net"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/mesh/core/control"
)

// linkKind says what a one-time link does.
type linkKind uint8

const (
	invalidLink  linkKind = iota
	loginLink             // logs in at once
	passwordLink          // asks for a new password, and then logs in
)

func (k linkKind) lifetime() time.Duration {
	if k == passwordLink {
		return 15 * time.Minute // the owner first has to deal with the browser's warning about the certificate
	}
	return time.Minute
}

// oneTimeLink is the newest link. A further one replaces it.
type oneTimeLink struct {
	kind   linkKind
	secret string
	until  time.Time
}

// kindFor returns the kind of the link if it has that secret and has not expired, and otherwise invalidLink.
func (l oneTimeLink) kindFor(secret string) linkKind {
	if subtle.ConstantTimeCompare([]byte(secret), []byte(l.secret)) == 0 || time.Now().After(l.until) {
		return invalidLink
	}
	return l.kind
}

// Link creates a one-time login link, replacing any previous one.
func (s *Server) Link(context.Context, control.None) (control.WebLink, error) {
	if err := s.awaitStart(); err != nil {
		return control.WebLink{}, err
	}
	return s.newLink(loginLink)
}

// SetUp opens the web UI to the network, unless the configuration file sets its address, and creates a one-time link
// that asks for a new password. Until a password exists, only a link can log in.
func (s *Server) SetUp(ctx context.Context, _ control.None) (control.WebLink, error) {
	if err := s.awaitStart(); err != nil {
		return control.WebLink{}, err
	}
	stored, err := s.stored()
	if err != nil {
		return control.WebLink{}, err
	}
	if s.Settings.Listen == "" {
		if _, err := s.moveOrStay(ctx, onNetwork(stored.Listen)); err != nil {
			return control.WebLink{}, err
		}
	}
	return s.newLink(passwordLink)
}

// onNetwork returns the listen address that makes a stored one reachable from other machines.
func onNetwork(address string) string {
	_, port, err := net.SplitHostPort(address)
	switch {
	case err != nil: // the default, or off
		return net.JoinHostPort(anyHost, defaultPort)
	case isLocal(address):
		return net.JoinHostPort(anyHost, port)
	}
	return address
}

// awaitStart waits for the first attempt to listen, because the local API starts at the same time as Run.
func (s *Server) awaitStart() error {
	select {
	case <-s.started:
		return nil
	case <-time.After(startTimeout):
		return fail.WebOff("it has not started")
	}
}

func (s *Server) newLink(kind linkKind) (control.WebLink, error) {
	at, err := s.access()
	if err != nil {
		return control.WebLink{}, err
	}
	if at.URL == "" {
		return control.WebLink{}, fail.WebOff("it is disabled")
	}
	s.sessions.mu.Lock()
	defer s.sessions.mu.Unlock()
	s.sessions.link = oneTimeLink{kind: kind, secret: rand.Text(), until: time.Now().Add(kind.lifetime())}
	return control.WebLink{
		URL: at.URL + "login?link=" + s.sessions.link.secret, ExpiresAt: s.API.Now().Add(kind.lifetime()).Truncate(time.Second),
		IsLocal: isLocal(at.Listen), Fingerprint: at.Fingerprint,
	}, nil
}

// kindOfLink looks a link up without using it.
func (s *sessions) kindOfLink(secret string) linkKind {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.link.kindFor(secret)
}

// useLink reports whether secret belongs to a valid link of that kind, and if so invalidates the link.
func (s *sessions) useLink(secret string, kind linkKind) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.link.kindFor(secret) != kind {
		return false
	}
	s.link = oneTimeLink{}
	return true
}
