package web

import (
	"context"
	"net"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/login"
)

// SetPassword sets the password that lets users without root access log in. It ends all links and sessions.
func (s *Server) SetPassword(ctx context.Context, req control.SetWebPassword) (control.WebAccess, error) {
	if err := s.sessions.SetPassword(req.Password); err != nil {
		return control.WebAccess{}, err
	}
	if _, err := s.access(); err != nil { // the configured address may have been waiting for a password
		if err := s.restart(ctx); err != nil {
			return control.WebAccess{}, fail.WebOff(err.Error())
		}
	}
	return s.access()
}

// Link creates a one-time login link, replacing any previous one.
func (s *Server) Link(context.Context, control.None) (control.WebLink, error) {
	if err := s.awaitStart(); err != nil {
		return control.WebLink{}, err
	}
	return s.newLink(login.LoginLink)
}

// SetUp opens the web UI to nearby clients, unless the configuration file sets its address, and creates a one-time link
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
		address := onNetwork(stored.Listen)
		if _, err := s.moveOrStay(ctx, address, stored.AnswersAll && address == stored.Listen); err != nil {
			return control.WebLink{}, err
		}
	}
	return s.newLink(login.PasswordLink)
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

func (s *Server) newLink(kind login.LinkKind) (control.WebLink, error) {
	at, err := s.access()
	if err != nil {
		return control.WebLink{}, err
	}
	if at.URL == "" {
		return control.WebLink{}, fail.WebOff("it is disabled")
	}
	return control.WebLink{
		URL: at.URL + "login?link=" + s.sessions.NewLink(kind), ExpiresAt: s.API.Now().Add(kind.Lifetime()).Truncate(time.Second),
		IsLocal: isLocal(at.Listen), Fingerprint: at.Fingerprint,
	}, nil
}
