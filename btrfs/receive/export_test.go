package receive

import (
	"context"
	"io"
	"os"
	"time"

	"btrmesh/btrfs/sendstream"
)

// Steps lists, in order, the points at which Kill can stop a receive.
var Steps = []string{"staged", "half applied", "applied", "described", "sealed", "renamed"}

// Kill receives up to and including step, then stops without cleanup, as kill -9 would.
func (t *Target) Kill(ctx context.Context, step string, s Spec, stream []byte) error {
	r, err := t.stage(&s)
	if err != nil {
		return err
	}
	defer r.simulateKill()
	for _, do := range []struct {
		step string
		do   func() error
	}{
		{"staged", func() error { return nil }},
		{"half applied", func() error { return r.half(ctx, stream) }},
		{"applied", func() error { return r.whole(ctx, stream) }},
		{"described", func() error { return r.saveSidecar(Replica{}) }},
		{"sealed", r.seal},
		{"renamed", r.move},
	} {
		if err := do.do(); err != nil || do.step == step {
			return err
		}
	}
	return nil
}

// Abandon receives until the stream fails, then drops everything as kill -9 would.
func (t *Target) Abandon(ctx context.Context, s Spec, stream io.Reader) error {
	r, err := t.stage(&s)
	if err != nil {
		return err
	}
	defer t.unclaim(r.name)
	defer r.simulateKill()
	replica, _, err := t.Find(ctx, s.Source, s.Share)
	if err != nil {
		return err
	}
	return r.apply(ctx, replica, stream)
}

// simulateKill closes the run's files without any other cleanup.
func (r *run) simulateKill() {
	if r.applied != nil {
		release(r.applied.Root)
	}
	release(r.dir)
	release(r.incoming)
}

// half applies half of the stream and ignores the resulting error.
func (r *run) half(ctx context.Context, stream []byte) error {
	err := r.replay(ctx, stream[:len(stream)/2])
	if err == nil {
		return io.ErrNoProgress
	}
	return nil
}

// whole discards the subvolume left by half and applies the complete stream.
func (r *run) whole(ctx context.Context, stream []byte) error {
	if err := r.target.discard(r.dir, dataName); err != nil {
		return err
	}
	return r.replay(ctx, stream)
}

func (r *run) replay(ctx context.Context, stream []byte) error {
	replica, _, err := r.target.Find(ctx, r.spec.Source, r.spec.Share)
	if err != nil {
		return err
	}
	return r.apply(ctx, replica, newSlowReader(stream))
}

// ReceiveAround receives a stream and calls meanwhile between sealing and committing.
func (t *Target) ReceiveAround(ctx context.Context, s Spec, stream []byte, meanwhile func()) (Received, error) {
	replica, _, err := t.Find(ctx, s.Source, s.Share)
	if err != nil {
		return Received{}, err
	}
	r, err := t.stage(&s)
	if err != nil {
		return Received{}, err
	}
	defer r.close()
	for _, do := range []func() error{
		func() error { return r.replay(ctx, stream) },
		func() error { return r.saveSidecar(Replica{}) },
		r.seal,
	} {
		if err := do(); err != nil {
			return Received{}, err
		}
	}
	meanwhile()
	return r.commit(ctx, replica)
}

func (r *run) move() error {
	share, err := r.target.pool.Dir(replicasName, r.spec.SourceName, escape(r.spec.Share))
	if err != nil {
		return err
	}
	defer release(share)
	_, err = r.rename(share)
	return err
}

// slowReader returns at most 4 KiB per read.
type slowReader struct{ rest []byte }

func newSlowReader(stream []byte) io.Reader { return &slowReader{stream} }

func (s *slowReader) Read(p []byte) (int, error) {
	if len(s.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(p[:min(len(p), 4096)], s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// ApplyPlain is Apply on a kernel without encoded writes.
func ApplyPlain(ctx context.Context, dir *os.File, rd *sendstream.Reader, o Options) error {
	w := work{rd: rd, o: o}
	if err := w.begin(ctx, dir); err != nil {
		return err
	}
	defer release(w.root)
	w.a.plain = true
	return w.all(ctx)
}

// MaxDirs is how many directories are held open.
const MaxDirs = maxDirs

// SetPace sets the minimum stream bytes and time between checkpoints.
func (t *Target) SetPace(bytes int64, every time.Duration) { t.pace = pace{bytes: bytes, every: every} }

// SweepAt sweeps incoming/ as if the current time were now.
func (t *Target) SweepAt(ctx context.Context, now time.Time) (did []string, err error) {
	s := sweep{Target: t, now: now}
	err = s.incoming(ctx)
	return s.done, err
}

// CheckpointName is the name of a checkpoint on disk.
func CheckpointName(c Checkpoint) string { return checkpointName(c.At, c.Identity) }

// StagingName is the name of a directory in incoming/.
var StagingName = stagingName
