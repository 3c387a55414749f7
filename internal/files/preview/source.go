package preview

import (
	"cmp"
	"context"
	"errors"
	"io"
)

// Source calls start once with the size of a file, and writes its content to the result. A negative size means that it is
// not a regular file. It must return soon after ctx is done or a write fails.
type Source func(ctx context.Context, start func(size int64) io.Writer) error

// file reads from a Source, which advances only as far as it is read.
type file struct {
	size    int64
	content io.Reader
	failure error // of the source or the context, if a read has met one
	close   func()
}

// open runs source until it starts. The caller must close the result.
func open(ctx context.Context, source Source) (*file, error) {
	ctx, cancel := context.WithCancel(ctx)
	reader, writer := io.Pipe()
	context.AfterFunc(ctx, func() { writer.CloseWithError(ctx.Err()) })
	started := make(chan int64)
	var sourceErr error
	go func() {
		defer close(started)
		sourceErr = source(ctx, func(size int64) io.Writer {
			started <- size
			return writer
		})
		writer.CloseWithError(sourceErr)
	}()
	stop := func() {
		cancel()
		for range started { //nolint:revive // waits for the source to return
		}
	}
	size, ok := <-started
	if !ok || size < 0 {
		stop()
		if ok {
			return nil, ErrFormat
		}
		return nil, cmp.Or(sourceErr, ErrFormat)
	}
	return &file{size: size, content: io.LimitReader(reader, size), close: stop}, nil
}

func (f *file) Read(p []byte) (int, error) {
	n, err := f.content.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		f.failure = err
	}
	return n, err
}

// explain returns the reason why the file could not be read, or else err. A decoder may mistake it for a broken format.
func (f *file) explain(err error) error { return cmp.Or(f.failure, err) }
