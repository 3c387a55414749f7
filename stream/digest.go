package stream

import (
	"context"
	"errors"
	"fmt"
	"io"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// serveDigests answers a target's request for the digests of a snapshot.
func (e *Endpoint) serveDigests(ctx context.Context, l *link, w *frameStream) error {
	q, err := wire.Expect[wire.DigestQuery](w.stream)
	if err != nil {
		return err
	}
	defer w.bind(ctx)()
	if err := e.c.Handler.TellDigests(ctx, l.peer, q, func(d wire.Digests) error { return w.send(d) }); err != nil {
		return w.send(wire.RefusalOf(err))
	}
	return nil
}

// Digests requests the digests of a snapshot's contents from peer and calls handle for each batch.
// A batch may be delivered twice if the request is retried on a new connection. Digests returns the
// errors of Query and any error from handle.
func (e *Endpoint) Digests(ctx context.Context, peer certs.ID, q wire.DigestQuery, handle func(wire.Digests) error) error {
	err := e.onSettled(ctx, peer, func(l *link) error {
		defer l.hold()()
		w, err := openFrameStream(ctx, l, wire.KindDigest)
		if err != nil {
			return err
		}
		defer w.bind(ctx)()
		defer w.abandon(wire.CodeCancelled) // stop the peer from sending more
		if err := w.send(q); err != nil {
			return requestError(ctx, l.peer, err)
		}
		for {
			f, err := w.receive()
			if errors.Is(err, io.EOF) {
				return nil
			}
			var d wire.Digests
			if err == nil {
				d, err = wire.Parse[wire.Digests](f)
			}
			if err != nil {
				return requestError(ctx, l.peer, err)
			}
			if err := handle(d); err != nil {
				return err
			}
		}
	})
	if err != nil {
		return fmt.Errorf("digests of %s: %w", peer.Short(), err)
	}
	return nil
}
