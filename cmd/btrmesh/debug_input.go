package main

import (
	"context"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

// openInput opens the file at path, or stdin if path is empty.
func (s *session) openInput(path string) (io.ReadCloser, error) {
	if path == "" {
		return s.stdin()
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, pathError(path, err)
	}
	return &streamInput{ctx: s.ctx, file: file}, nil
}

func (s *session) stdin() (io.ReadCloser, error) {
	file, ok := s.in.(*os.File)
	if !ok {
		return io.NopCloser(s.in), nil
	}
	if term.IsTerminal(int(file.Fd())) {
		return nil, problem.Usage("cannot read a stream from a terminal.").
			Hint(hint.DebugReceive.For(s.arg(0)).Redirected("< FILE"))
	}
	return &streamInput{ctx: s.ctx, file: file}, nil
}

// streamInput is a file whose blocked Read returns soon after ctx is cancelled.
type streamInput struct {
	ctx  context.Context //nolint:containedctx // Read takes no context
	file *os.File
}

// pollEvery is the interval, in milliseconds, at which a blocked Read checks its context.
const pollEvery = 200

// Read waits for data, the end of the file or cancellation.
func (i *streamInput) Read(b []byte) (int, error) {
	fds := []unix.PollFd{{Fd: int32(i.file.Fd()), Events: unix.POLLIN}}
	for i.ctx.Err() == nil {
		ready, err := unix.Poll(fds, pollEvery)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return 0, &os.PathError{Op: "poll", Path: i.file.Name(), Err: err}
		}
		if ready > 0 {
			return i.file.Read(b)
		}
	}
	return 0, context.Cause(i.ctx)
}

// Close closes the file.
func (i *streamInput) Close() error { return i.file.Close() }
