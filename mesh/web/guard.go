package web

import (
	"context"
	"embed"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"

	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/event"
)

//go:embed files
var files embed.FS

// ServeHTTP implements http.Handler. It sets the security headers, checks the host name and limits
// the body size for every request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
	if !s.allowsHost(r.Host) {
		http.Error(w, "This host name is not allowed. Open the web UI by its IP address.", http.StatusForbidden)
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
	s.handler.ServeHTTP(w, r)
}

// allowsHost reports whether host is an IP address or one of this machine's names. Rejecting other
// names prevents DNS rebinding attacks.
func (s *Server) allowsHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	if net.ParseIP(strings.Trim(host, "[]")) != nil {
		return true
	}
	machine, _ := os.Hostname()
	host = strings.TrimSuffix(strings.ToLower(host), ".local")
	return host == "localhost" || host == strings.ToLower(machine) || host == strings.ToLower(s.API.Name())
}

func (s *Server) routes() http.Handler {
	open, closed := http.NewServeMux(), http.NewServeMux()
	for _, name := range []string{"/style.css", "/live.js", "/icon.svg"} {
		open.HandleFunc("GET "+name, func(w http.ResponseWriter, r *http.Request) {
			http.ServeFileFS(w, r, files, "files"+name)
		})
	}
	open.HandleFunc("GET /healthz", s.health)
	open.HandleFunc("GET /login", s.login)
	open.HandleFunc("POST /login", s.login)
	open.Handle("/", s.loggedIn(closed))
	for _, v := range views {
		closed.HandleFunc("GET "+v.path, func(w http.ResponseWriter, r *http.Request) { s.show(w, r, v, nil) })
		closed.HandleFunc("POST "+v.path, func(w http.ResponseWriter, r *http.Request) { s.act(w, r, v) })
	}
	closed.HandleFunc("GET /events", s.events)
	closed.HandleFunc("POST /logout", s.logout)
	closed.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, fail.NoSuchRequest(r.Method+" "+control.Plain(r.URL.Path)))
	})
	return http.NewCrossOriginProtection().Handler(open)
}

// health serves external monitors without a login. It reveals only whether a critical condition exists.
func (s *Server) health(w http.ResponseWriter, _ *http.Request) {
	if slices.ContainsFunc(s.API.Conditions(), func(c control.Condition) bool { return c.Level == control.Critical }) {
		http.Error(w, "critical", http.StatusServiceUnavailable)
		return
	}
	w.Write([]byte("ok\n")) //nolint:errcheck,gosec // a write error means that the client is gone
}

type sessionKey struct{}

func sessionOf(ctx context.Context) *session {
	one, _ := ctx.Value(sessionKey{}).(*session)
	return one
}

// cookie returns the name of the session cookie. It includes the appliance ID because appliances
// reached through SSH tunnels share one host name.
func (s *Server) cookie() string { return "btrmesh-" + s.API.Me.String()[:7] }

func (s *Server) loggedIn(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var one *session
		if c, err := r.Cookie(s.cookie()); err == nil {
			one = s.sessions.find(c.Value)
		}
		switch {
		case one != nil:
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), sessionKey{}, one)))
		case r.Method == http.MethodGet && r.URL.Path != "/events":
			http.Redirect(w, r, "/login", http.StatusSeeOther)
		default:
			http.Error(w, "log in first", http.StatusUnauthorized)
		}
	})
}

// login starts a session for a valid one-time link or password. Otherwise it shows the login form.
func (s *Server) login(w http.ResponseWriter, r *http.Request) {
	var how string
	var fault *control.Error
	switch link := r.FormValue("link"); {
	case r.Method == http.MethodGet && link != "" && s.sessions.useLink(link):
		how = "link"
	case r.Method == http.MethodGet && link != "":
		fault = control.Usage("this link has expired or was already used.")
	case r.Method == http.MethodPost:
		set, err := s.settings()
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
		s.write(w, r, "login", http.StatusOK, page{Fault: fault})
		return
	}
	event.Login(how, r.RemoteAddr).Publish(s.Log)
	http.SetCookie(w, &http.Cookie{
		Name: s.cookie(), Value: s.sessions.begin(how + " from " + r.RemoteAddr), Path: "/", HttpOnly: true,
		Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode,
	})
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

func (s *Server) logout(w http.ResponseWriter, r *http.Request) {
	if c, err := r.Cookie(s.cookie()); err == nil {
		s.sessions.end(c.Value)
	}
	http.Redirect(w, r, "/login", http.StatusSeeOther)
}
