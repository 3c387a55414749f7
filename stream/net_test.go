package stream

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// testNet is a simulated network of endpoints. It runs in a synctest bubble, which fails the test
// if a goroutine leaks.
type testNet struct {
	simnet.PerfectRouter
	t     testing.TB
	nodes []*node

	spare net.PacketConn // extra socket on a different subnet
	tcp   *tcpNet        // nil if TCP is disabled

	mu      sync.Mutex
	members map[certs.ID]bool
	removed map[certs.ID]string      // removal reasons
	drop    func(simnet.Packet) bool // selects packets to drop; may be nil
}

// node is one appliance on a testNet.
type node struct {
	*Endpoint
	net         *testNet
	id          certs.ID
	addr        string
	pairing     bool
	noKeepAlive bool                    // lets idle connections time out
	peers       func(certs.ID) []string // overrides peer addresses if not nil
	stop        context.CancelFunc
	ran         chan error

	answer  func(context.Context, certs.ID, wire.Query) (wire.Answer, error)
	digest  func(context.Context, wire.DigestQuery, func(wire.Digests) error) error
	receive func(context.Context, *Inbound)
	packet  func(certs.ID, netip.AddrPort, []byte)
	gossip  func(certs.ID, net.Conn)
	redeem  func(wire.JoinRequest) (wire.JoinAnswer, error)
	confirm func(certs.ID, []byte) error
	records *fakeRecords
}

func (n *node) Answer(ctx context.Context, peer certs.ID, q wire.Query) (wire.Answer, error) {
	return n.answer(ctx, peer, q)
}

func (n *node) TellDigests(ctx context.Context, _ certs.ID, q wire.DigestQuery, send func(wire.Digests) error) error {
	return n.digest(ctx, q, send)
}
func (n *node) Receive(ctx context.Context, in *Inbound)            { n.receive(ctx, in) }
func (n *node) Packet(peer certs.ID, from netip.AddrPort, b []byte) { n.packet(peer, from, b) }
func (n *node) Gossip(_ context.Context, peer certs.ID, conn net.Conn) {
	n.gossip(peer, conn)
}

func (n *node) Redeem(_ context.Context, r wire.JoinRequest) (wire.JoinAnswer, error) {
	return n.redeem(r)
}

func (n *node) Confirm(_ context.Context, joiner certs.ID, consent []byte) error {
	return n.confirm(joiner, consent)
}

func (f *testNet) SendPacket(p simnet.Packet) error {
	f.mu.Lock()
	drop := f.drop
	f.mu.Unlock()
	if drop != nil && drop(p) {
		return nil
	}
	_ = f.PerfectRouter.SendPacket(p) // packets to unknown addresses are dropped
	return nil
}

// seesAsMember reports whether observer considers peer a member. A removed node is unaware of its
// removal and accepts every peer.
func (f *testNet) seesAsMember(observer, peer certs.ID) bool {
	_, gone := f.whyRemoved(observer)
	return gone || f.member(peer)
}

func (f *testNet) member(id certs.ID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.members[id]
}

func (f *testNet) whyRemoved(id certs.ID) (string, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	why, ok := f.removed[id]
	return why, ok
}

func (f *testNet) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *testNet) addresses(id certs.ID) []string {
	for _, n := range f.nodes {
		if n.id == id {
			return []string{n.addr}
		}
	}
	return nil
}

// onNet runs test on a network of n members with the given one-way latency.
func onNet(t *testing.T, n int, latency time.Duration, test func(*testing.T, *testNet)) {
	t.Helper()
	simulate(t, n, latency, nil, test)
}

// onBothNets is like onNet, but also simulates TCP.
func onBothNets(t *testing.T, n int, latency time.Duration, test func(*testing.T, *testNet)) {
	t.Helper()
	simulate(t, n, latency, &tcpNet{ports: make(map[string]*tcpPort)}, test)
}

