package stream

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// failingConn is a data connection that breaks in the middle of a Write.
type failingConn struct {
	transfer.Conn
	left int // bytes remaining before the failure
}

func (b *failingConn) Write(p []byte) (int, error) {
	if len(p) <= b.left {
		b.left -= len(p)
		return b.Conn.Write(p)
	}
	n, _ := b.Conn.Write(p[:b.left])
	b.Cut()
	return n, fmt.Errorf("cut after %d bytes: %w", n, ErrLost)
}

// beginOn is like begin, but wraps each data connection with change. serial numbers the connections from 0.
func beginOn(t *testing.T, a, b *node, change func(serial int, c transfer.Conn) transfer.Conn) *Outbound {
	t.Helper()
	out, _ := begin(t, a, b)
	var opened atomic.Int64
	out.open = func(ctx context.Context, kind transfer.Kind) (transfer.Conn, error) {
		c, err := out.dial(ctx, kind)
		if err != nil {
			return nil, err
		}
		return change(int(opened.Add(1))-1, c), nil
	}
	return out
}

//test:full
func TestRun_SurvivesBreakWithinChunk(t *testing.T) {
	const whole = chunkHead + mib
	data := randomBytes(3 << 20)
	for _, at := range []int{0, 1, chunkHead - 1, chunkHead, chunkHead + 1, mib / 2, whole - 1, whole, whole + 1} {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				var got bytes.Buffer
				result := f.nodes[1].receiveInto(&got)
				out := beginOn(t, f.nodes[0], f.nodes[1], func(serial int, c transfer.Conn) transfer.Conn {
					if serial < 3 {
						return &failingConn{c, at}
					}
					return c
				})
				defer out.Close()
				out.mustDeliver(t, data, result, &got)
				if s := out.Stats(); s.Replaced == 0 {
					t.Errorf("%+v", s)
				}
			})
		})
	}
}

// mustDeliver writes data and checks that the target commits. If result is not nil, it also checks
// the target's result and that got contains data.
func (o *Outbound) mustDeliver(t *testing.T, data []byte, result <-chan error, got *bytes.Buffer) {
	t.Helper()
	if _, err := o.Write(data); err != nil {
		t.Fatal(err)
	}
	if _, err := o.End(t.Context()); err != nil {
		t.Fatal(err)
	}
	if result == nil {
		return
	}
	if err := <-result; err != nil || !bytes.Equal(got.Bytes(), data) {
		t.Errorf("%d bytes of %d, %v", got.Len(), len(data), err)
	}
}

func TestRun_SurvivesRepeatedConnectionLoss(t *testing.T) {
	const rounds = 5
	kill := map[string]func(*laneSet, *node, certs.ID){
		"by the source": func(s *laneSet, _ *node, _ certs.ID) { s.cut() },
		"by the target": func(_ *laneSet, target *node, source certs.ID) {
			for _, l := range target.conns.of(source) {
				if l.greeted.Load() == nil {
					l.close(wire.CodeFailed, "test")
				}
			}
		},
	}
	for name, kill := range kill {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				var got bytes.Buffer
				a, b := f.nodes[0], f.nodes[1]
				result, set := b.receiveInto(&got), new(laneSet)
				out := beginOn(t, a, b, set.add)
				defer out.Close()
				data := randomBytes((rounds + 1) << 20)
				for i := range rounds {
					if _, err := out.Write(data[i<<20 : (i+1)<<20]); err != nil {
						t.Fatal(err)
					}
					time.Sleep(3 * time.Second / 2)
					kill(set, b, a.id)
				}
				out.mustDeliver(t, data[rounds<<20:], nil, nil)
				if err := <-result; err != nil || !bytes.Equal(got.Bytes(), data) {
					t.Errorf("%d bytes of %d, %v", got.Len(), len(data), err)
				}
				if s := out.Stats(); s.Replaced < rounds || s.Conns > transfer.MaxConns {
					t.Errorf("%+v", s)
				}
			})
		})
	}
}

// laneSet records every data connection opened.
type laneSet struct {
	mu   sync.Mutex
	open []transfer.Conn
}

func (s *laneSet) add(_ int, c transfer.Conn) transfer.Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = append(s.open, c)
	return c
}

func (s *laneSet) cut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.open {
		c.Cut()
	}
}

func TestInbound_LimitsLanes(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		var got bytes.Buffer
		result := f.nodes[1].receiveInto(&got)
		out, _ := begin(t, f.nodes[0], f.nodes[1])
		defer out.Close()
		data := randomBytes(3 << 20)
		if _, err := out.Write(data[:1]); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		refused := 0
		for range transfer.MaxConns + spareLanes {
			s, err := out.link.conn.OpenUniStream()
			if err != nil {
				t.Fatal(err)
			}
			defer s.CancelWrite(0)
			if _, err := s.Write(wire.LaneHeader(out.offer.Token)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
			if s.Context().Err() != nil {
				refused++
			}
		}
		if refused != out.Stats().Conns {
			t.Errorf("%d refused", refused)
		}
		out.mustDeliver(t, data[1:], nil, nil)
		if err := <-result; err != nil || !bytes.Equal(got.Bytes(), data) {
			t.Errorf("%d bytes, %v", got.Len(), err)
		}
	})
}

func TestOutbound_RejectsInvalidProgress(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		ended := make(chan error, 1)
		f.nodes[1].receive = func(ctx context.Context, in *Inbound) {
			_ = in.Have(ctx, wire.Have{})
			_, _ = in.Begin(ctx)
			_ = in.Go(ctx)
			time.Sleep(time.Second) // let the source start
			_ = in.wire.send(wire.Progress{Chunks: 1 << 40})
			<-ctx.Done()
			ended <- in.cause()
		}
		out, _ := begin(t, f.nodes[0], f.nodes[1])
		if _, err := out.End(t.Context()); !errors.Is(err, wire.ErrBadStream) {
			t.Errorf("source got %v", err)
		}
		out.Close()
		if err := <-ended; !errors.Is(err, &wire.Refusal{Code: wire.BadStream}) {
			t.Errorf("target got %v", err)
		}
	})
}
