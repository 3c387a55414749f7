package transfer

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestFeed_SendsPartialChunkWhenIdle(t *testing.T) { synctest.Test(t, testPartialChunks) }

func testPartialChunks(t *testing.T) {
	f := NewFeed(slog.New(slog.DiscardHandler))
	if err := f.follow(&Source{feed: f}); err != nil {
		t.Fatal(err)
	}
	for i, step := range []struct{ idle, write, chunks int }{
		{1, minPartialChunk - headBytes - 1, 0},
		{1, 1, 1},
		{0, minPartialChunk, 1},
		{0, maxChunk - minPartialChunk, 2},
		{1, 4 * minPartialChunk, 3},
	} {
		f.idle = step.idle
		if _, err := f.Write(make([]byte, step.write)); err != nil {
			t.Fatal(err)
		}
		if got := int(f.next()); got != step.chunks {
			t.Errorf("step %d: %d chunks submitted, want %d", i, got, step.chunks)
		}
	}
	for _, want := range []uint64{3, 4} {
		if _, err := f.Write([]byte{0}); err != nil || f.next() != want {
			t.Errorf("slow stream: %d chunks submitted, want %d; %v", f.next(), want, err)
		}
		time.Sleep(maxChunkAge)
	}
}

func TestFeed_KeepsChunksSmallWhileProbing(t *testing.T) {
	s, _ := sentTo(t)
	s.RTT = 5 * highRTT
	if got := s.feed.chunkSize(); got != smallChunk {
		t.Errorf("chunks of %d bytes on QUIC, want %d", got, smallChunk)
	}
	s.join(idle{on: TCP})
	if got := s.feed.chunkSize(); got != maxChunk {
		t.Errorf("chunks of %d bytes on TCP, want %d", got, maxChunk)
	}
}
