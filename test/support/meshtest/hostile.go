package meshtest

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"

	"btrmesh/certs"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// HostilePeer is an endpoint that has a member's key and sends arbitrary records and answers.
type HostilePeer struct {
	*stream.Endpoint
	Records   [][]byte
	OnReceive func(context.Context, *stream.Inbound) // nil closes the session
	OnQuery   func(wire.Query)                       // may be nil
}

func (t *HostilePeer) Digest() [32]byte { return [32]byte{0xee} }

func (t *HostilePeer) All() [][]byte { return t.Records }

func (t *HostilePeer) Merge(context.Context, certs.ID, [][]byte) error { return nil }

func (t *HostilePeer) Answer(_ context.Context, _ certs.ID, q wire.Query) (wire.Answer, error) {
	if t.OnQuery != nil {
		t.OnQuery(q)
	}
	return wire.Answer{Body: []byte(`{"items":[{"pool":"x"}],"more":true}`)}, nil
}

func (t *HostilePeer) Receive(ctx context.Context, in *stream.Inbound) {
	if t.OnReceive != nil {
		t.OnReceive(ctx, in)
	}
}

func (t *HostilePeer) Redeem(context.Context, wire.JoinRequest) (wire.JoinAnswer, error) {
	return wire.JoinAnswer{}, errors.New("no")
}

func (t *HostilePeer) Confirm(context.Context, certs.ID, []byte) error { return nil }

// TellDigests sends random digests until send fails.
func (t *HostilePeer) TellDigests(_ context.Context, _ certs.ID, _ wire.DigestQuery, send func(wire.Digests) error) error {
	for {
		d := wire.Digest{Name: make([]byte, 100), Sums: make([]uint64, 16)}
		_, _ = rand.Read(d.Name) // never fails
		if err := send(wire.Digests{All: []wire.Digest{d, d}}); err != nil {
			return err
		}
	}
}

func (t *HostilePeer) Packet(certs.ID, netip.AddrPort, []byte) {}

func (t *HostilePeer) Gossip(_ context.Context, _ certs.ID, conn net.Conn) {
	_, _ = io.Copy(conn, randomReader{}) // until the peer closes the connection
}

// randomReader is an endless reader of random bytes.
type randomReader struct{}

func (randomReader) Read(p []byte) (int, error) { return rand.Read(p) }

// ReplaceWithHostilePeer stops m and starts a hostile endpoint with its key and address.
func (m *Member) ReplaceWithHostilePeer() *HostilePeer {
	m.T.Helper()
	known := m.Members.Snapshot()
	m.Halt()
	m.Cluster.Silence(m, false)
	t := &HostilePeer{}
	var err error
	t.Endpoint, err = stream.Listen(stream.Config{
		Identity: m.Identity, Conn: m.Conn, Name: func() string { return m.Name }, Version: "test", Handler: t, Records: t,
		Member: known.Has, Pairing: func() bool { return false }, Log: slog.New(slog.DiscardHandler),
		Addresses: func(id certs.ID) []string {
			for _, other := range m.Cluster.Nodes {
				if other.Identity.ID() == id {
					return []string{other.Addr()}
				}
			}
			return nil
		},
	})
	if err != nil {
		m.T.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- t.Run(ctx) }()
	m.Stop, m.ended = stop, ended
	return t
}
