package transfer

import (
	"bytes"
	"log/slog"
	"slices"
	"testing"
)

func TestTrial_LevelFor(t *testing.T) {
	text, random := trial{cost: 4, ratio: 0.25}, trial{cost: 0.5, ratio: 1}
	for name, c := range map[string]struct {
		trial
		pace float64
		want level
	}{
		"unknown link":        {text, 0, levelFast},
		"text at 10 Gbit/s":   {text, 0.8, levelNone},
		"text at 1 Gbit/s":    {text, 8, levelFast},
		"text at 20 Mbit/s":   {text, 400, levelStrong},
		"slow processor":      {trial{cost: 50, ratio: 0.25}, 400, levelFast},
		"random at 1 Gbit/s":  {random, 8, levelNone},
		"random at 20 Mbit/s": {random, 400, levelFast},
	} {
		if got := c.levelFor(c.pace); got != c.want {
			t.Errorf("%s: level %d, want %d", name, got, c.want)
		}
	}
}

func TestFeed_CompressesTextAfterRandomData(t *testing.T) {
	f := NewFeed(slog.New(slog.DiscardHandler))
	if err := f.follow(&Source{feed: f, pace: 100}); err != nil {
		t.Fatal(err)
	}
	random, text := randomBytes(maxChunk), bytes.Repeat([]byte("one row\n"), maxChunk/8)
	for i, randomPart := range []int{maxChunk, maxChunk / 2, 0, maxChunk, 0} {
		raw := slices.Concat(random[:randomPart], text[randomPart:])
		if got := len(f.packed(&chunk{number: uint64(i), data: append(f.block(), raw...)})); got > randomPart+4096 {
			t.Errorf("chunk %d has %d random bytes and takes %d", i, randomPart, got)
		}
	}
}
