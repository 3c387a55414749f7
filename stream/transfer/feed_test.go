package transfer

import (
	"log/slog"
	"testing"
)

func TestFeed_SendsPartialChunkWhenIdle(t *testing.T) {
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
}
