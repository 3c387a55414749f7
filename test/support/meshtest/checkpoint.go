package meshtest

import (
	"bytes"
	"context"
	"io"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

// Checkpoints adds resumable receives to an in-memory pool. It is safe for concurrent use.
type Checkpoints struct {
	*btrfstest.Fake
	Most atomic.Int64 // maximum checkpoint offset in bytes; 0 disables checkpoints

	Mu          sync.Mutex
	Begun       map[btrfs.UUID]streamPrefix // by snapshot
	ResumeCount int                         // number of resumed receives
}

// streamPrefix is the applied prefix of an interrupted stream.
type streamPrefix struct {
	receive.Checkpoint
	stream []byte
	of     [2]string // source and share
}

func (c *Checkpoints) Checkpoints(_ context.Context, source, share string) (all []receive.Checkpoint, err error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	for _, b := range c.Begun {
		if b.of == [2]string{source, share} {
			all = append(all, b.Checkpoint)
		}
	}
	return all, nil
}

// Unfinished is like [receive.Target.Unfinished].
func (c *Checkpoints) Unfinished(context.Context) (all []receive.Unfinished, err error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	for _, b := range c.Begun {
		all = append(all, b.unfinished())
	}
	return all, nil
}

// DiscardUnfinished is like [receive.Target.DiscardUnfinished].
func (c *Checkpoints) DiscardUnfinished(_ context.Context, u receive.Unfinished) error {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	maps.DeleteFunc(c.Begun, func(_ btrfs.UUID, b streamPrefix) bool { return b.unfinished() == u })
	return nil
}

func (b streamPrefix) unfinished() receive.Unfinished {
	return receive.NewUnfinished(b.of[0], b.of[1], b.Checkpoint)
}

// Receive applies a stream. When resuming, it prepends the prefix saved at the checkpoint.
func (c *Checkpoints) Receive(ctx context.Context, s receive.Spec, r io.Reader) (receive.Received, error) {
	if c.Most.Load() == 0 || s.NoCheckpoints {
		return c.Fake.Receive(ctx, s, r)
	}
	var came bytes.Buffer
	skipped := int64(0)
	if !s.From.IsZero() {
		before := c.take(s.Snapshot)
		n, err := io.CopyN(io.Discard, r, streamHead)
		if err != nil {
			return receive.Received{}, err
		}
		skipped = int64(len(before)) - n
		r = io.MultiReader(bytes.NewReader(before), r)
	}
	c.Mu.Lock()
	maps.DeleteFunc(c.Begun, func(_ btrfs.UUID, b streamPrefix) bool { return b.of == [2]string{s.Source, s.Share} })
	c.Mu.Unlock()
	got, err := c.Fake.Receive(ctx, s, io.TeeReader(r, &came))
	got.StreamBytes, got.ResumedBytes = got.StreamBytes-skipped, s.From.Bytes
	if err != nil {
		c.keep(s, came.Bytes())
	}
	return got, err
}

// streamHead is the size of the send stream header in bytes.
const streamHead = 17

func (c *Checkpoints) take(snapshot btrfs.UUID) []byte {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.ResumeCount++
	return c.Begun[snapshot].stream
}

// keep saves a checkpoint for an interrupted stream.
func (c *Checkpoints) keep(s receive.Spec, stream []byte) {
	rd := sendstream.NewReader(bytes.NewReader(stream), sendstream.Limits{})
	at := sendstream.TrackFrom(sendstream.Position{})
	var last sendstream.Position
	for cmd := (sendstream.Command{}); rd.Next(&cmd) == nil && rd.Offset() <= c.Most.Load(); {
		at.Add(&cmd)
		if here, ok := at.Position(); ok {
			last = here
		}
	}
	if last.IsZero() {
		return
	}
	c.Mu.Lock()
	defer c.Mu.Unlock()
	of := receive.Identity{Snapshot: s.Snapshot, CTransID: s.CTransID, Parent: s.Parent}
	c.Begun[s.Snapshot] = streamPrefix{
		receive.Checkpoint{At: last, Identity: of, Made: time.Now()}, stream[:last.Bytes], [2]string{s.Source, s.Share},
	}
}

// Age makes all checkpoints older.
func (c *Checkpoints) Age(by time.Duration) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	for id, b := range c.Begun {
		b.Made = b.Made.Add(-by)
		c.Begun[id] = b
	}
}
