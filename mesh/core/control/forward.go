package control

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"time"

	"btrmesh/internal/problem"
)

// The headers with which a client acts as the owner. Their values are escaped like those of a query.
const (
	passphraseHeader = "Btrmesh-Passphrase"
	applianceHeader  = "Btrmesh-On"        // the name or ID of the appliance that shall answer
	readOnlyHeader   = "Btrmesh-Read-Only" // between daemons: the local client has only Read
)

// Forwarder lets a Server pass requests to the owner's other appliances.
type Forwarder interface {
	// Unlock returns a context with the owner's key, which lasts until release is called.
	Unlock(ctx context.Context, passphrase string) (_ context.Context, release func(), _ error)
	// RouteTo returns the context or the way with which the appliance of that name answers. The way is nil for this one.
	RouteTo(ctx context.Context, appliance string) (context.Context, http.RoundTripper, error)
}

// Forward makes s accept the headers of the owner. Call it before Serve.
func (s *Server) Forward(f Forwarder) { s.forwarder = f }

// ForwardedAccess returns the role that the client of a forwarded request has on its own appliance.
func ForwardedAccess(r *http.Request) Access {
	if r.Header.Get(readOnlyHeader) != "" {
		return Read
	}
	return Change
}

// isLocalOnly reports whether a request concerns the ownership itself. Such a request may contain the passphrase, and needs
// the consent of a local administrator.
func isLocalOnly(r *http.Request) bool {
	switch r.URL.Path {
	case RouteOwnerClaim.Path, RouteOwnerReset.Path, RouteOwnerRelease.Path, RoutePassphraseChange.Path, RouteJoin.Path:
		return true
	}
	return false
}

// Forwarded returns the handler for the requests that other appliances forward. It passes none of them on.
func (s *Server) Forwarded() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isLocalOnly(r) {
			s.fail(&responder{w: w}, r, problem.Fail(problem.CodeLocalOnly, "appliance", s.opts.Appliance()))
			return
		}
		s.mux.ServeHTTP(w, r)
	})
}

// serveOwner answers a request that has one of the owner's headers. It returns an error only if nothing was written.
func (s *Server) serveOwner(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	if err := s.check(ctx, Read); err != nil {
		return err
	}
	passphrase, err := url.QueryUnescape(r.Header.Get(passphraseHeader))
	if err != nil {
		return problem.Usage("cannot read the header %s.", passphraseHeader)
	}
	if passphrase != "" {
		unlocked, release, err := s.forwarder.Unlock(ctx, passphrase)
		if err != nil {
			return err
		}
		defer release()
		ctx = unlocked
	}
	appliance, err := url.QueryUnescape(r.Header.Get(applianceHeader))
	if err != nil {
		return problem.Usage("cannot read the header %s: %v.", applianceHeader, err)
	}
	var way http.RoundTripper
	if appliance != "" {
		if ctx, way, err = s.forwarder.RouteTo(ctx, appliance); err != nil {
			return err
		}
	}
	switch {
	case way == nil:
		s.mux.ServeHTTP(w, r.WithContext(ctx))
		return nil
	case isLocalOnly(r):
		return problem.Fail(problem.CodeLocalOnly, "appliance", appliance)
	}
	return s.forward(w, r, way)
}

// forward passes a request on, with only the headers that the API reads.
func (s *Server) forward(w http.ResponseWriter, r *http.Request, way http.RoundTripper) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if err != nil {
		return problem.Usage("cannot read the request: %v.", err)
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // the read timeout must not end a long response
	r.Body = io.NopCloser(bytes.NewReader(body))
	isReadOnly := AccessOf(r.Context()) < Change
	var failure error
	proxy := httputil.ReverseProxy{
		Transport: way, FlushInterval: -1, ErrorLog: slog.NewLogLogger(s.opts.Log.Handler(), slog.LevelDebug),
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) { failure = err },
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.Header = http.Header{"Range": r.Header.Values("Range"), "If-Range": r.Header.Values("If-Range")}
			if isReadOnly {
				p.Out.Header.Set(readOnlyHeader, "1")
			}
		},
	}
	proxy.ServeHTTP(w, r)
	return failure
}
