package mesh

import (
	"bytes"
	"context"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/btrfstest"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/state"
)

// checkpoints adds resumable receives to an in-memory pool. It is safe for concurrent use.
type checkpoints struct {
	*btrfstest.Fake
	most atomic.Int64 // maximum checkpoint offset in bytes; 0 disables checkpoints

	mu          sync.Mutex
	begun       map[btrfs.UUID]streamPrefix // by snapshot
	resumeCount int                         // number of resumed receives
}

// streamPrefix is the applied prefix of an interrupted stream.
type streamPrefix struct {
	receive.Checkpoint
	stream []byte
	of     [2]string // source and share
}

func (c *checkpoints) Checkpoints(_ context.Context, source, share string) (all []receive.Checkpoint, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.begun {
		if b.of == [2]string{source, share} {
			all = append(all, b.Checkpoint)
		}
	}
	return all, nil
}

// corrupt changes every checkpoint's fingerprint so that it no longer matches its stream.
func (c *checkpoints) corrupt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, b := range c.begun {
		b.At.Fingerprint[0]++
		c.begun[id] = b
	}
}

// Receive applies a stream. When resuming, it prepends the prefix saved at the checkpoint.
func (c *checkpoints) Receive(ctx context.Context, s receive.Spec, r io.Reader) (receive.Received, error) {
	if c.most.Load() == 0 {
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
	c.mu.Lock()
	maps.DeleteFunc(c.begun, func(_ btrfs.UUID, b streamPrefix) bool { return b.of == [2]string{s.Source, s.Share} })
	c.mu.Unlock()
	got, err := c.Fake.Receive(ctx, s, io.TeeReader(r, &came))
	got.StreamBytes, got.ResumedBytes = got.StreamBytes-skipped, s.From.Bytes
	if err != nil {
		c.keep(s, came.Bytes())
	}
	return got, err
}

// streamHead is the size of the send stream header in bytes.
const streamHead = 17

func (c *checkpoints) take(snapshot btrfs.UUID) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.resumeCount++
	return c.begun[snapshot].stream
}

func (c *checkpoints) resumed() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.resumeCount
}

// keep saves a checkpoint for an interrupted stream.
func (c *checkpoints) keep(s receive.Spec, stream []byte) {
	rd := sendstream.NewReader(bytes.NewReader(stream), sendstream.Limits{})
	at := sendstream.TrackFrom(sendstream.Position{})
	var last sendstream.Position
	for cmd := (sendstream.Command{}); rd.Next(&cmd) == nil && rd.Offset() <= c.most.Load(); {
		at.Add(&cmd)
		if here, ok := at.Position(); ok {
			last = here
		}
	}
	if last.IsZero() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	of := receive.Identity{Snapshot: s.Snapshot, CTransID: s.CTransID, Parent: s.Parent}
	c.begun[s.Snapshot] = streamPrefix{
		receive.Checkpoint{At: last, Identity: of}, stream[:last.Bytes], [2]string{s.Source, s.Share},
	}
}

// withInterruptedFanout interrupts the first run to two targets at the same checkpoint, calls between, lets the
// runs resume and calls test.
func withInterruptedFanout(t *testing.T, between func(to []*member), test func(a *member, to []*member, tasks []string)) {
	t.Helper()
	withFanout(t, 2, 60, func(a *member) {
		throttledShare(256 << 10)(a)
		for _, m := range a.cluster.nodes {
			m.volume.kept.most.Store(1 << 20)
		}
		a.restart() // reopens the pool
	}, func(_ *cluster, a *member, to []*member, tasks []string) {
		time.Sleep(7 * time.Second)
		a.switchService(false)
		a.restart()
		between(to)
		time.Sleep(time.Minute) // the tasks have different retry times
		a.switchService(true)
		time.Sleep(20 * time.Second)
		test(a, to, tasks)
	})
}

func TestCheckpoint_RunsResumeTogether(t *testing.T) {
	withInterruptedFanout(t, func([]*member) {}, func(a *member, to []*member, tasks []string) {
		for i, m := range to {
			m.wantReplicaOf(a, "photos")
			second := a.run(state.Send, tasks[i], 2)
			if m.volume.kept.resumed() != 1 || second.ResumedBytes == 0 ||
				!slices.Equal(second.Together, withoutTask(tasks, tasks[i])) {
				a.t.Errorf("the second run of %s: %+v", tasks[i], second)
			}
		}
		if got := a.sends(); got != 2 {
			a.t.Errorf("%d sends, want one interrupted and one resumed", got)
		}
	})
}

func TestCheckpoint_MismatchRestartsRun(t *testing.T) {
	skipIfRace(t)
	withInterruptedFanout(t, func(to []*member) {
		for _, m := range to {
			m.volume.kept.corrupt()
		}
	}, func(a *member, to []*member, tasks []string) {
		time.Sleep(time.Minute)
		for i, m := range to {
			m.wantReplicaOf(a, "photos")
			if second := a.run(state.Send, tasks[i], 2); second.State != state.Done || second.ResumedBytes != 0 {
				a.t.Errorf("run 2 of %s = %+v, want a success from the beginning", tasks[i], second)
			}
		}
		if got := a.sends(); got < 3 {
			a.t.Errorf("%d sends, want one interrupted, one mismatched and one complete", got)
		}
	})
}