func simulate(t *testing.T, n int, latency time.Duration, tcp *tcpNet, test func(*testing.T, *testNet)) {
	t.Helper()
	ids := make([]*certs.Identity, n)
	for i := range ids {
		ids[i] = identity(t)
	}
	// Sort by ID so that tests can predict the winner of simultaneous dials.
	slices.SortFunc(ids, func(a, b *certs.Identity) int { return a.ID().Compare(b.ID()) })
	synctest.Test(t, func(t *testing.T) {
		f := &testNet{t: t, tcp: tcp, members: make(map[certs.ID]bool), removed: make(map[certs.ID]string)}
		sim := &simnet.Simnet{Router: f}
		for i, id := range ids {
			f.members[id.ID()] = true
			f.attach(id, addSocket(sim, net.IPv4(10, 0, 0, byte(i+1)), latency))
		}
		f.spare = addSocket(sim, net.IPv4(10, 7, 0, 1), latency)
		for _, n := range f.nodes {
			n.run()
		}
		synctest.Wait() // wait until every node is serving
		test(t, f)
		for _, n := range f.nodes {
			n.halt()
		}
		for _, n := range f.nodes {
			_ = n.c.Conn.Close()
		}
		_ = f.spare.Close()
		time.Sleep(time.Minute) // let pending packets and timers expire
		if err := sim.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// addSocket attaches a socket to the network.
func addSocket(sim *simnet.Simnet, ip net.IP, latency time.Duration) net.PacketConn {
	addr := &net.UDPAddr{IP: ip.To4(), Port: 7945}
	return sim.NewEndpoint(addr, simnet.NodeBiDiLinkSettings{Latency: latency})
}

// cloneNode starts another node with the key of n. It may be called once per network.
func (f *testNet) cloneNode(n *node) *node {
	f.t.Helper()
	f.attach(n.c.Identity, f.spare)
	twin := f.nodes[len(f.nodes)-1]
	twin.run()
	return twin
}

// crashAndRestart stops n without notifying its peers and starts a new node on its socket.
func (f *testNet) crashAndRestart(n *node) *node {
	f.t.Helper()
	f.set(func() { f.drop = func(simnet.Packet) bool { return true } })
	n.halt()
	time.Sleep(time.Second) // until its last packets are dropped
	f.set(func() { f.drop = nil })
	f.attach(n.c.Identity, n.c.Conn)
	restarted := f.nodes[len(f.nodes)-1]
	restarted.run()
	return restarted
}

func identity(tb testing.TB) *certs.Identity {
	tb.Helper()
	id, err := certs.CreateIdentity(filepath.Join(tb.TempDir(), "identity.key"))
	if err != nil {
		tb.Fatal(err)
	}
	return id
}

func (f *testNet) attach(id *certs.Identity, conn net.PacketConn) {
	f.t.Helper()
	n := &node{net: f, id: id.ID(), addr: conn.LocalAddr().String(), ran: make(chan error, 1), records: newFakeRecords()}
	name := fmt.Sprintf("nas-%d", len(f.nodes))
	n.answer = func(context.Context, certs.ID, wire.Query) (wire.Answer, error) {
		body, err := wire.BodyOf(wire.Info{Name: name})
		return wire.Answer{Body: body}, err
	}
	n.receive = func(context.Context, *Inbound) {}
	n.packet = func(certs.ID, netip.AddrPort, []byte) {}
	n.gossip = func(certs.ID, net.Conn) {}
	c := Config{
		Identity: id, Name: func() string { return name }, Version: "1.3.0", Conn: conn,
		Member:  func(peer certs.ID) bool { return f.seesAsMember(id.ID(), peer) },
		Removed: f.whyRemoved,
		Records: n.records,
		Pairing: func() bool { return n.pairing },
		Addresses: func(id certs.ID) []string {
			if n.peers != nil {
				return n.peers(id)
			}
			return f.addresses(id)
		},
		Instance: [16]byte{byte(len(f.nodes) + 1)}, Hold: func(certs.ID) bool { return !n.noKeepAlive },
		Handler: n, Log: slog.New(slog.DiscardHandler),
	}
	if f.tcp != nil {
		c.TCP, c.DialTCP = f.tcp.listen(n.addr), f.tcp.dialler(n.addr)
	}
	var err error
	if n.Endpoint, err = Listen(c); err != nil {
		f.t.Fatal(err)
	}
	f.nodes = append(f.nodes, n)
}

func (n *node) run() {
	ctx, cancel := context.WithCancel(context.Background())
	n.stop = cancel
	go func() { n.ran <- n.Run(ctx) }()
}

func (n *node) halt() {
	n.net.t.Helper()
	n.stop()
	if err := <-n.ran; err != nil {
		n.net.t.Errorf("run: %v", err)
	}
	n.ran <- nil
}

// receiveInto makes n store each incoming stream in buf and commit it. The returned channel
// delivers the result of each run.
func (n *node) receiveInto(buf *bytes.Buffer) <-chan error {
	result := make(chan error, 16)
	n.receive = func(ctx context.Context, in *Inbound) { result <- receiveAll(ctx, in, buf) }
	return result
}

func receiveAll(ctx context.Context, in *Inbound, w io.Writer) error {
	if err := in.Have(ctx, wire.Have{StreamVersion: 2}); err != nil {
		return err
	}
	if _, err := in.Begin(ctx); err != nil {
		return err
	}
	if err := in.Go(ctx); err != nil {
		return err
	}
	n, err := io.Copy(w, in)
	if err != nil {
		return err
	}
	in.Progress(n)
	return in.Commit(ctx, wire.Committed{Bytes: n})
}

// sendAll runs a whole session from n to peer.
func (n *node) sendAll(ctx context.Context, peer *node, data []byte, b wire.Begin) (wire.Committed, error) {
	out, _, err := n.Offer(ctx, peer.id, testOffer())
	if err != nil {
		return wire.Committed{}, err
	}
	defer out.Close()
	if err := out.Begin(ctx, b); err != nil {
		return wire.Committed{}, err
	}
	if _, err := out.Write(data); err != nil {
		return wire.Committed{}, err
	}
	return out.End(ctx)
}

func testOffer() wire.Offer {
	return wire.Offer{Task: "photos-nas-b", Run: 7, Every: 300, Share: "photos", Pool: "tank"}
}

func testSnapshot() btrfs.UUID { return btrfs.UUID{1, 2, 3} }
