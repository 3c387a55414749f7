package backendtest

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"btrmesh/internal/throttle"
	"btrmesh/vault/backend"
)

// Suite tests the contract of backend.Backend. Each call of open returns an empty backend.
func Suite(t *testing.T, open func(t *testing.T) backend.Backend) {
	t.Helper()
	tests := map[string]func(*testing.T, backend.Backend){
		"RoundTrip": testRoundTrip,
		"Ranges":    testRanges,
		"Missing":   testMissing,
		"Replace":   testReplace,
		"List":      testList,
		"Cancelled": testCancelled,
		"Throttled": testThrottled,
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { test(t, open(t)) })
	}
}

func handleOf(kind backend.Kind, content string) backend.Handle {
	if kind == backend.Config {
		return backend.Handle{Kind: kind}
	}
	sum := sha256.Sum256([]byte(content))
	return backend.Handle{Kind: kind, Name: hex.EncodeToString(sum[:])}
}

func expect(t *testing.T, operation string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: got error %v, want %v", operation, err, want)
	}
}

func expectRange(t *testing.T, b backend.Backend, h backend.Handle, offset int64, want string) {
	t.Helper()
	buf := make([]byte, len(want))
	expect(t, "load", b.Load(t.Context(), h, offset, buf), nil)
	if string(buf) != want {
		t.Errorf("%s holds %q at %d, want %q", h.Path(), buf, offset, want)
	}
}

func expectFile(t *testing.T, b backend.Backend, h backend.Handle, want string) {
	t.Helper()
	size, err := b.Size(t.Context(), h)
	if err != nil || size != int64(len(want)) {
		t.Errorf("%s has %d bytes (%v), want %d", h.Path(), size, err, len(want))
	}
	expectRange(t, b, h, 0, want)
}

func testRoundTrip(t *testing.T, b backend.Backend) {
	t.Helper()
	for _, kind := range []backend.Kind{backend.Config, backend.Key, backend.Lock, backend.Snapshot, backend.Index, backend.Pack} {
		content := "content of " + string(kind)
		h := handleOf(kind, content)
		buf := []byte(content)
		expect(t, "save", b.Save(t.Context(), h, buf), nil)
		clear(buf) // the backend must not retain it
		expectFile(t, b, h, content)
		expect(t, "remove", b.Remove(t.Context(), h), nil)
		_, err := b.Size(t.Context(), h)
		expect(t, "size after remove", err, fs.ErrNotExist)
	}
}

func testRanges(t *testing.T, b backend.Backend) {
	t.Helper()
	const content = "0123456789"
	h := handleOf(backend.Pack, content)
	expect(t, "save", b.Save(t.Context(), h, []byte(content)), nil)
	expectRange(t, b, h, 0, "0")
	expectRange(t, b, h, 3, "3456")
	expectRange(t, b, h, 9, "9")
	expect(t, "load across the end", b.Load(t.Context(), h, 8, make([]byte, 3)), io.ErrUnexpectedEOF)
	expect(t, "load after the end", b.Load(t.Context(), h, 20, make([]byte, 1)), io.ErrUnexpectedEOF)
}

func testMissing(t *testing.T, b backend.Backend) {
	t.Helper()
	h := handleOf(backend.Pack, "missing")
	expect(t, "load", b.Load(t.Context(), h, 0, make([]byte, 1)), fs.ErrNotExist)
	expect(t, "remove", b.Remove(t.Context(), h), nil)
	expect(t, "list", b.List(t.Context(), backend.Pack, func(backend.Info) error { return fs.ErrExist }), nil)
}

func testReplace(t *testing.T, b backend.Backend) {
	t.Helper()
	h := handleOf(backend.Index, "good")
	expect(t, "save", b.Save(t.Context(), h, []byte("damaged")), nil)
	expect(t, "save again", b.Save(t.Context(), h, []byte("good")), nil)
	expectFile(t, b, h, "good")
}

func testList(t *testing.T, b backend.Backend) {
	t.Helper()
	want := map[string]int64{}
	var saves sync.WaitGroup
	for i := range 20 {
		content := strings.Repeat(strconv.Itoa(i), i+1)
		h := handleOf(backend.Pack, content)
		want[h.Name] = int64(len(content))
		saves.Go(func() { expect(t, "save", b.Save(t.Context(), h, []byte(content)), nil) })
	}
	saves.Wait()
	expect(t, "save", b.Save(t.Context(), handleOf(backend.Index, "other"), []byte("other")), nil)
	got := map[string]int64{}
	err := b.List(t.Context(), backend.Pack, func(info backend.Info) error {
		got[info.Name] += info.Size
		return nil
	})
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("listed %v (%v), want %v", got, err, want)
	}
	visits := 0
	err = b.List(t.Context(), backend.Pack, func(backend.Info) error {
		visits++
		return io.ErrClosedPipe
	})
	if !errors.Is(err, io.ErrClosedPipe) || visits != 1 {
		t.Errorf("a failing visitor was called %d times, and List returned %v", visits, err)
	}
}

func testCancelled(t *testing.T, b backend.Backend) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	h := handleOf(backend.Pack, "content")
	expect(t, "save", b.Save(ctx, h, []byte("content")), context.Canceled)
	expect(t, "load", b.Load(ctx, h, 0, make([]byte, 1)), context.Canceled)
	expect(t, "list", b.List(ctx, backend.Pack, func(backend.Info) error { return nil }), context.Canceled)
}

func testThrottled(t *testing.T, b backend.Backend) {
	t.Helper()
	const content = "passes the throttle"
	var sent atomic.Int64
	h := handleOf(backend.Pack, content)
	expect(t, "save", b.Save(throttle.WithObserver(t.Context(), sent.Store), h, []byte(content)), nil)
	if got := sent.Load(); got != int64(len(content)) {
		t.Errorf("%d bytes passed throttle.Upload, want %d", got, len(content))
	}
}
