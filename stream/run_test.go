package stream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

const (
	latency = 5 * time.Millisecond
	mib     = 1 << 20 // also the size of a full chunk

	chunkHead = 21 // size of a chunk header in bytes
)

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(b)
	return b
}

func TestRun_DeliversAndCommits(t *testing.T) {
	data := map[string][]byte{
		"empty":          nil,
		"one byte":       {1},
		"one chunk":      randomBytes(mib),
		"incompressible": randomBytes(20<<20 + 17),
		"compressible":   bytes.Repeat([]byte("all work and no play makes jack a dull boy\n"), 500_000),
	}
	for name, want := range data {
		t.Run(name, func(t *testing.T) {
			onNet(t, 2, latency, func(t *testing.T, f *testNet) {
				t.Helper()
				var got bytes.Buffer
				result := f.nodes[1].receiveInto(&got)
				c, err := f.nodes[0].sendAll(t.Context(), f.nodes[1], want, wire.Begin{Snapshot: testSnapshot()})
				if err != nil {
					t.Fatal(err)
				}
				if err := <-result; err != nil {
					t.Fatal(err)
				}
				if c.Snapshot != testSnapshot() || c.Bytes != int64(len(want)) || !bytes.Equal(got.Bytes(), want) {
					t.Errorf("committed %+v, %d bytes arrived of %d", c, got.Len(), len(want))
				}
			})
		})
	}
}

func TestRun_StatsMatchOnBothSides(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		stats := make(chan Stats, 1)
		b.receive = func(ctx context.Context, in *Inbound) {
			if err := receiveAll(ctx, in, io.Discard); err != nil {
				t.Error(err)
			}
			stats <- in.Stats()
		}
		out, _ := begin(t, a, b)
		defer out.Close()
		if _, err := out.Write(make([]byte, 10<<20)); err != nil {
			t.Fatal(err)
		}
		if _, err := out.End(t.Context()); err != nil {
			t.Fatal(err)
		}
		s, r := out.Stats(), <-stats
		if s.RawBytes != 10<<20 || r.RawBytes != s.RawBytes || s.Conns != 2 {
			t.Errorf("source %+v, target %+v", s, r)
		}
		if s.DataBytes != r.DataBytes || s.DataBytes > 1<<20 {
			t.Errorf("data bytes %d and %d of 10 MiB zeros", s.DataBytes, r.DataBytes)
		}
		if out.Applied() != 10<<20 {
			t.Errorf("applied %d", out.Applied())
		}
	})
}

// begin opens a session from a to b and begins it, failing the test on error.
func begin(t *testing.T, a, b *node) (*Outbound, wire.Have) {
	t.Helper()
	out, have, err := a.Offer(t.Context(), b.id, testOffer())
	if err != nil {
		t.Fatal(err)
	}
	if err := out.Begin(t.Context(), wire.Begin{}); err != nil {
		t.Fatal(err)
	}
	return out, have
}

func TestRun_UnchangedSendsNoData(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		held := []wire.Held{{UUID: testSnapshot(), CTransID: 99, Run: 6, Taken: time.Now().UTC()}}
		b.receive = func(ctx context.Context, in *Inbound) {
			if in.Peer() != a.id || in.PeerName() != "nas-0" || in.Offer().Share != "photos" {
				t.Errorf("offer of %s %q: %+v", in.Peer(), in.PeerName(), in.Offer())
			}
			err := in.Have(ctx, wire.Have{Snapshots: held})
			b, more := in.Begin(ctx)
			err = errors.Join(err, more, in.Commit(ctx, wire.Committed{Received: time.Now()}))
			if err != nil || !b.Unchanged {
				t.Errorf("begin is %+v, %v", b, err)
			}
		}
		out, have, err := a.Offer(t.Context(), b.id, testOffer())
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		if !slices.Equal(have.Snapshots, held) {
			t.Errorf("have %+v", have)
		}
		if err := out.Begin(t.Context(), wire.Begin{Snapshot: testSnapshot(), Unchanged: true}); err != nil {
			t.Fatal(err)
		}
		c, err := out.End(t.Context())
		if err != nil || !c.Unchanged || out.Stats().DataBytes != 0 {
			t.Errorf("committed %+v, %v, %+v", c, err, out.Stats())
		}
	})
}

func TestRun_SmallUsesControlConnection(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		result := b.receiveInto(new(bytes.Buffer))
		if _, err := a.sendAll(t.Context(), b, randomBytes(1000), wire.Begin{EstimateBytes: 1000}); err != nil {
			t.Fatal(err)
		}
		if err := <-result; err != nil {
			t.Fatal(err)
		}
		if n := len(b.conns.of(a.id)); n != 1 {
			t.Errorf("%d connections", n)
		}
	})
}

func TestRun_LargeWaitsForDataConnection(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		var got bytes.Buffer
		result := b.receiveInto(&got)
		out, _ := begin(t, a, b)
		defer out.Close()
		for a.conns.add(newTestLink(b.id, true)) == nil { //nolint:revive // fills the registry up
		}
		want := randomBytes(3 << 20)
		if _, err := out.Write(want); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if sent := out.Stats().DataBytes; sent != 0 {
			t.Errorf("%d bytes went over the control connection", sent)
		}
		for _, l := range a.conns.of(b.id) {
			if l.conn == nil {
				a.conns.remove(l)
			}
		}
		out.mustDeliver(t, nil, nil, nil)
		if err := <-result; err != nil || !bytes.Equal(got.Bytes(), want) {
			t.Errorf("%d bytes, %v", got.Len(), err)
		}
	})
}

// newTestLink returns a registry entry without a connection.
func newTestLink(peer certs.ID, dialled bool) *link {
	return &link{peer: peer, dialled: dialled, since: time.Now()}
}
