package webui

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"

	"btrmesh/certs"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// adminSocket stands in for the socket of a member, as an administrator uses it.
type adminSocket struct{ *meshtest.Member }

func (s adminSocket) RoundTrip(r *http.Request) (*http.Response, error) {
	received := httptest.NewRequestWithContext(control.WithAccess(r.Context(), control.Change), r.Method, r.URL.RequestURI(), r.Body)
	received.Header = r.Header
	answer := httptest.NewRecorder()
	s.Daemon.Control.ServeHTTP(answer, received)
	return answer.Result(), nil
}

// clientOf returns the client of a command that an administrator runs on m.
func clientOf(m *meshtest.Member) *control.Client { return control.NewRemoteClient("", adminSocket{m}) }

// mustCall runs a command on m. An empty passphrase means none.
func mustCall[Req, Resp any](m *meshtest.Member, passphrase string, route control.Route[Req, Resp], req Req) Resp {
	m.T.Helper()
	answer, err := control.Call(m.Ctx(), clientOf(m).AsOwner(passphrase), route, req)
	m.Check(err)
	return answer.Value
}

func changePassphrase(m *meshtest.Member, present string) control.PassphraseChange {
	m.T.Helper()
	return mustCall(m, present, control.RoutePassphraseChange, control.None{})
}

func storedOwner(m *meshtest.Member) state.Owner {
	m.T.Helper()
	stored, err := m.Owner.Stored()
	m.Check(err)
	return stored
}

func ownerKey(m *meshtest.Member, passphrase string) *certs.OwnerKey {
	m.T.Helper()
	key, err := storedOwner(m).Record.Unlock(passphrase)
	m.Check(err)
	return key
}

// wantOthers checks which members m takes for appliances of its owner.
func wantOthers(m *meshtest.Member, want ...string) {
	m.T.Helper()
	if got := mustCall(m, "", control.RouteOwner, control.None{}).Others; !slices.Equal(got, want) {
		m.T.Errorf("%s has the other appliances %q, want %q", m.Name, got, want)
	}
}

// probeOn asks the daemon of from to forward a probe, with the role and the key of ctx.
func probeOn(ctx context.Context, from, to *meshtest.Member, route apiRoute) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(ctx, route.method, route.probe(), nil)
	r.Header.Set("Btrmesh-On", to.Name)
	answer := httptest.NewRecorder()
	from.Daemon.Control.ServeHTTP(answer, r)
	return answer
}

// applianceKey returns the configuration with which from presents its own key in place of the owner's.
func applianceKey(from, to *meshtest.Member) *tls.Config {
	return from.Identity.OwnerServer(to.Identity.ID()) // both ends have the same settings
}

// ownerStream returns a transport that calls to without any check by from, so that only to can refuse.
func ownerStream(from, to *meshtest.Member, config *tls.Config) *http.Transport {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		stream, err := from.Owner.Net.OpenOwner(ctx, to.Identity.ID())
		if err != nil {
			return nil, err
		}
		conn := tls.Client(stream, config)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = stream.Close() // already broken
			return nil, err
		}
		return conn, nil
	}
	return &http.Transport{DialTLSContext: dial, ForceAttemptHTTP2: true}
}

var siteRoute = apiRoute{method: http.MethodPost, path: "/v1/site"}

// openOwnerStream returns an ownerStream that has an authenticated connection.
func openOwnerStream(from, to *meshtest.Member, passphrase string) *http.Transport {
	from.T.Helper()
	way := ownerStream(from, to, ownerKey(to, passphrase).Client(to.Identity.ID()))
	_, err := probeThrough(from.Ctx(), way, siteRoute)
	from.Check(err)
	return way
}

func probeThrough(ctx context.Context, way http.RoundTripper, route apiRoute) (body string, err error) {
	r, err := http.NewRequestWithContext(ctx, route.method, "https://appliance"+route.probe(), nil)
	if err != nil {
		return "", err
	}
	answer, err := way.RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close() //nolint:errcheck // nothing was written
	content, err := io.ReadAll(answer.Body)
	return string(content), err
}

// wantAllRefused checks that m answers none of the routes, and no page.
func wantAllRefused(m *meshtest.Member, way *http.Transport, routes []apiRoute) {
	m.T.Helper()
	defer way.CloseIdleConnections()
	for _, route := range slices.Concat(routes, []apiRoute{{method: http.MethodGet, path: "/"}}) {
		if body, err := probeThrough(m.Ctx(), way, route); err == nil {
			m.T.Errorf("%s has answered %s %s: %s", m.Name, route.method, route.path, body)
		}
	}
}
