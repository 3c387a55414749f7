package stream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go/testutils/simnet"

	"btrmesh/stream/wire"
)

func TestWatchdog_Stuck(t *testing.T) {
	moving := wire.Progress{Applied: 1 << 20, Chunks: 3, Bytes: 4 << 20}
	starved, header, slow := moving, moving, moving
	starved.Starved, header.Starved = true, true
	header.Bytes += chunkHead
	slow.Bytes += stallBytes
	checking := starved
	checking.Checked = 1
	for name, c := range map[string]struct {
		then  wire.Progress
		after time.Duration
		done  bool // no data is pending
		want  error
	}{
		"no data":                 {starved, stallAfter, false, ErrStalled},
		"no data, before timeout": {starved, stallAfter - 1, false, nil},
		"only headers":            {header, stallAfter, false, ErrStalled},
		"partial chunk":           {slow, stallAfter, false, nil},
		"nothing was sent":        {starved, time.Hour, true, nil},
		"slow target":             {moving, hangAfter - 1, false, nil},
		"hung target":             {moving, hangAfter, false, ErrHung},
		"target reads back":       {checking, hangAfter, false, nil},
		"target advances":         {wire.Progress{Applied: 2 << 20, Chunks: 3, Bytes: 4 << 20}, hangAfter, false, nil},
	} {
		var m watchdog
		begun := time.Unix(1e9, 0)
		if err := m.stuck(begun, moving, true); err != nil {
			t.Errorf("%s: %v at once", name, err)
		}
		if err := m.stuck(begun.Add(c.after), c.then, !c.done); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

//test:full
func TestRun_SlowTargetAppliesBackpressure(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		resume := make(chan struct{})
		result := make(chan error, 1)
		b.receive = func(ctx context.Context, in *Inbound) {
			_ = in.Have(ctx, wire.Have{})
			_, _ = in.Begin(ctx)
			r := goAhead(ctx, in)
			<-resume
			n, err := io.Copy(io.Discard, r)
			if err == nil {
				err = in.Commit(ctx, wire.Committed{Bytes: n})
			}
			result <- err
		}
		before := heap()
		out, _ := begin(t, a, b)
		defer out.Close()
		const size = 100 << 20
		sent := make(chan error, 1)
		go func() {
			chunk := randomBytes(mib)
			var err error
			for n := 0; n < size && err == nil; n += len(chunk) {
				_, err = out.Write(chunk)
			}
			sent <- err
		}()
		time.Sleep(5 * time.Minute) // a slow target must not trigger stallAfter
		synctest.Wait()
		if taken := out.Stats().RawBytes; taken > 32<<20 {
			t.Errorf("buffered %d MiB while the target was not reading", taken>>20)
		}
		if grown := heap() - before; grown > 100<<20 {
			t.Errorf("the heap grew by %d MiB for both ends", grown>>20)
		}
		close(resume)
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		if c, err := out.End(t.Context()); err != nil || c.Bytes != size {
			t.Errorf("committed %+v, %v", c, err)
		}
		if err := <-result; err != nil {
			t.Error(err)
		}
	})
}

// Large packets are dropped, as on a path whose MTU has shrunk. Small control packets still pass,
// so no connection times out.
func TestWatchdog_AbortsStalledRun(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		result := b.receiveInto(new(bytes.Buffer))
		out, _ := begin(t, a, b)
		if _, err := out.Write(randomBytes(10 << 20)); err != nil {
			t.Fatal(err)
		}
		f.set(func() { f.drop = func(p simnet.Packet) bool { return len(p.Data) > 1000 } })
		start := time.Now()
		var err error
		for err == nil {
			_, err = out.Write(randomBytes(mib))
		}
		took := time.Since(start)
		if !errors.Is(err, ErrStalled) || took < stallAfter || took > stallAfter+3*time.Second {
			t.Errorf("%v after %v", err, took)
		}
		out.Close()
		if err := <-result; !errors.Is(err, &wire.Refusal{Code: wire.IO}) {
			t.Errorf("target got %v", err)
		}
	})
}

func TestRun_SurvivesShortOutage(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		var got bytes.Buffer
		result := b.receiveInto(&got)
		out, _ := begin(t, a, b)
		defer out.Close()
		for i := range 20 {
			if i == 10 {
				f.set(func() { f.drop = func(simnet.Packet) bool { return true } })
				time.AfterFunc(4*time.Second, func() { f.set(func() { f.drop = nil }) })
			}
			if _, err := out.Write(randomBytes(mib)); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := out.End(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := <-result; err != nil || got.Len() != 20<<20 {
			t.Errorf("%d bytes, %v", got.Len(), err)
		}
	})
}
