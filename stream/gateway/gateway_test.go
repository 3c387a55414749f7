package gateway

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/certs"
	"btrmesh/test/support/simtcp"
)

const address = "192.0.2.1:7945"

// world is a gateway that has admitted one appliance, the callee.
type world struct {
	t        *testing.T
	net      simtcp.Network
	server   *Server
	route    Route
	callee   Client
	isOff    atomic.Bool
	accepted chan Pipe
	callers  atomic.Pointer[[]certs.ID]
	changed  chan struct{}
	ended    chan error // of the registration
}

func (w *world) IsOn() bool                            { return !w.isOff.Load() }
func (w *world) Admits(id certs.ID) bool               { return id == w.callee.Identity.ID() }
func (w *world) Enroll(certs.ID, certs.ProofKey) error { return ErrBadInvite }

func identity(t *testing.T) *certs.Identity {
	t.Helper()
	id, err := certs.DeriveIdentity([]byte(rand.Text()), "test")
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func handshake(ctx context.Context, c Conn) (Conn, error) {
	if err := c.TLS.HandshakeContext(ctx); err != nil {
		c.close()
		return Conn{}, err
	}
	var err error
	c.Peer, err = certs.PeerID(c.TLS.ConnectionState())
	return c, err
}

func (w *world) newClient() Client {
	dial := w.net.Dialer(netip.MustParseAddr("198.51.100.1"))
	return Client{Identity: identity(w.t), Connect: func(ctx context.Context, addresses []string, config *tls.Config) (Conn, error) {
		raw, err := dial(ctx, addresses[0])
		if err != nil {
			return Conn{}, err
		}
		return handshake(ctx, Conn{TLS: tls.Client(raw, config), Raw: raw})
	}}
}

// withGateway runs test once the callee has registered and has listed caller.
func withGateway(t *testing.T, test func(w *world, caller Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, accepted: make(chan Pipe, maxCalls), changed: make(chan struct{}), ended: make(chan error, 1)}
		self, caller := identity(t), w.newClient()
		w.server = NewServer(w)
		w.route = Route{ID: self.ID(), Addresses: []string{address}}
		w.callee = w.newClient()
		w.callers.Store(&[]certs.ID{caller.Identity.ID()})

		ctx, cancel := context.WithCancel(t.Context())
		listener := w.net.Listen(netip.MustParseAddrPort(address))
		var all sync.WaitGroup
		defer all.Wait()
		defer listener.Close() //nolint:errcheck // cannot fail
		defer cancel()
		all.Go(func() {
			for raw, err := listener.Accept(); err == nil; raw, err = listener.Accept() {
				all.Go(func() {
					if c, err := handshake(ctx, Conn{TLS: tls.Server(raw, self.TCPServer(certs.Policy{Gateway: w.IsOn})), Raw: raw}); err == nil {
						_ = w.server.Serve(ctx, c)
					}
				})
			}
		})
		all.Go(func() {
			w.ended <- w.callee.Register(ctx, w.route, Callee{
				Callers: func() []certs.ID { return *w.callers.Load() }, Changed: w.changed, Registered: func() {},
				Accept: func(p Pipe) { w.accepted <- p },
			})
		})
		synctest.Wait()
		test(w, caller)
	})
}

func (w *world) call(caller Client) (Pipe, error) {
	return caller.Call(w.t.Context(), w.route, w.callee.Identity.ID().Prefix())
}

func (w *world) connect(caller Client) (near, far Pipe) {
	w.t.Helper()
	near, err := w.call(caller)
	if err != nil {
		w.t.Fatal(err)
	}
	return near, <-w.accepted
}

// wantTransfer sends random bytes from one end, and closes it.
func wantTransfer(t *testing.T, from, to Pipe, size int) {
	t.Helper()
	sent := make([]byte, size)
	rand.Read(sent)
	go func() {
		_, _ = from.Conn.Write(sent)
		_ = closeWrite(from.Conn)
	}()
	if got, err := io.ReadAll(to.Conn); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes arrived: %v", len(got), size, err)
	}
}

func wantClosed(t *testing.T, pipes ...Pipe) {
	t.Helper()
	for _, p := range pipes {
		_ = p.Conn.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := p.Conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the pipe is not closed: %v", err)
		}
	}
}

func TestCall_CarriesBytesInBothDirections(t *testing.T) {
	withGateway(t, func(w *world, caller Client) {
		near, far := w.connect(caller)
		time.Sleep(time.Hour) // no deadline of the set-up remains
		wantTransfer(w.t, near, far, 1<<20)
		wantTransfer(w.t, far, near, 1000)
		synctest.Wait()
		if got := w.server.Usage()[w.callee.Identity.ID()]; got.Bytes != 1<<20+1000 || got.Pipes != 0 {
			w.t.Errorf("the usage is %+v", got)
		}
	})
}

func TestCall_ObeysTheBandwidthLimit(t *testing.T) {
	withGateway(t, func(w *world, caller Client) {
		w.server.SetLimit(100_000)
		near, far := w.connect(caller)
		began := time.Now()
		wantTransfer(w.t, near, far, 2_000_000)
		if took := time.Since(began); took < 19*time.Second || took > 22*time.Second {
			w.t.Errorf("2 MB took %s at 100 kB/s", took)
		}
	})
}

