package stream

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// serve handles incoming streams and packets until l closes, then waits for their handlers. ctx is
// used only for its values.
func (e *Endpoint) serve(ctx context.Context, l *link) {
	defer e.conns.remove(l)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer l.whenClosed(func() {
		e.reportRefusal(classify(l.peer, l.cause()))
		cancel(classify(l.peer, l.cause()))
	})()
	var streams sync.WaitGroup
	streams.Go(func() { e.acceptOneWay(ctx, l, &streams) })
	streams.Go(func() { e.acceptPackets(ctx, l) })
	streams.Go(func() { e.settle(ctx, l) })
	if l.dialled && l.tunnelled() {
		streams.Go(func() { e.leaveTunnel(ctx, l) })
	}
	e.acceptStreams(ctx, l, &streams)
	streams.Wait()
}

func (e *Endpoint) acceptStreams(ctx context.Context, l *link, streams *sync.WaitGroup) {
	for {
		s, err := l.conn.AcceptStream(ctx)
		if err != nil || e.stillMember(l) != nil {
			return
		}
		streams.Go(func() {
			defer l.hold()()
			e.serveStream(ctx, l, s)
		})
	}
}

func (e *Endpoint) acceptOneWay(ctx context.Context, l *link, streams *sync.WaitGroup) {
	for {
		s, err := l.conn.AcceptUniStream(ctx)
		if err != nil || e.stillMember(l) != nil {
			return
		}
		streams.Go(func() {
			defer l.hold()()
			e.serveOneWay(l, s)
		})
	}
}

// serveOneWay reads the header of a unidirectional stream and serves the stream.
func (e *Endpoint) serveOneWay(l *link, s *quic.ReceiveStream) {
	_ = s.SetReadDeadline(time.Now().Add(headerTimeout)) // cannot fail
	kind, err := readKind(s)
	switch {
	case err == nil && kind == wire.KindLane:
		err = e.serveLane(l, s)
	case err == nil && kind == wire.KindPacket:
		err = e.serveLargePacket(l, s)
	case err == nil:
		err = fmt.Errorf("one-way stream of kind %d: %w", kind, wire.ErrBadStream)
	}
	if err != nil {
		code := wire.CodeProtocol
		if errors.Is(err, errNoSession) {
			code = wire.CodeUnknown
		}
		s.CancelRead(quic.StreamErrorCode(code))
		e.c.Log.Debug("stream refused", "peer", l.peer, "kind", int(kind), "err", err)
	}
}

// serveStream reads the header of a bidirectional stream and serves the stream.
func (e *Endpoint) serveStream(ctx context.Context, l *link, s *quic.Stream) {
	w := newFrameStream(s)
	if err := s.SetReadDeadline(time.Now().Add(headerTimeout)); err != nil {
		return
	}
	kind, err := readKind(s)
	if err == nil {
		err = e.dispatch(ctx, l, w, kind)
	}
	if err == nil {
		w.finish()
		s.CancelRead(quic.StreamErrorCode(wire.CodeNone))
		return
	}
	w.abandon(wire.CodeProtocol)
	e.c.Log.Debug("stream refused", "peer", l.peer, "kind", int(kind), "err", err)
}

func (e *Endpoint) dispatch(ctx context.Context, l *link, w *frameStream, kind wire.StreamKind) error {
	greeted := l.greeted.Load() != nil
	switch {
	case kind == wire.KindGreet && !l.dialled && !greeted:
		return e.serveGreet(l, w)
	case kind == wire.KindSink:
		return e.serveSink(l, w)
	case kind == wire.KindRecords && greeted:
		return e.serveRecords(ctx, l, w)
	case kind == wire.KindGossip && greeted:
		return serveRawConn(ctx, l, w.stream, e.c.Handler.Gossip)
	case kind == wire.KindOwner && greeted && e.c.Owner != nil:
		return e.serveSettled(ctx, l, w, e.serveOwner)
	case kind == wire.KindQuery && greeted:
		return e.serveSettled(ctx, l, w, e.serveQuery)
	case kind == wire.KindDigest && greeted:
		return e.serveSettled(ctx, l, w, e.serveDigests)
	case kind == wire.KindFiles && greeted:
		return e.serveSettled(ctx, l, w, e.serveFiles)
	case kind == wire.KindSession && greeted:
		return e.serveSettled(ctx, l, w, e.serveSession)
	default:
		return fmt.Errorf("stream of kind %d: %w", kind, wire.ErrBadStream)
	}
}

// serveSettled serves a stream once membership records are synchronized. Until then, only the
// stream header is read.
func (e *Endpoint) serveSettled(
	ctx context.Context, l *link, w *frameStream, serve func(context.Context, *link, *frameStream) error,
) error {
	err := e.awaitRecords(ctx, l)
	if isRefusal(err) {
		return w.send(wire.RefusalOf(err))
	}
	if err != nil {
		return err
	}
	return serve(ctx, l, w)
}

// serveGreet turns an accepted connection into a control connection.
func (e *Endpoint) serveGreet(l *link, w *frameStream) error {
	h, err := wire.Expect[wire.Hello](w.stream)
	if err != nil {
		return err
	}
	if mismatch := e.protocol.CheckPeer(h.Protocol, h.Version); mismatch != nil {
		e.failures.record(l.peer, l.since, mismatch)
		return w.send(e.refusingGreeting(h))
	}
	mine := e.greeting()
	l.greet(mine, h) // must precede the reply, which lets the dialler send requests
	if err := w.send(mine); err != nil {
		return err
	}
	e.connected(l)
	e.dials.notify()
	return nil
}

