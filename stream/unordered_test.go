package stream

import (
	"context"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/stream/wire"
)

// randomMessage returns a well-formed message, regardless of the protocol state.
func randomMessage(random *rand.Rand) wire.Message {
	snapshot := testSnapshot()
	all := []wire.Message{
		wire.Hello{Protocol: wire.Protocol()},
		testOffer(),
		wire.Begin{Unchanged: true, Snapshot: snapshot},
		wire.Have{StreamVersion: 2, Snapshots: []wire.Held{{UUID: snapshot}}},
		wire.Begin{EstimateBytes: random.Int64()},
		wire.Begin{Parent: btrfs.UUID{1}, From: "x"},
		wire.Progress{},
		wire.Progress{Applied: random.Int64(), Chunks: random.Uint64N(3)},
		wire.End{},
		wire.End{Bytes: 5, Chunks: random.Uint64()},
		wire.Committed{Snapshot: snapshot},
		wire.Refusal{Code: wire.Busy},
		wire.Abort{Code: wire.Cancelled},
		wire.Query{Kind: uint8(random.IntN(4))},
		wire.Answer{},
		wire.Join{},
		wire.JoinAnswer{},
		wire.Stored{},
		wire.Confirmed{},
		wire.RecordPage{},
		wire.RecordPage{Records: [][]byte{{1}}},
	}
	return all[random.IntN(len(all))]
}

// sendRandomMessages sends a few random messages and may then close the stream.
func sendRandomMessages(seed uint64, w *frameStream) {
	random := rand.New(rand.NewPCG(seed, 1))
	for range random.IntN(6) {
		if w.send(randomMessage(random)) != nil {
			return // the peer cancelled the stream
		}
	}
	if random.IntN(2) == 0 {
		w.finish()
	}
}

// runFaultyTarget serves a run correctly up to a step chosen by seed, then sends random messages.
func runFaultyTarget(ctx context.Context, seed uint64, in *Inbound) {
	if seed%4 > 0 && in.Have(ctx, wire.Have{StreamVersion: 2}) != nil {
		return
	}
	if seed%4 > 1 {
		if _, err := in.Begin(ctx); err != nil {
			return
		}
	}
	if seed%4 > 2 && in.Go(ctx) != nil {
		return
	}
	sendRandomMessages(seed, in.wire)
}

// runFaultySource drives a run correctly up to a step chosen by seed, then sends random messages.
func runFaultySource(ctx context.Context, seed uint64, from, to *node) {
	out, _, err := from.Offer(ctx, to.id, testOffer())
	if err != nil {
		return
	}
	defer out.Close()
	if seed%3 > 0 && out.Begin(ctx, wire.Begin{EstimateBytes: 5}) != nil {
		return
	}
	if seed%3 > 1 {
		_, _ = out.Write([]byte("hello")) // delivery does not matter
	}
	sendRandomMessages(seed, out.wire)
}

func TestEndpoint_SurvivesMessagesInAnyOrder(t *testing.T) {
	onNet(t, 2, time.Millisecond, func(t *testing.T, f *testNet) {
		t.Helper()
		var turn atomic.Uint64
		bad, good := f.nodes[0], f.nodes[1]
		good.receive = func(ctx context.Context, in *Inbound) { _ = receiveAll(ctx, in, io.Discard) }
		bad.receive = func(ctx context.Context, in *Inbound) { runFaultyTarget(ctx, turn.Add(1), in) }
		for seed := range uint64(300) {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			if l, _, err := bad.link(ctx, good.id); err == nil {
				if w, err := openFrameStream(ctx, l, wire.StreamKind(seed%11)); err == nil {
					sendRandomMessages(seed, w)
				}
			}
			runFaultySource(ctx, seed, bad, good)
			_, _ = good.sendAll(ctx, bad, []byte("hello"), wire.Begin{EstimateBytes: 5}) // may fail
			cancel()
		}
		if err := query(t, good, bad); err != nil {
			t.Error(err)
		}
	})
}