func TestServer_RefusesStrangersAtOnce(t *testing.T) {
	withGateway(t, func(w *world, caller Client) {
		stranger, ctx, began := w.newClient(), w.t.Context(), time.Now()
		_, unlisted := w.call(stranger)
		_, absent := caller.Call(ctx, w.route, Prefix{1})
		_, guessed := stranger.openPipe(ctx, w.route, request{operation: opAnswer})
		_, unknown := stranger.request(ctx, w.route.Addresses, Prefix{}, request{operation: 99})
		_, uninvited := stranger.Enroll(ctx, address, certs.Invite{Inviter: w.route.ID.Prefix()})
		for name, c := range map[string]struct{ got, want error }{
			"unlisted caller": {unlisted, ErrNoCallee}, "absent callee": {absent, ErrNoCallee}, "guessed token": {guessed, ErrNoCallee},
			"unknown request": {unknown, ErrUnsupported}, "wrong invite": {uninvited, ErrBadInvite},
			"registration": {caller.Register(ctx, w.route, Callee{}), ErrNotAdmitted},
		} {
			if !errors.Is(c.got, c.want) {
				w.t.Errorf("%s: %v, want %v", name, c.got, c.want)
			}
		}
		if time.Since(began) > 0 || len(w.accepted) > 0 || w.server.Serves(stranger.Identity.ID()) {
			w.t.Errorf("after %s, the callee has %d calls", time.Since(began), len(w.accepted))
		}
	})
}

func TestServer_ClosesASilentConnection(t *testing.T) {
	withGateway(t, func(w *world, caller Client) {
		c, err := caller.Connect(w.t.Context(), w.route.Addresses, caller.Identity.GatewayClient(Prefix{}))
		if err != nil {
			w.t.Fatal(err)
		}
		time.Sleep(requestTimeout)
		wantClosed(w.t, Pipe{Conn: c.Raw})
	})
}

func TestClient_RefusesAnotherGateway(t *testing.T) {
	withGateway(t, func(w *world, caller Client) {
		w.route.ID = caller.Identity.ID()
		if _, err := w.call(caller); !errors.As(err, new(*certs.MismatchError)) {
			w.t.Errorf("got %v", err)
		}
	})
}

func TestServer_EndsTheCallsOfAnUnlistedCaller(t *testing.T) {
	withGateway(t, func(w *world, caller Client) {
		near, far := w.connect(caller)
		w.callers.Store(new([]certs.ID))
		w.changed <- struct{}{}
		wantClosed(w.t, near, far)
	})
}

func TestServer_EndsEverythingWhenItIsTurnedOff(t *testing.T) {
	withGateway(t, func(w *world, caller Client) {
		near, far := w.connect(caller)
		w.isOff.Store(true)
		w.server.Enforce()
		wantClosed(w.t, near, far)
		if err := <-w.ended; err == nil {
			w.t.Error("the registration ended without an error")
		}
	})
}

func TestServer_LimitsOpenCallsAndTheirRate(t *testing.T) {
	withGateway(t, func(w *world, caller Client) {
		var pipes []Pipe
		for range maxCallsPerPair {
			near, far := w.connect(caller)
			pipes = append(pipes, near, far)
		}
		if _, err := w.call(caller); !errors.Is(err, ErrBusy) {
			w.t.Errorf("one call too many: %v", err)
		}
		for range callBurst - maxCallsPerPair {
			for _, p := range pipes {
				_ = p.Conn.Close()
			}
			synctest.Wait()
			near, far := w.connect(caller)
			pipes = []Pipe{near, far}
		}
		if _, err := w.call(caller); !errors.Is(err, ErrBusy) {
			w.t.Errorf("one call too fast: %v", err)
		}
		time.Sleep(time.Second)
		w.connect(caller)
	})
}

func TestReadCallers_RefusesAnOversizeListBeforeReadingIt(t *testing.T) {
	if _, err := readCallers(bytes.NewReader([]byte{0xff, 0xff})); err == nil || errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}

func FuzzMessages(f *testing.F) {
	f.Add([]byte{})
	f.Add(append([]byte{0, 1}, make([]byte, 32)...))
	f.Add(append([]byte{byte(opCall)}, make([]byte, 32)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, err := readRequest(bytes.NewReader(data)); err == nil {
			var again bytes.Buffer
			if err := r.write(&again); err != nil || !bytes.HasPrefix(data, again.Bytes()) {
				t.Errorf("request %x is written as %x", data, again.Bytes())
			}
		}
		if callers, _ := readCallers(bytes.NewReader(data)); len(callers) > min(MaxCallers, len(data)/32) {
			t.Errorf("%d callers in %d bytes", len(callers), len(data))
		}
		if err := readStatus(bytes.NewReader(data)); len(data) > 0 && IsRefusal(err) == (data[0] == 0) {
			t.Errorf("status %d is read as %v", data[0], err)
		}
	})
}

func TestAnnouncement_IsAnAddressThatDialsIgnore(t *testing.T) {
	id := identity(t).ID()
	for _, at := range []string{"gateway.example.org:7945", "192.0.2.1:443", "[2001:db8::1]:7945"} {
		entry, err := Announcement(id, at)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := netip.ParseAddrPort(entry); err == nil {
			t.Errorf("%s would be dialled", entry)
		}
		if route, ok := ParseAnnouncement(entry); !ok || route.ID != id || route.Addresses[0] != at {
			t.Errorf("%s is read as %+v", entry, route)
		}
	}
	if err := certs.CheckAddress(Offer); err != nil {
		t.Error(err)
	}
}

func FuzzParseAnnouncement(f *testing.F) {
	for _, rest := range []string{".via.example.org:1", ".via6.fd00--1:7945", ".via.:1", ":1"} {
		f.Add(certs.ID{1}.String() + rest)
	}
	f.Fuzz(func(t *testing.T, entry string) {
		if route, ok := ParseAnnouncement(entry); ok && (route.ID.IsZero() || certs.CheckAddress(route.Addresses[0]) != nil) {
			t.Errorf("%q is read as %+v", entry, route)
		}
	})
}
