package web

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"strings"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
)

type sessionKey struct{}

func sessionOf(ctx context.Context) *session {
	one, _ := ctx.Value(sessionKey{}).(*session)
	return one
}

// cookie returns the name of the session cookie. It includes the appliance ID because appliances
// reached through SSH tunnels share one host name.
func (s *Server) cookie() string { return "btrmesh-" + s.API.Me.String()[:7] }

// findSession returns the session of a request, or nil.
func (s *Server) findSession(r *http.Request) *session {
	c, err := r.Cookie(s.cookie())
	if err != nil {
		return nil
	}
	one, err := s.sessions.find(c.Value)
	if err != nil {
		s.Log.Warn("web UI session not renewed", "err", err)
	}
	return one
}

// loginURL returns the login page that leads on to the page next.
func loginURL(next string) string {
	if next == "/" {
		return "/login"
	}
	return link("/login", "next", next)
}

// afterLogin returns the page that a login leads to. It is always on this site.
func afterLogin(r *http.Request) string {
	next, err := url.ParseRequestURI(r.URL.Query().Get("next"))
	if err != nil || next.Scheme != "" || !strings.HasPrefix(next.Path, "/") {
		return "/"
	}
	if strings.HasPrefix(path.Clean(next.EscapedPath()), "/login") {
		return "/"
	}
	return withQuery(path.Clean(next.EscapedPath()), next.Query())
}

func (s *Server) loggedIn(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch one := s.findSession(r); {
		case one != nil:
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), sessionKey{}, one)))
		case r.Method == http.MethodGet && r.URL.Path != "/events":
			s.redirect(w, r, loginURL(r.URL.RequestURI()))
		default:
			http.Error(w, "log in first", http.StatusUnauthorized)
		}
	})
}

// shownLogin is the data of the login page.
type shownLogin struct {
	Next string // the page that follows
	Link string // the secret of a passwordLink; if set, the page asks for a new password
}

// login starts a session for a valid one-time link or password. Otherwise it shows the login form.
func (s *Server) login(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	link := r.FormValue("link")
	how, err := s.authenticate(r, link)
	if how == "" {
		shown := shownLogin{Next: afterLogin(r)}
		if s.sessions.kindOfLink(link) == passwordLink {
			shown.Link = link
		}
		p := page{Data: shown}
		if err != nil {
			p.Fault = problem.AsError(err)
		}
		s.write(w, r, "login", http.StatusOK, p)
		return
	}
	event.Login(how, r.RemoteAddr).Publish(s.Log)
	secret, err := s.sessions.begin(how + " from " + r.RemoteAddr)
	if err != nil {
		s.Log.Warn("web UI session will not survive a restart", "err", err)
	}
	http.SetCookie(w, &http.Cookie{
		Name: s.cookie(), Value: secret, Path: s.Settings.BasePath + "/",
		HttpOnly: true, Secure: overHTTPS(r), SameSite: http.SameSiteStrictMode,
	})
	s.redirect(w, r, afterLogin(r))
}

// authenticate returns the method by which r logs in, or "". That comes without an error if r only asks for the form.
func (s *Server) authenticate(r *http.Request, link string) (how string, err error) {
	isPost := r.Method == http.MethodPost
	switch {
	case isPost && r.PostForm.Has("new-password"):
		if err := s.setPasswordByLink(r.Context(), link, r.PostFormValue("new-password")); err != nil {
			return "", err
		}
		return "link", nil
	case isPost:
		if err := s.checkLogin(r.PostFormValue("password")); err != nil {
			event.LoginRefused(r.RemoteAddr).Publish(s.Log)
			return "", err
		}
		return "password", nil
	case link == "", r.Method == http.MethodHead, s.sessions.kindOfLink(link) == passwordLink:
		return "", nil
	case s.sessions.useLink(link, loginLink):
		return "link", nil
	}
	return "", linkExpired()
}

func linkExpired() error { return problem.Usage("this link has expired or was already used.") }

func (s *Server) checkLogin(password string) error {
	stored, err := s.stored()
	if err != nil {
		return err
	}
	return s.sessions.checkPassword(password, stored.Password)
}

// setPasswordByLink uses up the link only for a password that is acceptable.
func (s *Server) setPasswordByLink(ctx context.Context, link, password string) error {
	if err := checkNewPassword(password); err != nil {
		return err
	}
	if !s.sessions.useLink(link, passwordLink) {
		return linkExpired()
	}
	_, err := s.SetPassword(ctx, control.SetWebPassword{Password: password})
	return err
}

func (s *Server) logout(w http.ResponseWriter, r *http.Request) {
	own := sessionOf(r.Context())
	if err := s.sessions.end(func(one *session) bool { return one == own }); err != nil {
		s.fail(w, r, problem.AsError(err))
		return
	}
	s.redirect(w, r, "/login")
}