// refusingGreeting returns the reply to an incompatible dialler. It offers only protocols that the dialler lacks, so that the
// dialler hangs up and tells its owner which side to upgrade.
func (e *Endpoint) refusingGreeting(theirs wire.Hello) wire.Hello {
	mine := e.greeting()
	if theirs.Protocol.Meets(mine.Protocol) {
		next := theirs.Protocol.Max + 1
		mine.Protocol = wire.Range{Min: next, Max: next}
	}
	return mine
}

// serveQuery answers one query.
func (e *Endpoint) serveQuery(ctx context.Context, l *link, w *frameStream) error {
	q, err := wire.Expect[wire.Query](w.stream)
	if err != nil {
		return err
	}
	if q.Kind == wire.QueryPing {
		return w.send(wire.Answer{})
	}
	defer w.bind(ctx)()
	a, err := e.c.Handler.Answer(ctx, l.peer, q)
	if err == nil {
		err = a.Check()
	}
	if err != nil {
		return w.send(wire.RefusalOf(err))
	}
	return w.send(a)
}

// Query sends q to peer and returns the answer. It dials if there is no connection or the existing
// one turns out to be dead. The error wraps *wire.Refusal if the peer refuses; for other errors see
// Offer.
func (e *Endpoint) Query(ctx context.Context, peer certs.ID, q wire.Query) (wire.Answer, error) {
	if err := q.Check(); err != nil {
		return wire.Answer{}, fmt.Errorf("query %s: %w", peer.Short(), err)
	}
	var a wire.Answer
	err := e.onSettled(ctx, peer, func(l *link) error {
		defer l.hold()()
		var err error
		a, err = exchange[wire.Answer](ctx, l, wire.KindQuery, q)
		return err
	})
	if err != nil {
		return wire.Answer{}, fmt.Errorf("query %s: %w", peer.Short(), err)
	}
	return a, nil
}

// Pong is the answer to a Ping.
type Pong struct {
	RTT  time.Duration
	Addr string   // address that replied
	TCP  bool     // through a tunnel, as in Link
	Via  certs.ID // as in Link
}

// Ping measures the round-trip time to peer, excluding any dial. The peer's Endpoint replies
// without calling its Handler. The errors are those of Query.
func (e *Endpoint) Ping(ctx context.Context, peer certs.ID) (Pong, error) {
	var p Pong
	err := e.onSettled(ctx, peer, func(l *link) error {
		defer l.hold()()
		asked := time.Now()
		_, err := exchange[wire.Answer](ctx, l, wire.KindQuery, wire.Query{Kind: wire.QueryPing})
		p = Pong{RTT: time.Since(asked), Addr: l.conn.RemoteAddr().String(), TCP: l.tunnelled(), Via: l.via}
		return err
	})
	if err != nil {
		return Pong{}, fmt.Errorf("ping %s: %w", peer.Short(), err)
	}
	return p, nil
}

// onLink calls use with the control connection to peer. If an existing connection turns out to be
// dead, it retries on a new one.
func (e *Endpoint) onLink(ctx context.Context, peer certs.ID, use func(*link) error) error {
	for {
		l, fresh, err := e.link(ctx, peer)
		if err != nil {
			return err
		}
		err = use(l)
		if err == nil || fresh || l.live() && !errors.Is(err, net.ErrClosed) {
			return err
		}
		select {
		case <-l.done(): // a stream can fail before its connection is marked closed
		case <-ctx.Done():
			return err
		}
	}
}

// drainIdleTime is how long a superseded connection must be unused before it is closed.
const drainIdleTime = 5 * time.Second

// connected starts draining the control connections that are superseded now that l exists, possibly
// including l. Only the dialler drains a connection, so simultaneous dials cannot leave both
// closed. Connections to a process that has exited are closed at once.
func (e *Endpoint) connected(l *link) {
	e.failures.record(l.peer, l.since, nil)
	e.c.Log.Info("connected",
		"peer", l.peer, "addr", l.conn.RemoteAddr().String(), "dialled", l.dialled, "tunnel", l.tunnelled(),
		"gateway", !l.via.IsZero())
	for _, old := range e.conns.of(l.peer) {
		switch {
		case l.followsRestartOf(old):
			// Keep-alives are too short to trigger a stateless reset, so a run would wait for meshIdle.
			old.close(wire.CodeSuperseded, "the peer restarted")
		case old.dialled && old.greeted.Load() != nil && e.conns.best(l.peer) != old:
			e.tasks.start(func() { e.drain(old) })
		}
	}
}

// drain closes l when it has been unused for a while, unless it becomes the
// best connection again.
func (e *Endpoint) drain(l *link) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for idle := time.Duration(0); idle < drainIdleTime; idle += time.Second {
		select {
		case <-tick.C:
		case <-l.done():
			return
		}
		if e.conns.best(l.peer) == l {
			return
		}
		if l.busy.Load() > 0 {
			idle = 0
		}
	}
	l.close(wire.CodeSuperseded, "superseded")
}
