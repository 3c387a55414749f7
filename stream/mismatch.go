package stream

import (
	"errors"
	"sync"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// errHeaderRejected means that the peer did not understand the first bytes of a TCP connection.
var errHeaderRejected = errors.New("the peer rejected the connection header")

// identifyProtocol1 adds the peer's protocol to the error of a greeting or a tunnel header.
// Protocol 1 rejects anything that starts with wire.StreamMark. Every later protocol replies with
// its range, so a rejection without a range identifies protocol 1.
func identifyProtocol1(err error) error {
	mismatch, ok := errors.AsType[*wire.ProtocolError](err)
	streamRejected := ok && mismatch.Theirs == wire.Range{}
	if streamRejected || errors.Is(err, errHeaderRejected) {
		return &wire.ProtocolError{Ours: wire.Protocol(), Theirs: wire.Range{Min: 1, Max: 1}}
	}
	return err
}

// mismatches remembers the peers that share no protocol with this endpoint. The zero value is
// ready, and it is safe for concurrent use.
type mismatches struct {
	mu    sync.Mutex
	peers map[certs.ID]wire.Range
}

// record notes the outcome of an attempt to connect to peer.
func (m *mismatches) record(peer certs.ID, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	mismatch, ok := errors.AsType[*wire.ProtocolError](err)
	if !ok {
		delete(m.peers, peer)
		return
	}
	if m.peers == nil {
		m.peers = map[certs.ID]wire.Range{}
	}
	m.peers[peer] = mismatch.Theirs
}

// Incompatible reports whether the latest attempt to connect to peer reached it but found no
// common protocol. If so, it also returns the protocols that peer speaks.
func (e *Endpoint) Incompatible(peer certs.ID) (wire.Range, bool) {
	e.mismatches.mu.Lock()
	defer e.mismatches.mu.Unlock()
	theirs, ok := e.mismatches.peers[peer]
	return theirs, ok
}
