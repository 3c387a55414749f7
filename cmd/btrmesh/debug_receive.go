package main

import (
	"context"
	"errors"
	"io"
	"os/signal"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/cmd/btrmesh/internal/unpack"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
)

func debugReceiveCommand() leaf {
	return leaf{
		name: "receive",
		args: []string{"DIR"}, local: true, run: runDebugReceive,
		flags: []cli.Flag{flagFile.define("read from `FILE` instead of stdin", "f")},
		help: commandDoc{
			summary:  "Create read-only snapshots from a stream, like btrfs receive",
			examples: []string{"sudo btrmesh debug receive /mnt/backup -f tuesday.stream"},
		},
	}
}

// receiveResult is the JSON output of debug receive for one snapshot.
type receiveResult struct {
	Path         string     `json:"path"`
	Kind         string     `json:"kind"`
	UUID         btrfs.UUID `json:"uuid"`
	ReceivedUUID btrfs.UUID `json:"received_uuid"`
	Bytes        int64      `json:"bytes"` // length of the stream
	TookMS       int64      `json:"took_ms"`
}

// runDebugReceive receives each stream in the input. A snapshot is durable once it has been reported,
// even if a later one fails.
func runDebugReceive(s *session) error {
	ctx, stop := signal.NotifyContext(s.ctx, syscall.SIGHUP) // clean up after a dropped SSH connection too
	defer stop()
	s.ctx = ctx
	input, err := s.openInput(s.text(flagFile))
	if err != nil {
		return err
	}
	defer input.Close() //nolint:errcheck // opened for reading
	if err := s.needRoot(); err != nil {
		return err
	}
	pool, err := poolAt(s.arg(0))
	if err != nil {
		return err
	}
	defer pool.Close() //nolint:errcheck // opened for reading
	return receiveError(ctx, unpack.EachStream(input, func(stream io.Reader) error {
		began := time.Now()
		snapshot, err := unpack.Receive(ctx, pool, stream)
		if err != nil {
			return err
		}
		r := receiveResult{
			Path: snapshot.Path, Kind: streamKind(snapshot.Parent), UUID: snapshot.UUID,
			ReceivedUUID: snapshot.ReceivedUUID, Bytes: snapshot.Bytes, TookMS: time.Since(began).Milliseconds(),
		}
		return s.printResult("debug.receive", r, "✓ "+r.Path+" received: "+s.streamSummary(r.Kind, r.Bytes, r.TookMS))
	}))
}

// receiveError gives an error of debug receive its code and exit status.
func receiveError(ctx context.Context, err error) error {
	const discarded = "The incomplete snapshot was discarded."
	if exists, ok := errors.AsType[*unpack.ExistsError](err); ok {
		return codeSubvolumeExists.errorf("%s exists already and was left untouched.", exists.Path).
			Hint(hint.Shell("sudo mv -nT %s %s", exists.Path, exists.Path+".old"))
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return problem.Errorf(problem.CodeInterrupted, "interrupted. %s", discarded)
	case errors.Is(err, receive.ErrNoParent):
		return codeNoParent.errorf("the stream builds on a snapshot that is not here, not read-only or modified: %v.", err).
			Fact("receive that snapshot first, or send a full stream")
	case errors.Is(err, sendstream.ErrInvalid):
		return codeBadStream.errorf("the stream is truncated or invalid: %v. %s", err, discarded)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return problem.Errorf(problem.CodeNoSpace, "the file system is full: %v. %s", err, discarded)
	}
	return err
}
