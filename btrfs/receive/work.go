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

// work holds the state of one call to Apply.
type work struct {
	rd    *sendstream.Reader
	o     Options
	id    Identity
	root  *os.File
	a     *applier
	track sendstream.Tracker
	last  sendstream.Position // position of the last checkpoint, or the starting position
	ended time.Time           // end of the last checkpoint, or the start time
	took  time.Duration       // duration of the last checkpoint
}

// begin creates the subvolume. Unless resuming, it reads the stream's identity from the first
// command.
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
	w.a.readClones = w.o.ReadClones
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
	if err := commandError(&c, w.o.Want.check(w.id)); err != nil {
		return nil, err
	}
	w.track.Add(&c)
	return begin(ctx, dir, w.o, w.id.Parent)
}

// all applies the rest of the stream and takes a checkpoint if it is interrupted.
func (w *work) all(ctx context.Context) error {
	defer w.a.close()
	err := w.commands(ctx)
	if err == nil {
		return w.a.drain()
	}
	if isInterrupted(err) {
		err = errors.Join(err, w.checkpoint())
	}
	return err
}

func (w *work) commands(ctx context.Context) error {
	var c sendstream.Command
	for {
		if ctx.Err() != nil {
			return &interruptedError{context.Cause(ctx)}
		}
		err := w.rd.Next(&c)
		if err == io.EOF { //nolint:errorlint // only an unwrapped io.EOF marks a complete stream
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

// save runs after each command. It syncs if the list of compressed extents is full, or else
// takes a checkpoint if one is due.
func (w *work) save(c *sendstream.Command) error {
	if w.a.compressed.isFull() {
		return w.a.compressed.writeOut(w.root)
	}
	unsaved := w.rd.Offset() - w.last.Bytes + w.a.cloned
	due := w.o.Checkpoint != nil && c.Type != sendstream.CmdEnd && unsaved >= w.o.pace.bytes
	if due && (w.o.pace.isOverdue(unsaved) || time.Since(w.ended) >= w.o.pace.pause(w.took)) {
		return w.checkpoint()
	}
	return nil
}

// checkpoint syncs the subvolume and calls Options.Checkpoint. It does nothing if there was no
// progress or a Position cannot represent the current state.
func (w *work) checkpoint() error {
	at, ok := w.track.Position()
	representable := ok && w.a.stubs == 0 // a checkpoint cannot record stubs
	if !representable || at == w.last || w.o.Checkpoint == nil {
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
	w.a.cloned = 0
	w.last, w.ended, w.took = at, time.Now(), time.Since(began)
	return nil
}

// interruptedError reports that a stream, valid so far, ended because its reader failed or the
// context was done.
type interruptedError struct{ err error }

func (e *interruptedError) Error() string { return e.err.Error() }
func (e *interruptedError) Unwrap() error { return e.err }

func isInterrupted(err error) bool {
	_, ok := errors.AsType[*interruptedError](err)
	return ok
}

// readError wraps a read error and marks it as an interruption unless the stream is invalid.
func readError(err error) error {
	err = fmt.Errorf("read stream: %w", err)
	if errors.Is(err, sendstream.ErrInvalid) {
		return err
	}
	return &interruptedError{err}
}

// A checkpoint is due once both checkpointBytes and checkpointEvery have passed since the last
// one. Checkpoints stall the stream, so the interval is also at least checkpointPauseFactor
// times the duration of the last one, which keeps the overhead below 3%. On a slow disk, a
// kill can therefore lose more than 5 s of work. A lost connection loses none, because it
// triggers a checkpoint.
const (
	checkpointBytes       = 64 << 20
	checkpointEvery       = 5 * time.Second
	checkpointPauseFactor = 33
)

// pace says how often checkpoints are taken.
type pace struct {
	bytes    int64 // minimum stream bytes between checkpoints
	every    time.Duration
	maxBytes int64 // see Spec.MaxUnsaved
}

func (p pace) isOverdue(unsaved int64) bool { return p.maxBytes > 0 && unsaved >= p.maxBytes }

// pause returns the minimum interval after a checkpoint of duration took.
func (p pace) pause(took time.Duration) time.Duration {
	return max(p.every, checkpointPauseFactor*took)
}
