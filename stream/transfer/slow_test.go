package transfer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// pipe is a connection to a target in the same process.
type pipe struct{ *io.PipeWriter }

func (p pipe) Cut()                { _ = p.CloseWithError(errBroke) }
func (pipe) Gone() <-chan struct{} { return nil }
func (pipe) Line() Line            { return Line{} }
func (pipe) Kind() Kind            { return QUIC }

// run is a transfer from a feed to a target that pauses after each chunk.
type run struct {
	*Source
	ended chan error
	got   bytes.Buffer
}

func follow(t *testing.T, f *Feed, pause time.Duration) *run {
	t.Helper()
	ctx, fail := context.WithCancelCause(t.Context())
	r, target := &run{ended: make(chan error, 1)}, NewTarget(new(sync.Pool))
	var err error
	r.Source, err = Follow(ctx, f, Config{Fail: fail, Dial: func(context.Context, Kind) (Conn, error) {
		from, to := io.Pipe()
		go func() { _ = from.CloseWithError(target.Receive(from)) }()
		return pipe{to}, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		if n, chunks, ok := r.All(); ok {
			_ = target.End(n, chunks) // the reader checks the outcome
		}
	}()
	go func() {
		for {
			raw, err := target.Next(ctx.Done())
			if err != nil {
				fail(nil)
				r.Wait()
				target.Close()
				r.ended <- errors.Join(context.Cause(ctx), err)
				return
			}
			r.got.Write(raw)
			time.Sleep(pause)
			taken, _, _ := target.State()
			if err := r.Acknowledge(taken); err != nil {
				t.Error(err)
			}
		}
	}()
	return r
}

func TestFeed_DropsSlowTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, data := NewFeed(slog.New(slog.DiscardHandler)), randomBytes(40<<20+1)
		f.spool = 4 << 20
		fast, slow, begun := follow(t, f, 0), follow(t, f, 3*time.Second), time.Now()
		if _, err := f.Write(data); err != nil {
			t.Fatal(err)
		}
		if err := f.End(); err != nil {
			t.Fatal(err)
		}
		if err := <-fast.ended; !errors.Is(err, io.EOF) || !bytes.Equal(fast.got.Bytes(), data) {
			t.Errorf("fast target received %d of %d bytes, %v", fast.got.Len(), len(data), err)
		}
		if took := time.Since(begun); took < maxBlockedTime || took > 3*maxBlockedTime {
			t.Errorf("took %v", took)
		}
		if err := <-slow.ended; !errors.Is(err, ErrBehind) {
			t.Errorf("slow target ended with %v, want ErrBehind", err)
		}
	})
}

func TestFeed_KeepsOnlyTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, data := NewFeed(slog.New(slog.DiscardHandler)), randomBytes(8<<20)
		f.spool = 1
		slow := follow(t, f, 3*time.Second)
		if _, err := f.Write(data); err != nil {
			t.Fatal(err)
		}
		if err := f.End(); err != nil {
			t.Fatal(err)
		}
		if err := <-slow.ended; !errors.Is(err, io.EOF) || !bytes.Equal(slow.got.Bytes(), data) {
			t.Errorf("%d bytes of %d, %v", slow.got.Len(), len(data), err)
		}
	})
}
