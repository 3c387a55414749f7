package transfer

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"slices"
	"sync"
	"testing"

	"btrmesh/stream/wire"
)

// chunks encodes numbered raw chunks of one byte each.
func chunks(numbers ...uint64) []byte {
	var b []byte
	for _, n := range numbers {
		raw := []byte{byte(n)}
		b = appendHeader(b, header{number: n, raw: 1, encoded: 1, sum: castagnoli(raw)})
		b = append(b, raw...)
	}
	return b
}

// drain calls Next until it fails and returns the data read.
func (t *Target) drain() (got []byte, err error) {
	for {
		raw, err := t.Next(nil)
		if err != nil {
			return got, err
		}
		got = append(got, raw...)
	}
}

func TestTarget_ReordersChunks(t *testing.T) {
	in := NewTarget(new(sync.Pool))
	lanes := [][]byte{chunks(2, 3, 15), chunks(4, 5, 14, 2), chunks(1, 0), chunks(6, 7, 8, 9, 10, 11, 12, 13)}
	for _, lane := range lanes {
		if err := in.Receive(bytes.NewReader(lane)); err != nil {
			t.Fatal(err)
		}
	}
	if err := in.End(16, 16); err != nil {
		t.Fatal(err)
	}
	got, err := in.drain()
	if err != io.EOF || len(got) != 16 || !slices.IsSorted(got) { //nolint:errorlint // Next returns io.EOF itself
		t.Fatalf("%d chunks, %v: %v", len(got), err, got)
	}
	if err := in.Receive(bytes.NewReader(chunks(0, 15))); err != nil {
		t.Errorf("duplicates of consumed chunks: %v", err)
	}
}

func TestTarget_RejectsOutOfRangeChunks(t *testing.T) {
	cases := map[string]struct {
		lane  []byte
		total uint64
	}{
		"too many":          {chunks(0, 1, 2), 2},
		"beyond the window": {chunks(0, windowSize), windowSize + 1},
		"far beyond":        {chunks(1 << 60), 1<<60 + 1},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			in := NewTarget(new(sync.Pool))
			err := in.Receive(bytes.NewReader(c.lane))
			if err == nil {
				err = in.End(0, c.total)
			}
			if !errors.Is(err, wire.ErrBadStream) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestTarget_TruncatedChunkIsNotProtocolError(t *testing.T) {
	whole := chunks(0)
	for n := 1; n < len(whole); n++ {
		err := NewTarget(new(sync.Pool)).Receive(bytes.NewReader(whole[:n]))
		if errors.Is(err, wire.ErrBadStream) || err == nil {
			t.Errorf("after %d bytes: %v", n, err)
		}
	}
}

// FuzzLane passes arbitrary data connection input to Receive.
func FuzzLane(f *testing.F) {
	f.Add(chunks(0, 1, 1, 5))
	f.Add(chunks(windowSize))
	f.Fuzz(func(t *testing.T, lane []byte) {
		in := NewTarget(new(sync.Pool))
		_ = in.Receive(bytes.NewReader(lane))
		if taken, _, _ := in.State(); taken != 0 {
			t.Errorf("%d chunks consumed without a call to Next", taken)
		}
	})
}

// A faulty source may withhold the first chunk forever and leave a partial chunk on every connection.
func TestTarget_MemoryIsBounded(t *testing.T) {
	in, before := NewTarget(new(sync.Pool)), heap()
	for n := uint64(1); n < windowSize; n++ {
		h := appendHeader(nil, header{number: n, raw: maxChunk, encoded: maxChunk})
		if err := in.Receive(io.MultiReader(bytes.NewReader(h), bytes.NewReader(make([]byte, maxChunk)))); err != nil {
			t.Fatal(err)
		}
	}
	var all sync.WaitGroup
	defer all.Wait()
	for range MaxConns + 2 {
		r, w := io.Pipe()
		all.Go(func() { _ = in.Receive(r) })
		if _, err := w.Write(append(appendHeader(nil, header{raw: maxChunk, encoded: maxChunk}), 1)); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = w.Close() }()
	}
	if kept := heap() - before; kept > 40<<20 {
		t.Errorf("%d MiB", kept>>20)
	}
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
