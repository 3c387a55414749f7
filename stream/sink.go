package stream

import (
	"io"
	"time"

	"btrmesh/stream/wire"
)

// A sink discards the data that a member sends to measure throughput. It runs on a QUIC stream or a
// TCP connection:
//
//	sender    data, until it closes its write side
//	receiver  an empty answer, or a refusal if it is busy
const (
	maxMeasure  = 10 * time.Second
	sinkTimeout = 2*maxMeasure + 10*time.Second // allows for data still in transit
	maxSinks    = 4                             // concurrent sinks
	sinkBuffer  = 128 << 10                     // bytes
)

// sinkHeader returns the header that opens a sink.
func sinkHeader() []byte { return []byte{wire.StreamMark, byte(wire.KindSink)} }

// serveSink serves a sink on a QUIC stream.
func (e *Endpoint) serveSink(l *link, w *frameStream) error {
	if !e.sinks.enter(l.peer) {
		return w.send(wire.Refusal{Code: wire.Busy, Text: "another measurement is in progress"})
	}
	defer e.sinks.leave(l.peer)
	_ = w.stream.SetReadDeadline(time.Now().Add(sinkTimeout)) // cannot fail
	if err := sink(w.stream); err != nil {
		return err
	}
	return w.send(wire.Answer{})
}

// serveTCPSink serves a sink on a TCP connection.
func (e *Endpoint) serveTCPSink(c *tcpConn) error {
	if !e.sinks.enter(c.peer) {
		return c.answer(wire.CodeCrowded)
	}
	defer e.sinks.leave(c.peer)
	if err := c.answer(wire.CodeNone); err != nil {
		return err
	}
	if err := c.raw.SetDeadline(time.Now().Add(sinkTimeout)); err != nil {
		return err
	}
	if err := sink(c); err != nil {
		return err
	}
	b, err := wire.AppendFrame(nil, wire.Answer{})
	if err != nil {
		return err
	}
	return c.writeFinal(b)
}

// sink discards r until EOF, using large reads.
func sink(r io.Reader) error {
	_, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{r}, make([]byte, sinkBuffer))
	return err
}
