package web

import (
	"context"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/web/form"
	"btrmesh/mesh/web/login"
)

// browserState is what the pages remember about a browser that is logged in.
type browserState struct {
	outcome    atomic.Pointer[form.Outcome]   // result of the last action, shown once
	invite     atomic.Pointer[control.Invite] // last invite created, including its code; may be nil
	secrets    form.Secrets
	renderings singleflight.Group // shares page renderings between tabs
}

type session = login.Session[browserState]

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
	if isForwarded(r.Context()) {
		return sessionOf(r.Context())
	}
	c, err := r.Cookie(s.cookie())
	if err != nil {
		return nil
	}
	return s.sessions.Find(c.Value)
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
			next.ServeHTTP(w, r.WithContext(withSession(r.Context(), one)))
		case r.Method == http.MethodGet && r.URL.Path != eventsPath:
			s.redirect(w, r, loginURL(r.URL.RequestURI()))
		default:
			http.Error(w, "log in first", http.StatusUnauthorized)
		}
	})
}

// shownLogin is the data of the login page.
type shownLogin struct {
	Next string // the page that follows
	Link string // the secret of a login.PasswordLink; if set, the page asks for a new password

	HasOwner bool
}

// logIn starts a session for a valid one-time link, password or owner's passphrase. Otherwise it shows the login form.
func (s *Server) logIn(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	link := r.FormValue("link")
	how, cookie, err := s.authenticate(r, link)
	if cookie == "" {
		shown := shownLogin{Next: afterLogin(r), HasOwner: s.hasOwner()}
		if s.sessions.KindOfLink(link) == login.PasswordLink {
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
	s.setCookie(w, r, cookie)
	s.redirect(w, r, afterLogin(r))
}

func (s *Server) setCookie(w http.ResponseWriter, r *http.Request, value string) {
	http.SetCookie(w, &http.Cookie{
		Name: s.cookie(), Value: value, Path: s.Settings.BasePath + "/",
		HttpOnly: true, Secure: overHTTPS(r), SameSite: http.SameSiteStrictMode,
	})
}

// The methods of logging in.
const (
	byLink       = "link"
	byPassword   = "password"
	byPassphrase = "owner's passphrase"
)

// authenticate returns the method by which r logs in, and the cookie of its new session. It returns neither a cookie nor
// an error if r only asks for the form.
func (s *Server) authenticate(r *http.Request, link string) (how, cookie string, err error) {
	from := " from " + r.RemoteAddr
	isPost := r.Method == http.MethodPost
	switch {
	case isPost && r.PostForm.Has("new-password"):
		cookie, err = s.sessions.SetPasswordWithLink(link, r.PostFormValue("new-password"), byLink+from)
		return byLink, cookie, err
	case isPost:
		how = byPassword
		cookie, err = s.sessions.LogInWithPassword(r.PostFormValue("password"), s.unlock, func(hasKey bool) string {
			if hasKey {
				how = byPassphrase
			}
			return how + from
		})
		if err != nil {
			event.LoginRefused(r.RemoteAddr).Publish(s.Log)
		}
		return how, cookie, err
	case link == "", r.Method == http.MethodHead, s.sessions.KindOfLink(link) == login.PasswordLink:
		return "", "", nil
	}
	cookie, err = s.sessions.LogInWithLink(link, byLink+from)
	return byLink, cookie, err
}

func (s *Server) logout(w http.ResponseWriter, r *http.Request) {
	if err := s.sessions.End(sessionOf(r.Context())); err != nil {
		s.fail(w, r, problem.AsError(err))
		return
	}
	s.redirect(w, r, "/login")
}
