package web

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"btrmesh/files/preview"
	"btrmesh/internal/fail"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/proxy"
)

const sizeRefusal = "This form has more than 4 MiB. Go back and select fewer files, or their folder."

// ServeHTTP implements http.Handler. It sets the security headers, checks the host name and limits
// the body size for every request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin") // with no-referrer, forms would send "Origin: null"
	h.Set("Cache-Control", "no-store")
	if !s.allowsHost(r.Host) {
		http.Error(w, hostRefusal, http.StatusForbidden)
		return
	}
	if r.ContentLength > maxBodyBytes {
		http.Error(w, sizeRefusal, http.StatusRequestEntityTooLarge)
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
	switch base := s.Settings.BasePath; {
	case r.URL.Path == base:
		s.redirect(w, r, "/")
	case strings.HasPrefix(r.URL.Path, base+"/"):
		http.StripPrefix(base, s.handler).ServeHTTP(w, r)
	default: // a proxy has removed the base path
		s.handler.ServeHTTP(w, r)
	}
}

func (s *Server) routes() http.Handler {
	open, local := http.NewServeMux(), s.pageRoutes()
	handleAssets(open)
	open.HandleFunc("GET /healthz", s.health)
	open.HandleFunc("GET /login", s.logIn)
	open.HandleFunc("POST /login", s.logIn)
	open.Handle(proxy.Path, s.loggedIn(http.HandlerFunc(s.onAppliance)))
	open.Handle("/", s.loggedIn(s.fromOwnPages(local)))
	local.HandleFunc("GET "+unlockPath, s.askForPassphrase)
	local.HandleFunc("POST "+unlockPath, s.askForPassphrase)
	local.HandleFunc("POST /logout", s.logout)
	return s.sameOrigin(s.once(open))
}

// pageRoutes returns the routes for both a local session and a forwarded one.
func (s *Server) pageRoutes() *http.ServeMux {
	mux := s.viewRoutes()
	mux.HandleFunc("GET "+downloadPath, s.download)
	mux.HandleFunc("POST "+downloadPath, s.download)
	mux.HandleFunc("GET "+thumbnailPath, s.picture(preview.Thumbnail))
	mux.HandleFunc("GET "+exactPath, s.picture(preview.ExactThumbnail))
	mux.HandleFunc("GET "+picturePath, s.picture(preview.Screen))
	mux.HandleFunc("GET /export", s.export)
	mux.HandleFunc("GET "+eventsPath, s.events)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, fail.NoSuchRequest(r.Method+" "+shell.Plain(r.URL.Path)))
	})
	return mux
}

func (s *Server) viewRoutes() *http.ServeMux {
	mux := http.NewServeMux()
	for _, v := range views {
		show := func(w http.ResponseWriter, r *http.Request) { s.show(w, r, v) }
		mux.HandleFunc("GET "+v.path, show)
		mux.HandleFunc("POST "+v.path, show)
	}
	return mux
}

// sameOrigin rejects forms that other sites submit.
func (s *Server) sameOrigin(next http.Handler) http.Handler {
	protection := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if protection.Check(r) != nil && !s.fromProxiedOrigin(r) {
			http.Error(w, "This form came from another site. Behind a reverse proxy, add the proxy's HOST or HOST:PORT "+
				"to hosts under [web] in the configuration file.", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// fromProxiedOrigin reports whether r comes from a page on a listed host and port. Over plain HTTP,
// browsers omit Sec-Fetch-Site, and Origin does not match a Host header that a proxy has rewritten.
func (s *Server) fromProxiedOrigin(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && r.Header.Get("Sec-Fetch-Site") == "" && slices.Contains(s.listedHosts(), origin.Host)
}

// asAdministrator returns the context of a request that has logged in, with the access that shows the names of files.
func asAdministrator(ctx context.Context) context.Context {
	return control.WithAccess(ctx, control.Change)
}

// overHTTPS reports whether the browser uses HTTPS, to this server or to a proxy.
func overHTTPS(r *http.Request) bool {
	return r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" || strings.HasPrefix(r.Header.Get("Origin"), "https:")
}

// disableProxyBuffering asks nginx to pass a response on as it is written.
func disableProxyBuffering(w http.ResponseWriter) { w.Header().Set("X-Accel-Buffering", "no") }

// health serves external monitors without a login. It reveals only whether something is wrong.
func (s *Server) health(w http.ResponseWriter, _ *http.Request) {
	if !s.API.IsHealthy() {
		http.Error(w, "unhealthy", http.StatusServiceUnavailable)
		return
	}
	w.Write([]byte("ok\n")) //nolint:errcheck,gosec // a write error means that the client is gone
}
