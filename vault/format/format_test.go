package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func newCodec(tb testing.TB) *Codec {
	tb.Helper()
	key, err := NewKey()
	must(tb, err)
	return NewCodec(key)
}

func noise(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func TestKey_RejectsEveryChange(t *testing.T) {
	key := newCodec(t).key
	sealed := key.Seal(nil, []byte("plaintext"))
	for i := range sealed {
		altered := slices.Clone(sealed)
		altered[i] ^= 1
		for _, bad := range [][]byte{altered, slices.Clone(sealed[:i])} {
			if _, err := key.Open(bad); !errors.Is(err, ErrUnauthentic) {
				t.Fatalf("byte %d: got %v", i, err)
			}
		}
	}
	if plaintext, err := key.Open(sealed); err != nil || string(plaintext) != "plaintext" {
		t.Errorf("got %q, %v", plaintext, err)
	}
}

func TestSealBlob_CompressesWhateverShrinks(t *testing.T) {
	const size = 1 << 20
	skewed := noise(size)
	for i := range skewed {
		skewed[i] |= byte(i % 2)
	}
	tests := map[string]struct {
		data    []byte
		skipped bool
		shrinks bool
	}{
		"empty":             {nil, false, false},
		"short noise":       {noise(1000), false, false},
		"noise":             {noise(size), true, false},
		"text":              {bytes.Repeat([]byte("some text "), size/10), false, true},
		"repeated noise":    {bytes.Repeat(noise(100_003), 10), false, true},
		"noise with a hole": {slices.Concat(noise(size), make([]byte, 8<<10)), false, true},
	}
	codec := newCodec(t)
	for name, test := range tests {
		sealed, length, err := codec.SealBlob(nil, test.data)
		must(t, err)
		if looksRandom(test.data) != test.skipped || (length != 0) != test.shrinks {
			t.Errorf("%s: looks random: %v; stored %d of %d bytes", name, looksRandom(test.data), len(sealed), len(test.data))
		}
		entry := Entry{ID: Hash(test.data), Length: uint32(len(sealed)), UncompressedLength: length}
		if got, err := codec.OpenBlob(entry, slices.Clone(sealed), nil); err != nil || !bytes.Equal(got, test.data) {
			t.Errorf("%s: got %d bytes, %v", name, len(got), err)
		}
		entry.ID[0]++
		if _, err := codec.OpenBlob(entry, sealed, nil); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: with another ID, got %v", name, err)
		}
	}
	if looksRandom(skewed) {
		t.Error("uneven bytes look random")
	}
}

func TestDecode_BoundsDecompression(t *testing.T) {
	codec := newCodec(t)
	// A streaming encoder does not state the size.
	stream := func(size int) []byte {
		frame := bytes.NewBuffer([]byte{compressedFile})
		w, err := zstd.NewWriter(frame, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(zstd.MinWindowSize))
		must(t, err)
		_, err = fmt.Fprintf(w, `{"hostname":%q}`, strings.Repeat("a", size))
		must(t, errors.Join(err, w.Close()))
		return codec.key.Seal(nil, frame.Bytes())
	}
	if lock, err := codec.DecodeLock(stream(MaxLockSize / 2)); err != nil || len(lock.Hostname) != MaxLockSize/2 {
		t.Errorf("got %d bytes, %v", len(lock.Hostname), err)
	}
	if _, err := codec.DecodeLock(stream(100 * MaxLockSize)); !errors.Is(err, ErrMalformed) {
		t.Errorf("an oversized lock gave %v", err)
	}
	sealed, _, err := codec.SealBlob(nil, make([]byte, 1<<20))
	must(t, err)
	if _, err := codec.OpenBlob(Entry{Length: uint32(len(sealed)), UncompressedLength: 10}, sealed, nil); !errors.Is(err, ErrMalformed) {
		t.Errorf("an oversized blob gave %v", err)
	}
}

func TestParseKeyFile_BoundsCost(t *testing.T) {
	for parameters, accepted := range map[string]bool{
		`"N":32768,"r":8,"p":6`:               true,
		`"N":1048576,"r":8,"p":1`:             false,
		`"N":32768,"r":8,"p":256`:             false,
		`"N":4611686018427387904,"r":4,"p":1`: false,
		`"N":2,"r":-1,"p":-1`:                 false,
	} {
		if _, err := ParseKeyFile([]byte(`{"kdf":"scrypt",` + parameters + `}`)); (err == nil) != accepted {
			t.Errorf("%s: got %v", parameters, err)
		}
	}
}

