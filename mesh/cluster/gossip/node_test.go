package gossip

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/certs"
)

// node is one running appliance of a sim.
type node struct {
	sim     *sim
	id      certs.ID
	g       *Gossip
	records *records
	stop    context.CancelFunc
	ended   chan struct{}
	ctx     context.Context //nolint:containedctx // the context for incoming streams

	packets, packetBytes, streamBytes atomic.Int64 // sent
	syncs                             atomic.Int64 // calls to SyncRecords

	mu      sync.Mutex
	changes map[certs.ID][]bool // values passed to Config.Changed
}

func (n *node) others() []certs.Member {
	n.sim.mu.Lock()
	defer n.sim.mu.Unlock()
	var out []certs.Member
	for _, id := range n.sim.ids {
		if id != n.id && n.sim.member[id] {
			out = append(out, certs.Member{ID: id})
		}
	}
	return out
}

func (n *node) changed(id certs.ID, answers bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changes[id] = append(n.changes[id], answers)
}

func (n *node) changesFor(id certs.ID) []bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.changes[id])
}

// answering reports whether n considers exactly those peers reachable for which should
// returns true.
func (n *node) answering(should func(certs.ID) bool) bool {
	answering := n.g.Answering()
	return !slices.ContainsFunc(n.sim.ids, func(id certs.ID) bool {
		return id != n.id && answering[id] != should(id)
	})
}

// SendPacket implements Network.
func (n *node) SendPacket(to certs.ID, b []byte) {
	n.packets.Add(1)
	n.packetBytes.Add(int64(len(b)))
	if len(b) > MaxPacket {
		n.sim.t.Errorf("packet of %d bytes", len(b))
	}
	d, ok := n.sim.route(n.id, to)
	if !ok || n.sim.lost() {
		return
	}
	b = bytes.Clone(b)
	time.AfterFunc(d, func() {
		if peer := n.sim.at(to); peer != nil {
			peer.g.Packet(n.id, netip.MustParseAddrPort("198.51.100.1:7945"), b)
		}
	})
}

// OpenGossip implements Network.
func (n *node) OpenGossip(ctx context.Context, to certs.ID) (net.Conn, error) {
	d, ok := n.sim.route(n.id, to)
	_, back := n.sim.route(to, n.id)
	peer := n.sim.at(to)
	if !ok || !back || peer == nil {
		<-ctx.Done() // dialling an unreachable peer blocks until the timeout
		return nil, context.Cause(ctx)
	}
	time.Sleep(2 * d)
	ours, theirs := net.Pipe()
	go peer.g.Stream(peer.ctx, n.id, &pipe{Conn: theirs, from: peer, to: n.id})
	return &pipe{Conn: ours, from: n, to: to}, nil
}

// SyncRecords implements Network. Both nodes end up with the union of their records.
func (n *node) SyncRecords(ctx context.Context, with certs.ID) error {
	n.syncs.Add(1)
	d, ok := n.sim.route(n.id, with)
	peer := n.sim.at(with)
	if !ok || peer == nil {
		return errCut
	}
	time.Sleep(4 * d)
	ours, theirs := n.records.list(), peer.records.list()
	return errors.Join(n.records.Merge(ctx, with, theirs), peer.records.Merge(ctx, n.id, ours))
}

// pipe is a stream that is subject to simulated latency and partitions.
type pipe struct {
	net.Conn
	from *node
	to   certs.ID
}

var errCut = errors.New("cut")

func (p *pipe) Write(b []byte) (int, error) {
	p.from.streamBytes.Add(int64(len(b)))
	d, ok := p.from.sim.route(p.from.id, p.to)
	if !ok {
		return 0, errCut
	}
	time.Sleep(d)
	return p.Conn.Write(b)
}
