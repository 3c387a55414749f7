package stream

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"time"

	"golang.org/x/time/rate"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// Throughput is the result of measuring one data connection.
type Throughput struct {
	transfer.Line
	Kind  transfer.Kind
	Bytes int64         // payload sent
	Took  time.Duration // time until the peer confirmed receipt
}

// PerSecond returns bytes per second.
func (t Throughput) PerSecond() int64 { return int64(float64(t.Bytes) / t.Took.Seconds()) }

// Measure sends random data to peer for d, at most 10 s, on one data connection of the given kind.
// It obeys limits and does not pause other traffic. The peer discards the data and refuses a second
// concurrent measurement with wire.Busy. The error wraps *UnreachableError if a TCP connection
// cannot be opened; for other errors see Query.
func (e *Endpoint) Measure(
	ctx context.Context, peer certs.ID, kind transfer.Kind, d time.Duration, limits ...*rate.Limiter,
) (Throughput, error) {
	var t Throughput
	err := e.onSettled(ctx, peer, func(l *link) error {
		defer l.hold()()
		var err error
		t, err = e.measure(ctx, l, kind, min(d, maxMeasure), limits)
		return err
	})
	if err != nil {
		return Throughput{}, fmt.Errorf("measure %s to %s: %w", kind, peer.Short(), err)
	}
	return t, nil
}

func (e *Endpoint) measure(
	ctx context.Context, l *link, kind transfer.Kind, d time.Duration, limits []*rate.Limiter,
) (Throughput, error) {
	c, finish, answer, err := e.dialSink(ctx, l, kind)
	if err != nil {
		return Throughput{}, requestError(ctx, l.peer, err)
	}
	defer c.Cut()
	defer context.AfterFunc(ctx, c.Cut)()
	begun := time.Now()
	sent, sendErr := writeRandom(ctx, c, limits, d)
	if sendErr == nil {
		sendErr = finish()
	}
	if _, err := wire.Expect[wire.Answer](answer); isRefusal(err) || sendErr == nil {
		sendErr = err // a refusal explains a failed write
	}
	if sendErr != nil {
		return Throughput{}, requestError(ctx, l.peer, sendErr)
	}
	return Throughput{Line: c.Line(), Kind: kind, Bytes: sent, Took: time.Since(begun)}, nil
}

// writeRandom writes random data to w for d, and at least once.
func writeRandom(ctx context.Context, w io.Writer, limits []*rate.Limiter, d time.Duration) (sent int64, err error) {
	data := make([]byte, sinkBuffer)
	_, _ = rand.Read(data) // never fails
	begun := time.Now()
	for {
		n, err := transfer.Paced(ctx, w, limits, data)
		sent += int64(n)
		if err != nil || time.Since(begun) >= d {
			return sent, err
		}
	}
}

// dialSink opens a sink on the peer of l. It returns the connection, a function that closes its
// write side, and a reader for the peer's answer.
func (e *Endpoint) dialSink(
	ctx context.Context, l *link, kind transfer.Kind,
) (c transfer.Conn, finish func() error, answer io.Reader, err error) {
	header := sinkHeader()
	if kind == transfer.TCP {
		c, err := e.dialTCPConn(ctx, l, header)
		if err != nil {
			return nil, nil, nil, err
		}
		return e.newTCPLane(c), c.CloseWrite, c, nil
	}
	data, err := e.dialData(ctx, l)
	if err != nil {
		return nil, nil, nil, err
	}
	s, err := data.conn.OpenStreamSync(ctx)
	if err == nil {
		_, err = s.Write(header)
	}
	if err != nil {
		data.close(wire.CodeNone, "no sink")
		return nil, nil, nil, err
	}
	return &quicLane{sendStream: s, link: data, own: true}, s.Close, s, nil
}
