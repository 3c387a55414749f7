package stream

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// FileHandler is an optional extension of Handler.
type FileHandler interface {
	// ServeFiles answers a member's request to read from a replica.
	ServeFiles(ctx context.Context, peer certs.ID, request []byte, response io.Writer) error
}

// ReadFiles sends a request to the peer's FileHandler and calls read once with the response. It
// returns the error of read, or one of the errors of Query.
func (e *Endpoint) ReadFiles(ctx context.Context, peer certs.ID, request []byte, read func(io.Reader) error) error {
	var readErr error
	err := e.onSettled(ctx, peer, func(l *link) error {
		defer l.hold()()
		w, err := openFrameStream(ctx, l, wire.KindFiles)
		if err != nil {
			return err
		}
		defer w.bind(ctx)()
		defer w.abandon(wire.CodeCancelled)
		if err = w.send(wire.FileData{Bytes: request}); err == nil {
			_, err = wire.Expect[wire.FileData](w.stream)
		}
		err = requestError(ctx, peer, err)
		if err == nil {
			readErr = readResponse(ctx, peer, w, read) // not returned, because a retry would repeat data
		}
		return err
	})
	if err != nil {
		return err
	}
	return readErr
}

func readResponse(ctx context.Context, peer certs.ID, w *frameStream, read func(io.Reader) error) error {
	var background sync.WaitGroup
	defer background.Wait()
	defer w.abandon(wire.CodeCancelled)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &fileReader{w: w, queue: make(chan []byte, wire.FileWindow)}
	background.Go(func() {
		defer close(r.queue)
		if r.end = r.receive(); !errors.Is(r.end, io.EOF) {
			r.end = requestError(ctx, peer, r.end)
		}
	})
	background.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(meshKeepAlive):
				r.grant(0)
			}
		}
	})
	return read(r)
}

// fileReader reads the response on a KindFiles stream.
type fileReader struct {
	w        *frameStream
	queue    chan []byte
	end      error // valid once queue is closed
	rest     []byte
	consumed uint16 // messages since the last credit
}

// receive fills the queue until the stream ends.
func (r *fileReader) receive() error {
	for {
		frame, err := r.w.receive()
		if err != nil {
			return err
		}
		data, err := wire.Parse[wire.FileData](frame)
		if err != nil {
			return err
		}
		select {
		case r.queue <- data.Bytes:
		default:
			return errors.New("the peer exceeded its credit")
		}
	}
}

func (r *fileReader) grant(messages uint16) {
	_ = r.w.send(wire.FileCredit{Messages: messages}) // the peer may have finished; receive reports real failures
}

func (r *fileReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		next, ok := <-r.queue
		if !ok {
			return 0, r.end
		}
		r.rest = next
		r.consumed++
		if r.consumed == wire.FileWindow/4 {
			r.grant(r.consumed)
			r.consumed = 0
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// serveFiles answers one request on a KindFiles stream.
func (e *Endpoint) serveFiles(ctx context.Context, l *link, w *frameStream) error {
	handler, ok := e.c.Handler.(FileHandler)
	if !ok {
		return errors.ErrUnsupported
	}
	request, err := wire.Expect[wire.FileData](w.stream)
	if err != nil {
		return err
	}
	defer w.bind(ctx)()
	if err := errors.Join(w.stream.SetReadDeadline(time.Time{}), w.send(wire.FileData{})); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	response := &fileWriter{w: w, unconsumed: make(chan struct{}, wire.FileWindow), gone: ctx.Done()}
	var background sync.WaitGroup
	defer background.Wait()
	defer w.stream.CancelRead(quic.StreamErrorCode(wire.CodeNone))
	background.Go(func() {
		defer cancel()
		response.receiveCredits()
	})
	if err := handler.ServeFiles(ctx, l.peer, request.Bytes, response); err != nil {
		return w.send(wire.RefusalOf(err))
	}
	return nil
}

// fileWriter writes the response on a KindFiles stream.
type fileWriter struct {
	w          *frameStream
	unconsumed chan struct{} // one element per message
	gone       <-chan struct{}
}

// receiveCredits returns when the reader leaves or credits more than was sent.
func (f *fileWriter) receiveCredits() {
	for {
		credit, err := wire.Expect[wire.FileCredit](f.w.stream)
		if err != nil || int(credit.Messages) > len(f.unconsumed) {
			return
		}
		for range credit.Messages {
			<-f.unconsumed
		}
	}
}

func (f *fileWriter) Write(p []byte) (n int, err error) {
	for part := range slices.Chunk(p, wire.MaxFileData) {
		select {
		case f.unconsumed <- struct{}{}:
		case <-f.gone:
			return n, ErrClosed
		}
		if err := f.w.send(wire.FileData{Bytes: part}); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}
