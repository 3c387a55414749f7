package stream

import (
	"errors"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// dialFailures remembers why the latest attempt to connect to each peer failed. The zero value is
// ready, and it is safe for concurrent use.
type dialFailures struct {
	mu    sync.Mutex
	peers map[certs.ID]failedDial
}

type failedDial struct {
	began time.Time
	err   error
	// mismatch outlasts later failures, because a peer behind a NAT shows its version only when it dials.
	mismatch *wire.ProtocolError
}

// record notes the outcome of an attempt to connect, by either side.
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
	mismatch, isMismatch := errors.AsType[*wire.ProtocolError](err)
	if !isMismatch {
		mismatch = f.peers[peer].mismatch
	}
	f.peers[peer] = failedDial{began, err, mismatch}
}

func (f *dialFailures) of(peer certs.ID) failedDial {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.peers[peer]
}

// Incompatible returns the reason if the latest greeting of peer showed that the two programs cannot work together. Otherwise it
// returns nil.
func (e *Endpoint) Incompatible(peer certs.ID) *wire.ProtocolError {
	return e.failures.of(peer).mismatch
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