func TestDecodeReferences(t *testing.T) {
	a := ID{1}
	b := ID{2}
	tree := fmt.Sprintf(`{"nodes":[{"name":"\"content\":[","content":["%s","%s"]},{"content":null,"subtree":"%s"},{}]}`, a, b, a)
	refs, err := DecodeReferences([]byte(tree))
	if want := (References{Content: []ID{a, b}, Subtrees: []ID{a}}); err != nil || !reflect.DeepEqual(refs, want) {
		t.Errorf("got %v, %v", refs, err)
	}
}

// The fuzzers authenticate their input, so that it reaches the parsers.

func FuzzHeader(f *testing.F) {
	key := newCodec(f).key
	pack := FinishPack(key, nil, []Entry{{ID: ID{1}, Length: 40}, {ID: ID{2}, Type: TreeBlob, Length: 50, UncompressedLength: 99}})
	header, err := key.Open(pack[:len(pack)-TrailerSize])
	must(f, err)
	f.Add(header, int64(90))
	f.Add(header[:50], int64(40))
	f.Fuzz(func(t *testing.T, header []byte, offset int64) {
		entries, err := DecodeHeader(key, key.Seal(nil, header), offset)
		if err != nil {
			return
		}
		tail := FinishPack(key, nil, entries)
		start, length, err := HeaderRange([TrailerSize]byte(tail[len(tail)-TrailerSize:]), Pack{Blobs: entries}.Size())
		if err != nil || start != offset {
			return // the header is valid, but not canonical or too large for a pack
		}
		if again, err := DecodeHeader(key, tail[:length], start); err != nil || !slices.Equal(again, entries) {
			t.Errorf("%v became %v, %v", entries, again, err)
		}
	})
}

func FuzzFiles(f *testing.F) {
	codec := newCodec(f)
	add := func(file []byte, err error) {
		must(f, err)
		plaintext, err := codec.key.Open(file)
		must(f, err)
		f.Add(plaintext)
	}
	add(codec.EncodeIndex(Index{Packs: []Pack{{Blobs: slices.Repeat([]Entry{{Length: 40}}, 10)}}}))
	add(codec.EncodeIndex(Index{Packs: []Pack{{Blobs: []Entry{{Length: 31}}}}}))
	add(codec.EncodeSnapshot(Snapshot{Tree: ID{1}, Record: json.RawMessage(`{"a":1}`)}))
	add(codec.EncodeLock(Lock{Time: time.Unix(1, 0), PID: 1}))
	add(EncodeConfig(codec.key, Config{Version: Version, ID: ID{1}, Polynomial: 1 << polynomialDegree}))
	f.Add([]byte(EmptyTree))
	f.Fuzz(func(t *testing.T, plaintext []byte) {
		sealed := codec.key.Seal(nil, plaintext)
		index, _ := codec.DecodeIndex(slices.Clone(sealed))
		for _, pack := range index.Packs {
			for _, e := range pack.Blobs {
				if e.PlaintextSize() < 0 || e.PlaintextSize() > MaxBlobSize {
					t.Errorf("accepted %+v", e)
				}
			}
		}
		if snapshot, err := codec.DecodeSnapshot(slices.Clone(sealed)); err == nil && snapshot.Tree.IsZero() {
			t.Error("accepted a snapshot without a tree")
		}
		if config, err := DecodeConfig(codec.key, sealed); err == nil && config.Polynomial.Deg() != polynomialDegree {
			t.Errorf("accepted %+v", config)
		}
		_, _ = codec.DecodeLock(slices.Clone(sealed))
		_, _ = DecodeReferences(plaintext)
		_, _ = codec.OpenBlob(Entry{Length: uint32(len(sealed)), UncompressedLength: 1000}, sealed, nil)
	})
}

func FuzzKeyFile(f *testing.F) {
	content, err := EncodeKeyFile(newCodec(f).key, "right", time.Unix(1, 0))
	must(f, err)
	f.Add(content)
	f.Fuzz(func(t *testing.T, content []byte) {
		file, err := ParseKeyFile(content)
		if err != nil || file.Work() > 8*cheapN {
			return
		}
		if _, err := file.Open("wrong"); err == nil {
			t.Error("a wrong password opened the file")
		}
	})
}
