package stream

import (
	"errors"
	"sync"
	"time"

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

// dialFailures remembers why the latest attempt to connect to each peer failed. The zero value is
// ready, and it is safe for concurrent use.
type dialFailures struct {
	mu    sync.Mutex
	peers map[certs.ID]failedDial
}

type failedDial struct {
	began time.Time
	err   error
}

// record notes the outcome of an attempt to connect to peer.
func (f *dialFailures) record(peer certs.ID, began time.Time, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		delete(f.peers, peer)
		return
	}
	if f.peers == nil {
		f.peers = map[certs.ID]failedDial{}
	}
	f.peers[peer] = failedDial{began, err}
}

func (f *dialFailures) of(peer certs.ID) failedDial {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.peers[peer]
}

// Incompatible reports whether the latest attempt to connect to peer reached it but found no
// common protocol. If so, it also returns the protocols that peer speaks.
func (e *Endpoint) Incompatible(peer certs.ID) (wire.Range, bool) {
	mismatch, ok := errors.AsType[*wire.ProtocolError](e.failures.of(peer).err)
	if !ok {
		return wire.Range{}, false
	}
	return mismatch.Theirs, true
}

// UnansweredAt returns when the latest attempt to connect to peer began, if the peer answered on no
// path. Otherwise it returns the zero time. An attempt that lacked an address counts only until one is known.
func (e *Endpoint) UnansweredAt(peer certs.ID) time.Time {
	last := e.failures.of(peer)
	isOutdated := triedNothing(last.err) && len(e.c.Addresses(peer)) > 0
	if isOutdated || !unanswered(last.err) {
		return time.Time{}
	}
	return last.began
}

// triedNothing reports whether a dial failed because the peer had no known address.
func triedNothing(err error) bool {
	unreachable, ok := errors.AsType[*UnreachableError](err)
	return ok && len(unreachable.Tried) == 0
}
