package stream

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/stream/wire"
)

// refusedWith opens a stream on l, writes b and returns the code it is
// refused with, or -1 if it is not refused within a second.
func refusedWith(t *testing.T, l *link, b []byte) int {
	t.Helper()
	s, err := l.conn.OpenUniStream()
	if err != nil {
		t.Fatal(err)
	}
	defer s.CancelWrite(0)
	if _, err := s.Write(b); err != nil {
		t.Fatal(err)
	}
	select {
	case <-s.Context().Done():
	case <-time.After(time.Second):
		return -1
	}
	refused, ok := errors.AsType[*quic.StreamError](context.Cause(s.Context()))
	if !ok || !refused.Remote {
		t.Fatalf("stream ended with %v", context.Cause(s.Context()))
	}
	return int(refused.ErrorCode)
}

func TestLane_RequiresReadySession(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		proceed, begun := make(chan struct{}), make(chan struct{})
		b.receive = func(ctx context.Context, in *Inbound) {
			_ = in.Have(ctx, wire.Have{})
			_, _ = in.Begin(ctx)
			close(begun)
			<-proceed
			_ = in.Go(ctx)
			<-ctx.Done()
		}
		out, _, err := a.Offer(t.Context(), b.id, testOffer())
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		if err := out.send(t.Context(), wire.Begin{}); err != nil {
			t.Fatal(err)
		}
		<-begun
		check := func(what string, header []byte, want int) {
			t.Helper()
			if got := refusedWith(t, out.link, header); got != want {
				t.Errorf("%s: code %d, want %d", what, got, want)
			}
		}
		check("before go", wire.LaneHeader(out.offer.Token), int(wire.CodeUnknown))
		close(proceed)
		<-out.granted
		check("unknown token", wire.LaneHeader(wire.Bytes16{1}), int(wire.CodeUnknown))
		check("other protocol", slices.Concat([]byte{9}, wire.LaneHeader(out.offer.Token)[1:]), int(wire.CodeProtocol))
		otherKind := slices.Concat([]byte{1, byte(wire.KindQuery)}, wire.LaneHeader(out.offer.Token)[2:])
		check("other kind", otherKind, int(wire.CodeProtocol))
		check("valid header", wire.LaneHeader(out.offer.Token), -1)
	})
}

func TestServe_RejectsUnexpectedStreamKind(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		if _, err := a.Query(t.Context(), b.id, wire.Query{Kind: wire.QueryInfo}); err != nil {
			t.Fatal(err)
		}
		l := a.conns.best(b.id)
		for _, kind := range []wire.StreamKind{wire.KindGreet, wire.KindPair, wire.KindLane, 99} {
			_, err := exchange[wire.Answer](t.Context(), l, kind, wire.Query{})
			if _, ok := errors.AsType[*wire.ProtocolError](err); !ok {
				t.Errorf("kind %d: %v", kind, err)
			}
		}
		if _, err := a.Query(t.Context(), b.id, wire.Query{Kind: wire.QueryInfo}); err != nil {
			t.Errorf("the connection did not survive: %v", err)
		}
	})
}

func TestServe_IncompleteHeaderTimesOut(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		a, b := f.nodes[0], f.nodes[1]
		if _, err := a.Query(t.Context(), b.id, wire.Query{Kind: wire.QueryInfo}); err != nil {
			t.Fatal(err)
		}
		w, err := openFrameStream(t.Context(), a.conns.best(b.id), wire.KindQuery)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.stream.Write([]byte{wire.StreamMark}); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		_, err = w.receive()
		if took := time.Since(start); err == nil || took > headerTimeout+time.Second {
			t.Errorf("%v after %v", err, took)
		}
		w.abandon(wire.CodeCancelled)
	})
}
