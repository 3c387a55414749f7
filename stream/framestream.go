package stream

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/stream/wire"
)

// frameStream sends and receives frames on a bidirectional stream and counts their bytes. send is
// safe for concurrent use; receive is not.
type frameStream struct {
	stream  *quic.Stream
	sendBuf chan []byte // holds the send buffer; taking it locks out other senders
	in, out atomic.Int64
}

// newFrameStream wraps an accepted stream whose first two bytes have been read.
func newFrameStream(s *quic.Stream) *frameStream {
	w := &frameStream{stream: s, sendBuf: make(chan []byte, 1)}
	w.sendBuf <- nil
	return w
}

// openFrameStream opens a stream on l. The stream header is sent with the first frame.
func openFrameStream(ctx context.Context, l *link, kind wire.StreamKind) (*frameStream, error) {
	s, err := l.conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, requestError(ctx, l.peer, err)
	}
	w := &frameStream{stream: s, sendBuf: make(chan []byte, 1)}
	w.sendBuf <- []byte{wire.StreamMark, byte(kind)}
	return w, nil
}

// send sends the messages in a single write.
func (w *frameStream) send(messages ...wire.Message) error {
	first := <-w.sendBuf // contains the stream header if it has not been sent yet
	buf := first
	var err error
	for _, m := range messages {
		if buf, err = wire.AppendFrame(buf, m); err != nil {
			w.sendBuf <- first
			return err
		}
	}
	defer func() { w.sendBuf <- buf[:0] }()
	n, err := w.stream.Write(buf)
	w.out.Add(int64(n))
	return err
}

// receive reads the next frame. It returns io.EOF if the peer closed the stream cleanly.
func (w *frameStream) receive() (wire.Frame, error) {
	f, err := wire.ReadFrame(w.stream)
	if err == nil {
		w.in.Add(int64(f.Size()))
	}
	return f, err
}

// finish closes the write side. Data already sent is still delivered.
func (w *frameStream) finish() { _ = w.stream.Close() } // fails only if already cancelled

// abandon cancels both directions.
func (w *frameStream) abandon(code uint64) {
	w.stream.CancelRead(quic.StreamErrorCode(code))
	w.stream.CancelWrite(quic.StreamErrorCode(code))
}

// closeGrace is the time allowed for final messages after a session or connection has ended.
const closeGrace = 500 * time.Millisecond

// bind abandons w when ctx ends, until release is called.
func (w *frameStream) bind(ctx context.Context) (release func() bool) {
	return context.AfterFunc(ctx, func() { w.abandon(wire.CodeCancelled) })
}

// exchange opens a stream of the given kind, sends q and returns the answer.
func exchange[A wire.Message](ctx context.Context, l *link, kind wire.StreamKind, q wire.Message) (A, error) {
	var none A
	w, err := openFrameStream(ctx, l, kind)
	if err != nil {
		return none, err
	}
	defer w.bind(ctx)()
	if err := w.send(q); err != nil {
		w.abandon(wire.CodeCancelled)
		return none, requestError(ctx, l.peer, err)
	}
	w.finish()
	a, err := wire.Expect[A](w.stream)
	w.stream.CancelRead(quic.StreamErrorCode(wire.CodeNone))
	return a, requestError(ctx, l.peer, err)
}

// readKind reads the two-byte stream header.
func readKind(r io.Reader) (wire.StreamKind, error) {
	var b [2]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return 0, wire.NoEOF(err)
	}
	if b[0] != wire.StreamMark {
		return 0, fmt.Errorf("stream begins with %d: %w", b[0], wire.ErrBadStream)
	}
	return wire.StreamKind(b[1]), nil
}
