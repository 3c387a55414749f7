package receive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
)

// work is one stream being applied.
type work struct {
	rd    *sendstream.Reader
	o     Options
	id    Identity
	root  *os.File
	a     *applier
	track sendstream.Tracker
	last  sendstream.Position // where there is nothing to gain yet, or of the last checkpoint
	ended time.Time           // when the last checkpoint was taken, or the work begun
	took  time.Duration       // to take it
}

// begin makes the subvolume and reads the first command if it says what the
// stream is.
func (w *work) begin(ctx context.Context, dir *os.File) error {
	var err error
	if w.o.Base != nil {
		w.id = w.o.Want
		w.root, err = copyOf(dir, w.o.Name, w.o.Base)
	} else {
		w.root, err = w.first(ctx, dir)
	}
	if err != nil {
		return err
	}
	made, err := btrfs.Info(w.root)
	if err != nil {
		release(w.root)
		return err
	}
	w.a = newApplier(w.root, w.o.Parent, w.id, w.rd.Charge)
	w.a.sources.other = w.o.OpenClone
	w.a.compressed.since = made.Generation
	if w.o.Base == nil && w.o.Stubs != 0 {
		if err := w.a.removeStubs(w.o.Stubs); err != nil {
			w.a.close()
			release(w.root)
			return err
		}
	}
	w.last, _ = w.track.Position()
	w.ended = time.Now()
	return nil
}

func (w *work) first(ctx context.Context, dir *os.File) (*os.File, error) {
	var c sendstream.Command
	if err := w.rd.Next(&c); err != nil {
		return nil, readError(err)
	}
	w.id = identityOf(&c)
	if err := blame(&c, w.o.Want.check(w.id)); err != nil {
		return nil, err
	}
	w.track.Add(&c)
	return begin(ctx, dir, w.o, w.id.Parent)
}

// all applies the stream to its end. If it is cut off, what was applied is worth
// a checkpoint.
func (w *work) all(ctx context.Context) error {
	defer w.a.close()
	err := w.commands(ctx)
	if err == nil {
		return w.a.drain()
	}
	if isCut(err) {
		err = errors.Join(err, w.checkpoint())
	}
	return err
}

func (w *work) commands(ctx context.Context) error {
	var c sendstream.Command
	for {
		if ctx.Err() != nil {
			return &cutError{context.Cause(ctx)}
		}
		err := w.rd.Next(&c)
		if err == io.EOF { //nolint:errorlint // only the bare one means a whole stream
			return nil
		}
		if err != nil {
			return readError(err)
		}
		if err := w.a.apply(&c); err != nil {
			return err
		}
		w.track.Add(&c)
		if w.o.Progress != nil {
			w.o.Progress(w.rd.Offset())
		}
		if err := w.save(&c); err != nil {
			return err
		}
	}
}

// save takes a checkpoint after c if it is time to.
func (w *work) save(c *sendstream.Command) error {
	if w.a.compressed.isFull() {
		return w.a.compressed.writeOut(w.root)
	}
	due := w.o.Checkpoint != nil && c.Type != sendstream.CmdEnd && w.rd.Offset()-w.last.Bytes >= w.o.pace.bytes
	if due && time.Since(w.ended) >= w.o.pace.pause(w.took) {
		return w.checkpoint()
	}
	return nil
}

// checkpoint tells of the present state, unless nothing was applied since the
// last one or a position cannot describe it.
func (w *work) checkpoint() error {
	at, ok := w.track.Position()
	if !ok || at == w.last || w.o.Checkpoint == nil || w.a.stubs != 0 { // it would not tell of the stubs
		return nil
	}
	began := time.Now()
	if err := w.a.drain(); err != nil {
		return err
	}
	if err := w.a.compressed.writeOut(w.root); err != nil {
		return err
	}
	w.o.Checkpoint(w.root, at)
	w.last, w.ended, w.took = at, time.Now(), time.Since(began)
	return nil
}

// cutError says that a stream ended though nothing is wrong with it so far: its
// source failed, or the receiver was told to stop.
type cutError struct{ err error }

func (e *cutError) Error() string { return e.err.Error() }
func (e *cutError) Unwrap() error { return e.err }

func isCut(err error) bool {
	_, cut := errors.AsType[*cutError](err)
	return cut
}

// readError tells a failed source from a bad stream.
func readError(err error) error {
	err = fmt.Errorf("read stream: %w", err)
	if errors.Is(err, sendstream.ErrInvalid) {
		return err
	}
	return &cutError{err}
}

// A checkpoint is taken whenever both have passed since the last one: bytes of
// stream and time. Taking one holds the stream up, so after a slow one the pause
// is longer: for each part of the time that goes by in them, checkpointShare go by
// between them, which keeps them below 3 %. A kill on a slow disk may so cost more
// than 5 s of work; a lost connection costs none, as a checkpoint is taken then.
const (
	checkpointBytes = 64 << 20
	checkpointEvery = 5 * time.Second
	checkpointShare = 33
)

// pace says how often checkpoints are taken.
type pace struct {
	bytes int64 // of stream
	every time.Duration
}

// pause is the least time between two of them, of which the first took so long.
func (p pace) pause(took time.Duration) time.Duration { return max(p.every, checkpointShare*took) }
