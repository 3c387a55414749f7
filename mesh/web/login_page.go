package web

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"strings"

	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/support/event"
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

// login starts a session for a valid one-time link or password. Otherwise it shows the login form.
func (s *Server) login(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	var how string
	var fault *control.Error
	switch link := r.FormValue("link"); {
	case r.Method == http.MethodGet && link != "" && s.sessions.useLink(link):
		how = "link"
	case r.Method == http.MethodGet && link != "":
		fault = control.Usage("this link has expired or was already used.")
	case r.Method == http.MethodPost:
		set, err := s.stored()
		if err == nil {
			err = s.sessions.checkPassword(r.PostFormValue("password"), set.Password)
		}
		how = "password"
		if err != nil {
			how, fault = "", control.AsError(err)
			event.LoginRefused(r.RemoteAddr).Publish(s.Log)
		}
	}
	if how == "" {
		s.write(w, r, "login", http.StatusOK, page{Fault: fault, Data: afterLogin(r)})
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

func (s *Server) logout(w http.ResponseWriter, r *http.Request) {
	own := sessionOf(r.Context())
	if err := s.sessions.end(func(one *session) bool { return one == own }); err != nil {
		s.fail(w, r, control.AsError(err))
		return
	}
	s.redirect(w, r, "/login")
}
