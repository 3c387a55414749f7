package stream

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/internal/jitter"
	"btrmesh/stream/wire"
)

// A new control connection first synchronizes membership records, so that a peer removed by another
// member is rejected before any of its requests are read:
//
//	dialler    Hello with its digest
//	acceptor   Hello with its digest
//
// If the digests differ, the dialler opens a records stream. Either side may also open one later:
//
//	initiator  all its records
//	responder  all its records, after storing the initiator's; or a refusal
const (
	settleTimeout  = 5 * time.Second  // how long runs and queries wait for the first exchange
	syncTimeout    = 30 * time.Second // for a whole exchange
	minSyncBackoff = time.Second      // doubles after each failed exchange
	maxSyncBackoff = 30 * time.Second
	maxSyncs       = 4 // exchanges served concurrently; each holds up to 4 MiB
)

// SyncRecords exchanges membership records with peer, dialling if necessary. On success, each side
// has stored the other's valid records. The error wraps *wire.Refusal if the peer is busy with
// other exchanges; for other errors see Offer.
func (e *Endpoint) SyncRecords(ctx context.Context, peer certs.ID) error {
	err := e.onLink(ctx, peer, func(l *link) error { return e.syncRecords(ctx, l) })
	if err != nil {
		return fmt.Errorf("sync records with %s: %w", peer.Short(), err)
	}
	return nil
}

// settle retries the record exchange on a connection until it succeeds. The acceptor lets the dialler
// try first, but cannot rely on it: an exchange can succeed there and fail here.
func (e *Endpoint) settle(ctx context.Context, l *link) {
	if !l.dialled {
		select {
		case <-time.After(syncTimeout):
		case <-l.settled.opened:
		case <-l.done():
			return
		case <-ctx.Done():
			return
		}
	}
	spread := jitter.New(e.c.Identity.ID(), l.peer)
	for pause := minSyncBackoff; !l.settled.isOpen(); pause = min(2*pause, maxSyncBackoff) {
		err := e.syncRecords(ctx, l)
		if err == nil || !l.live() {
			return
		}
		e.c.Log.Info("failed to exchange membership records", "peer", l.peer, "err", err)
		select {
		case <-time.After(pause/2 + spread.UpTo(pause)):
		case <-l.settled.opened:
		case <-ctx.Done():
			return
		}
	}
}

// syncRecords initiates an exchange on l. Concurrent calls for the same link run one at a time.
func (e *Endpoint) syncRecords(ctx context.Context, l *link) error {
	defer l.hold()()
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	select {
	case l.syncing <- struct{}{}:
		defer func() { <-l.syncing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	w, err := openFrameStream(ctx, l, wire.KindRecords)
	if err != nil {
		return err
	}
	defer w.bind(ctx)()
	if err := e.leadSync(ctx, l.peer, w); err != nil {
		w.abandon(wire.CodeFailed)
		return requestError(ctx, l.peer, err)
	}
	w.finish()
	w.stream.CancelRead(quic.StreamErrorCode(wire.CodeNone))
	return e.synced(l)
}

func (e *Endpoint) leadSync(ctx context.Context, peer certs.ID, w *frameStream) error {
	sendErr := sendRecords(w, e.c.Records.All())
	raw, err := receiveRecords(w) // read even if sending failed: a refusal may explain why
	if sendErr != nil && !isRefusal(err) {
		err = sendErr
	}
	if err != nil {
		return err
	}
	return e.c.Records.Merge(ctx, peer, raw)
}

// serveRecords merges the membership records that a peer sends and replies with the local ones.
func (e *Endpoint) serveRecords(ctx context.Context, l *link, w *frameStream) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	defer w.bind(ctx)()
	err := e.mergePeerRecords(ctx, l.peer, w)
	if isRefusal(err) {
		return w.send(wire.RefusalOf(err))
	}
	if err != nil {
		return err
	}
	if err := sendRecords(w, e.c.Records.All()); err != nil {
		return err
	}
	return e.synced(l)
}

// mergePeerRecords receives and stores the peer's records. The caller should send a *wire.Refusal
// error to the peer.
func (e *Endpoint) mergePeerRecords(ctx context.Context, peer certs.ID, w *frameStream) error {
	if !e.syncs.enter(peer) {
		return &wire.Refusal{Code: wire.Busy, Text: "busy exchanging membership records"}
	}
	defer e.syncs.leave(peer)
	_ = w.stream.SetReadDeadline(time.Time{}) // cannot fail; ctx bounds it
	raw, err := receiveRecords(w)
	if err != nil {
		return err
	}
	if err := e.c.Records.Merge(ctx, peer, raw); err != nil {
		e.c.Log.Error("failed to store membership records", "peer", peer, "err", err)
		return &wire.Refusal{Code: wire.Internal, Text: "failed to store membership records"}
	}
	return nil
}

// synced unblocks runs and queries on l. It first closes l if the peer is no longer a member.
func (e *Endpoint) synced(l *link) error {
	err := e.stillMember(l)
	l.settled.open()
	return err
}

// awaitRecords waits until records are synchronized on l, then rechecks membership, which the
// exchange may have changed. The error is a wire.Busy refusal on timeout, certs.ErrNotMember, the
// reason l closed, or the cause of ctx.
func (e *Endpoint) awaitRecords(ctx context.Context, l *link) error {
	if l.settled.isOpen() {
		return nil // membership was already checked
	}
	late := time.NewTimer(settleTimeout)
	defer late.Stop()
	select {
	case <-l.settled.opened:
		return e.stillMember(l)
	case <-late.C:
		return &wire.Refusal{Code: wire.Busy, Text: "membership records are not synchronized yet"}
	case <-l.done():
		return classify(l.peer, l.cause())
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// onSettled is like onLink, but waits until records are synchronized before calling use.
func (e *Endpoint) onSettled(ctx context.Context, peer certs.ID, use func(*link) error) error {
	return e.onLink(ctx, peer, func(l *link) error {
		if err := e.awaitRecords(ctx, l); err != nil {
			return err
		}
		return use(l)
	})
}

// gate is a one-time event. It is safe for concurrent use.
type gate struct {
	once   sync.Once
	opened chan struct{} // closed by open
}

func newGate() *gate { return &gate{opened: make(chan struct{})} }

func (g *gate) open() { g.once.Do(func() { close(g.opened) }) }

func (g *gate) isOpen() bool {
	select {
	case <-g.opened:
		return true
	default:
		return false
	}
}

// peerSlots limits concurrent requests. Each peer may hold one slot, so no peer can take them all.
// It is safe for concurrent use.
type peerSlots struct {
	capacity int
	mu       sync.Mutex
	taken    map[certs.ID]bool
}

func newPeerSlots(capacity int) *peerSlots {
	return &peerSlots{capacity: capacity, taken: make(map[certs.ID]bool)}
}

func (s *peerSlots) enter(peer certs.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken[peer] || len(s.taken) >= s.capacity {
		return false
	}
	s.taken[peer] = true
	return true
}

func (s *peerSlots) leave(peer certs.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.taken, peer)
}
