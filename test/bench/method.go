package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
)

// method is one of the implementations that a benchmark compares.
type method struct {
	name  string // row label; the receive benchmark uses part instead
	part  part
	stock bool // a baseline rather than the present btrmesh
	ready func(ctx context.Context, s *source, target *volume) (*trial, error)
}

// trial is one prepared run of a method. The preparation is not measured.
type trial struct {
	run      func(ctx context.Context) error // returns when all data is on disk
	end      func() error                    // optional cleanup
	pids     []int                           // long-running processes whose CPU time counts
	wire     func(ctx context.Context) (int64, error)
	waitIdle func(ctx context.Context) error // optional; waits for child processes to exit, untimed
}

// part is the stage of replication being measured.
type part string

// The parts, in the order of the table.
const (
	partPipe    part = "send | receive"
	partReceive part = "receive alone"
	partSend    part = "send alone"
)

func methods() []method {
	return []method{
		{part: partPipe, stock: true, ready: onVolume(stockPipe)},
		{part: partPipe, ready: onVolume(ourPipe)},
		{part: partReceive, stock: true, ready: onVolume(stockReceive)},
		{part: partReceive, ready: onVolume(ourReceive)},
		{part: partSend, ready: onVolume(func(ctx context.Context, s *source, _ *volume) error {
			return s.send(ctx, io.Discard)
		})},
	}
}

// onVolume returns the ready function for a method whose only preparation is to receive the parent
// snapshot on the target.
func onVolume(
	run func(ctx context.Context, s *source, target *volume) error,
) func(context.Context, *source, *volume) (*trial, error) {
	return func(ctx context.Context, s *source, target *volume) (*trial, error) {
		return &trial{run: func(ctx context.Context) error { return run(ctx, s, target) }}, s.receiveBase(ctx, target)
	}
}

// stockPipe runs `btrfs send | btrfs receive` and syncs the target.
func stockPipe(ctx context.Context, s *source, target *volume) error {
	err := pipeline(exec.CommandContext(ctx, "btrfs", s.stockSend()...),
		exec.CommandContext(ctx, "btrfs", "-q", "receive", target.pool.Path()))
	if err != nil {
		return err
	}
	return target.pool.SyncFS()
}

// pipeline runs commands connected by kernel pipes, as a shell does.
func pipeline(commands ...*exec.Cmd) error {
	var started []*exec.Cmd
	var ends []io.Closer
	var errs []error
	var messages bytes.Buffer
	for i, cmd := range commands {
		if i+1 < len(commands) {
			r, w, err := os.Pipe()
			if err != nil {
				errs = append(errs, err)
				break
			}
			cmd.Stdout, commands[i+1].Stdin = w, r
			ends = append(ends, r, w)
		} else {
			cmd.Stderr = &messages // the last command is the first to notice a failure
		}
		errs = append(errs, cmd.Start())
		started = append(started, cmd)
	}
	for _, end := range ends {
		errs = append(errs, end.Close())
	}
	for _, cmd := range started {
		if cmd.Process == nil {
			continue
		}
		if err := cmd.Wait(); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", strings.Join(cmd.Args, " "), err))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%w %s", err, messages.String())
	}
	return nil
}

// stockReceive runs `btrfs receive -f` and syncs the target.
func stockReceive(ctx context.Context, s *source, target *volume) error {
	out, err := exec.CommandContext(ctx, "btrfs", "-q", "receive", "-f", s.stream, target.pool.Path()).CombinedOutput()
	if err != nil {
		return fmt.Errorf("btrfs receive: %w: %s", err, out)
	}
	return target.pool.SyncFS()
}

// ourPipe sends and receives as the daemon does, with checkpoints and a durable commit, but without
// the network.
func ourPipe(ctx context.Context, s *source, target *volume) error {
	r, w := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		err := s.send(ctx, w)
		sent <- errors.Join(err, w.CloseWithError(err)) // nil closes with io.EOF
	}()
	err := s.receive(ctx, target, r, s.measured())
	return errors.Join(err, r.CloseWithError(err), <-sent)
}

func ourReceive(ctx context.Context, s *source, target *volume) error {
	return s.receiveFile(ctx, target, s.stream, s.measured())
}

// receiveBase receives the parent snapshot on target if the data set is incremental.
func (s *source) receiveBase(ctx context.Context, target *volume) error {
	if !s.isIncrement() {
		return nil
	}
	return s.receiveFile(ctx, target, s.base, s.request(s.first, btrfs.UUID{}))
}

// receiveFile receives the stream stored at path with btrmesh's receiver.
func (s *source) receiveFile(ctx context.Context, target *volume, path string, r btrfs.SendRequest) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	return s.receive(ctx, target, file, r)
}

// receive commits the stream of a request.
func (s *source) receive(ctx context.Context, target *volume, stream io.Reader, r btrfs.SendRequest) error {
	snap := s.first
	if r.Snapshot == s.second.UUID {
		snap = s.second
	}
	_, err := receive.NewTarget(target.pool, slog.New(slog.DiscardHandler)).Receive(ctx,
		receive.Spec{
			Source: "BENCHBENCHBENCH", SourceName: "bench", Share: shareName, Task: "bench", Run: snap.ID,
			Snapshot: snap.UUID, CTransID: snap.CTransID, Taken: time.Now(), Parent: r.Parent,
		}, stream)
	return errors.Join(err, target.pool.SyncFS())
}
