package stream

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"btrmesh/certs"
)

// maxConns limits the connections per peer, separately for each direction and transport.
const maxConns = 20

// registry tracks the open connections to members over one transport. It is safe for concurrent
// use, and the zero value is ready to use.
type registry[C registered] struct {
	mu     sync.Mutex
	open   map[certs.ID][]C
	closed bool
}

type registered interface {
	comparable
	peerAndDirection() (peer certs.ID, dialled bool)
	close(code uint64, why string)
}

// add registers c. It fails if the peer has too many connections in that direction, and returns
// ErrClosed after closeAll. On error the caller must close c.
func (r *registry[C]) add(c C) error {
	peer, dialled := c.peerAndDirection()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return ErrClosed
	}
	sameDirection := slices.DeleteFunc(slices.Clone(r.open[peer]), func(other C) bool {
		_, otherDialled := other.peerAndDirection()
		return otherDialled != dialled
	})
	if len(sameDirection) >= maxConns {
		return fmt.Errorf("too many connections (%d)", len(sameDirection))
	}
	if r.open == nil {
		r.open = make(map[certs.ID][]C)
	}
	r.open[peer] = append(r.open[peer], c)
	return nil
}

// remove unregisters c. It does nothing if c is not registered.
func (r *registry[C]) remove(c C) {
	peer, _ := c.peerAndDirection()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open[peer] = slices.DeleteFunc(r.open[peer], func(o C) bool { return o == c })
	if len(r.open[peer]) == 0 {
		delete(r.open, peer)
	}
}

// of returns all connections to peer.
func (r *registry[C]) of(peer certs.ID) []C {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.open[peer])
}

// all returns every connection.
func (r *registry[C]) all() []C {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []C
	for _, some := range r.open {
		all = append(all, some...)
	}
	return all
}

// closeAll closes all connections and rejects new ones.
func (r *registry[C]) closeAll(code uint64, why string) {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	for _, c := range r.all() {
		c.close(code, why)
	}
}

// links is the registry of QUIC connections.
type links struct {
	registry[*link]
	self certs.ID
}

// knows reports whether a member is connected from host.
func (r *links) knows(host netip.Addr) bool {
	return slices.ContainsFunc(r.all(), func(l *link) bool { return l.host == host })
}

// best returns the control connection to use for peer, or nil.
func (r *links) best(peer certs.ID) *link {
	var best *link
	for _, l := range r.of(peer) {
		if l.greeted.Load() == nil || !l.live() {
			continue
		}
		if best == nil || l.linkRank(r.self).beats(best.linkRank(r.self)) {
			best = l
		}
	}
	return best
}
