package transfer

import (
	"bytes"
	"encoding/hex"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/quick"

	"github.com/klauspost/compress/zstd"

	"btrmesh/stream/wire"
)

func TestHeader_RoundTrip(t *testing.T) {
	h := header{number: 1 << 40, encoding: encodingZstd, raw: maxChunk, encoded: 12345, sum: 0xdeadbeef}
	got, err := parseHeader(appendHeader(nil, h))
	if err != nil || got != h {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestParseHeader_RejectsOutOfRange(t *testing.T) {
	for name, h := range map[string]header{
		"encoding":        {encoding: 2, raw: 1, encoded: 1},
		"no bytes":        {},
		"too many bytes":  {raw: maxChunk + 1, encoded: 1, encoding: encodingZstd},
		"grown":           {raw: 10, encoded: 11, encoding: encodingZstd},
		"raw but shorter": {raw: 10, encoded: 9},
		"no payload":      {raw: 10, encoding: encodingZstd},
	} {
		if _, err := parseHeader(appendHeader(nil, h)); !errors.Is(err, wire.ErrBadStream) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := parseHeader(make([]byte, headBytes-1)); !errors.Is(err, wire.ErrBadStream) {
		t.Errorf("short: %v", err)
	}
}

func TestChunk_RoundTrip(t *testing.T) {
	f := NewFeed(slog.New(slog.DiscardHandler))
	target := NewTarget(new(sync.Pool))
	defer target.Close()
	pack := func(raw []byte) (header, []byte) {
		data := f.packed(&chunk{number: 7, data: append(f.block(), raw...)})
		h, err := parseHeader(data)
		if err != nil || h.encoded != len(data)-headBytes {
			t.Errorf("%+v, %v", h, err)
		}
		return h, data[headBytes:]
	}
	roundTrip := func(raw []byte) bool {
		if len(raw) == 0 {
			return true
		}
		h, payload := pack(raw)
		got, err := target.unpack(&packet{h, payload})
		return err == nil && bytes.Equal(got, raw) && len(payload) <= len(raw)
	}
	if err := quick.Check(roundTrip, nil); err != nil {
		t.Error(err)
	}
	for _, raw := range [][]byte{make([]byte, maxChunk), randomBytes(maxChunk), bytes.Repeat([]byte("abc"), 1000)} {
		if !roundTrip(raw) {
			t.Errorf("round trip failed for %d bytes starting with %x", len(raw), raw[:4])
		}
	}
	random, _ := pack(randomBytes(maxChunk))
	zeros, _ := pack(make([]byte, maxChunk))
	if random.encoding != encodingRaw || zeros.encoding != encodingZstd {
		t.Errorf("random bytes are packed as %d, zeros as %d", random.encoding, zeros.encoding)
	}
}

func TestHeader_StableEncoding(t *testing.T) {
	got := appendHeader(nil, header{number: 7, encoding: encodingZstd, raw: maxChunk, encoded: 1000, sum: 0xcafe})
	if want := "000000000000000701001000000000" + "03e80000cafe"; hex.EncodeToString(got) != want {
		t.Errorf("%x, want %s", got, want)
	}
}

func TestTarget_RejectsInvalidPayload(t *testing.T) {
	target := NewTarget(new(sync.Pool))
	defer target.Close()
	big, err := zstd.NewWriter(nil, zstd.WithWindowSize(64<<20), zstd.WithSingleSegment(false))
	if err != nil {
		t.Fatal(err)
	}
	zeros := big.EncodeAll(make([]byte, 256<<20), nil)
	small := big.EncodeAll(make([]byte, 1000), nil)
	sum := castagnoli(make([]byte, 1000))
	cases := map[string]struct {
		h       header
		payload []byte
	}{
		"bomb":           {header{encoding: encodingZstd, raw: maxChunk}, zeros},
		"longer":         {header{encoding: encodingZstd, raw: 999, sum: sum}, small},
		"shorter":        {header{encoding: encodingZstd, raw: 1001, sum: sum}, small},
		"twice":          {header{encoding: encodingZstd, raw: 1000, sum: sum}, append(bytes.Clone(small), small...)},
		"garbage":        {header{encoding: encodingZstd, raw: 1000, sum: sum}, []byte("garbage")},
		"other sum":      {header{encoding: encodingZstd, raw: 1000, sum: sum + 1}, small},
		"raw, other sum": {header{raw: 4, sum: 1}, []byte("data")},
	}
	for name, c := range cases {
		c.h.encoded = len(c.payload)
		allocated := testing.AllocsPerRun(1, func() {
			if _, err := target.unpack(&packet{c.h, c.payload}); !errors.Is(err, wire.ErrBadStream) {
				t.Errorf("%s: %v", name, err)
			}
		})
		if allocated > 200 {
			t.Errorf("%s: %v allocations", name, allocated)
		}
	}
}

func FuzzChunk(f *testing.F) {
	f.Add(appendHeader(nil, header{number: 1, raw: 5, encoded: 5}))
	f.Add(chunks(1, 2, 3))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := parseHeader(b)
		if err != nil {
			return
		}
		if !bytes.Equal(appendHeader(nil, h), b[:headBytes]) {
			t.Errorf("%+v does not encode back to its input", h)
		}
		payload := b[headBytes:]
		if len(payload) < h.encoded {
			return
		}
		target := NewTarget(new(sync.Pool))
		defer target.Close()
		raw, err := target.unpack(&packet{h, payload[:h.encoded]})
		if err == nil && (len(raw) != h.raw || castagnoli(raw) != h.sum) {
			t.Errorf("%d bytes unpacked of %+v", len(raw), h)
		}
	})
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(b)
	return b
}
