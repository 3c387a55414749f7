package stream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// fanOut is a feed with a session from the first node to every other node.
type fanOut struct {
	*transfer.Feed
	outs    []*Outbound
	got     []*bytes.Buffer // data received by each target
	results []<-chan error  // result of each target
	cancels []context.CancelFunc
}

// newFanOut starts the sessions of a fanOut. It first calls change, which may replace a target's receiver.
func newFanOut(t *testing.T, f *testNet, change func()) *fanOut {
	t.Helper()
	n := &fanOut{Feed: transfer.NewFeed(slog.New(slog.DiscardHandler))}
	for _, b := range f.nodes[1:] {
		got := new(bytes.Buffer)
		n.got, n.results = append(n.got, got), append(n.results, b.receiveInto(got))
	}
	change()
	for _, b := range f.nodes[1:] {
		ctx, cancel := context.WithCancel(t.Context())
		out, _, err := f.nodes[0].Offer(ctx, b.id, testOffer())
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(out.Begin(ctx, wire.Begin{}), out.Follow(n.Feed)); err != nil {
			t.Fatal(err)
		}
		n.outs, n.cancels = append(n.outs, out), append(n.cancels, cancel)
	}
	return n
}

// close closes all sessions and aborts the feed.
func (n *fanOut) close() {
	for i, out := range n.outs {
		out.Close()
		n.cancels[i]()
	}
	n.Abort(ErrClosed)
}

// write writes all of data and ends the feed. Before each MiB it calls step.
func (n *fanOut) write(t *testing.T, data []byte, step func(mib int)) {
	t.Helper()
	for i := 0; i < len(data); i += mib {
		step(i / mib)
		if _, err := n.Write(data[i:min(i+mib, len(data))]); err != nil {
			t.Fatal(err)
		}
	}
	if err := n.End(); err != nil {
		t.Fatal(err)
	}
}

// committed checks that target i committed want.
func (n *fanOut) committed(t *testing.T, i int, want []byte) {
	t.Helper()
	if c, err := n.outs[i].End(t.Context()); err != nil || c.Bytes != int64(len(want)) {
		t.Errorf("target %d: committed %+v, %v", i, c, err)
	}
	if err := <-n.results[i]; err != nil || !bytes.Equal(n.got[i].Bytes(), want) {
		t.Errorf("target %d: %d bytes of %d, %v", i, n.got[i].Len(), len(want), err)
	}
}

func nothing()   {}
func noStep(int) {}

// The source's guard may take longer than the transfer.
func TestFeed_TargetCommitsOnlyAfterALateEnd(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		n := newFanOut(t, f, nothing)
		defer n.close()
		data := randomBytes(3*mib + 1)
		n.write(t, data, noStep)
		select {
		case err := <-n.results[0]:
			t.Fatalf("the target has finished before the end: %v", err)
		case <-time.After(2 * hangAfter):
		}
		n.committed(t, 0, data)
	})
}

func TestFeed_DeliversToAllSessions(t *testing.T) {
	for name, data := range map[string][]byte{"empty": nil, "some": append(randomBytes(2<<20), make([]byte, 1<<20+1)...)} {
		t.Run(name, func(t *testing.T) {
			onNet(t, 4, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				n := newFanOut(t, f, nothing)
				defer n.close()
				n.write(t, data, noStep)
				for i := range n.outs {
					n.committed(t, i, data)
				}
			})
		})
	}
}

//test:full
//test:race
func TestFeed_SurvivesFailedSession(t *testing.T) {
	data := randomBytes(4 << 20)
	ends := map[string]func(f *testNet, n *fanOut){
		"target dies":    func(f *testNet, _ *fanOut) { f.nodes[2].stop() },
		"source cancels": func(_ *testNet, n *fanOut) { n.cancels[1]() },
		"source closes":  func(_ *testNet, n *fanOut) { n.outs[1].Close() },
		"source aborts":  func(_ *testNet, n *fanOut) { n.outs[1].Abort(wire.IO, "enough") },
		"target refuses": func(*testNet, *fanOut) {},
		"connection is cut": func(f *testNet, _ *fanOut) {
			f.nodes[2].Disconnect(f.nodes[0].id, wire.CodeRemoved, "removed")
		},
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			onNet(t, 4, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				n := newFanOut(t, f, func() {
					if name == "target refuses" {
						f.nodes[2].receive = refuseAfter(1 << 20)
					}
				})
				defer n.close()
				n.write(t, data, func(mib int) {
					if mib == 2 {
						end(f, n)
					}
				})
				n.committed(t, 0, data)
				n.committed(t, 2, data)
				if c, err := n.outs[1].End(t.Context()); err == nil {
					t.Errorf("committed %+v", c)
				}
			})
		})
	}
}

// refuseAfter returns a receiver that refuses the run after reading the given number of bytes.
func refuseAfter(bytes int64) func(context.Context, *Inbound) {
	return func(ctx context.Context, in *Inbound) {
		_ = in.Have(ctx, wire.Have{})
		_, _ = in.Begin(ctx)
		_, _ = io.CopyN(io.Discard, goAhead(ctx, in), bytes)
		_ = in.Refuse(ctx, wire.Refusal{Code: wire.NoSpace, Text: "full"})
	}
}

func TestFeed_FailsWithoutSessions(t *testing.T) {
	onNet(t, 3, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		n := newFanOut(t, f, nothing)
		defer n.close()
		n.outs[0].Close()
		n.cancels[1]()
		var err error
		for err == nil {
			_, err = n.Write(randomBytes(mib))
		}
		if n.End() == nil || !strings.Contains(err.Error(), "no target is left") {
			t.Errorf("write: %v", err)
		}
	})
}

func TestFeed_AbortEndsSessions(t *testing.T) {
	onNet(t, 3, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		n := newFanOut(t, f, nothing)
		defer n.close()
		if _, err := n.Write(make([]byte, 3<<20+1)); err != nil {
			t.Fatal(err)
		}
		why := errors.New("the share is gone")
		n.Abort(why)
		if _, err := n.Write([]byte{1}); !errors.Is(err, why) {
			t.Errorf("write: %v", err)
		}
		if err := n.End(); !errors.Is(err, why) {
			t.Errorf("end of the feed: %v", err)
		}
		for _, out := range n.outs {
			if _, err := out.End(t.Context()); !errors.Is(err, why) {
				t.Errorf("end: %v", err)
			}
		}
	})
}

func TestFeed_EndIsFinal(t *testing.T) {
	onNet(t, 3, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		data := randomBytes(3 << 20)
		n := newFanOut(t, f, nothing)
		defer n.close()
		n.write(t, data, noStep)
		n.Abort(errors.New("too late"))
		if _, err := n.Write([]byte{1}); !errors.Is(err, wire.ErrMisuse) {
			t.Errorf("write: %v", err)
		}
		if err := n.End(); !errors.Is(err, wire.ErrMisuse) {
			t.Errorf("second end: %v", err)
		}
		n.committed(t, 0, data)
		n.committed(t, 1, data)
	})
}
