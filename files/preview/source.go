package preview

import (
	"cmp"
	"context"
	"errors"
	"io"

	"btrmesh/btrfs/snapshot/readahead"
)

// Source calls start once, and writes the content of a file to the result. It must return soon after ctx is done or a
// write fails.
type Source func(ctx context.Context, start func(Info) io.Writer) error

// Info describes the file of a Source.
type Info struct {
	SizeBytes int64  // negative if it is not a regular file
	Version   string // identifies its content among all files; may be empty
}

// file reads from a Source, which advances only as far as it is read.
type file struct {
	Info
	content io.Reader
	failure error // of the source or the context, if a read has met one
	close   func()
}

// open runs source until it starts. The caller must close the result.
func open(ctx context.Context, source Source) (*file, error) {
	ctx, cancel := context.WithCancel(readahead.OnDemand(ctx))
	reader, writer := io.Pipe()
	context.AfterFunc(ctx, func() { writer.CloseWithError(ctx.Err()) })
	started := make(chan Info)
	var sourceErr error
	go func() {
		defer close(started)
		sourceErr = source(ctx, func(info Info) io.Writer {
			started <- info
			return writer
		})
		writer.CloseWithError(sourceErr)
	}()
	stop := func() {
		cancel()
		for range started { //nolint:revive // waits for the source to return
		}
	}
	info, hasStarted := <-started
	if !hasStarted {
		stop()
		return nil, cmp.Or(sourceErr, ErrFormat)
	}
	if info.SizeBytes < 0 {
		stop()
		return nil, ErrFormat
	}
	return &file{Info: info, content: io.LimitReader(reader, info.SizeBytes), close: stop}, nil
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
