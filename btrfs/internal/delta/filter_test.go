package delta

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/decompress"
	"btrmesh/btrfs/sendstream"
)

var (
	name     = []byte("file")
	snapshot = sendstream.Command{Type: sendstream.CmdSnapshot, Path: name, UUID: [16]byte{1}, CloneUUID: [16]byte{2}}
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func random(rng *rand.Rand, n int) []byte {
	data := make([]byte, 0, n+8)
	for len(data) < n {
		data = binary.LittleEndian.AppendUint64(data, rng.Uint64())
	}
	return data[:n]
}

// content returns n bytes that are zero, periodic, text or random.
func content(rng *rand.Rand, n int) []byte {
	switch rng.IntN(5) {
	case 0:
		return make([]byte, n)
	case 1:
		period := 1 + rng.IntN(2000)
		return bytes.Repeat(random(rng, period), n/period+1)[:n]
	case 2:
		var text []byte
		for len(text) < n {
			text = fmt.Appendf(text, "INSERT INTO photos VALUES (%90d);\n", rng.Uint32())
		}
		return text[:n]
	}
	return random(rng, n)
}

// edit returns a copy of data with random insertions, deletions, overwrites and repetitions.
func edit(rng *rand.Rand, data []byte) []byte {
	data = slices.Clone(data)
	for range rng.IntN(10) {
		at, n := rng.IntN(len(data)+1), 1+rng.IntN(1<<rng.IntN(18))
		end := min(at+n, len(data))
		switch rng.IntN(5) {
		case 0:
			data = slices.Insert(data, at, content(rng, n)...)
		case 1:
			data = slices.Delete(data, at, end)
		case 2:
			copy(data[at:], content(rng, n))
		case 3:
			data = slices.Insert(data, rng.IntN(len(data)+1), slices.Clone(data[at:end])...)
		case 4:
			data = append(data, make([]byte, n)...)
		}
	}
	return data
}

// memoryBase counts the bytes read, and fails to read the byte at a nonzero badOffset.
type memoryBase struct {
	data      []byte
	badOffset int64
	bytesRead int
}

func (b *memoryBase) Size() int64  { return int64(len(b.data)) }
func (b *memoryBase) Close() error { return nil }

func (b *memoryBase) ReadAt(p []byte, offset int64) (int, error) {
	if b.badOffset != 0 && offset <= b.badOffset && b.badOffset < offset+int64(len(p)) {
		return 0, unix.EIO
	}
	b.bytesRead += len(p)
	return bytes.NewReader(b.data).ReadAt(p, offset)
}

// streamOf returns a stream that writes data in commands of the given size.
func streamOf(t *testing.T, data []byte, size int, compressed bool) []byte {
	t.Helper()
	compressor, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(128<<10))
	must(t, err)
	e := sendstream.NewEncoder(2)
	must(t, e.Append(&snapshot))
	for at := 0; at < len(data); at += size {
		part := data[at:min(at+size, len(data))]
		c := sendstream.Command{Type: sendstream.CmdWrite, Path: name, FileOffset: uint64(at), Data: part}
		if compressed {
			c.Type, c.Compression, c.Data = sendstream.CmdEncodedWrite, 2, compressor.EncodeAll(part, nil)
			c.UnencodedLen, c.UnencodedFileLen = uint64(len(part)), uint64(len(part))
		}
		must(t, e.Append(&c))
	}
	must(t, e.Append(&sendstream.Command{Type: sendstream.CmdEnd}))
	return e.Bytes()
}

func filterFor(base Base) *Filter {
	return New(Config{Open: func(string) (Base, error) { return base, nil }, Holes: true, Saved: new(atomic.Int64)})
}

// filtered returns the rest of a stream after f, which may be nil.
func filtered(t *testing.T, f *Filter, stream []byte, from sendstream.Position) []byte {
	t.Helper()
	var hooks sendstream.Limits
	if f != nil {
		defer f.Close()
		hooks = sendstream.Limits{Watch: f.Watch, Rewrite: f.Rewrite}
	}
	var out bytes.Buffer
	_, err := sendstream.CopyFrom(&out, bytes.NewReader(stream), hooks, from)
	must(t, err)
	return out.Bytes()
}

// receiver is a model of a target with one file.
type receiver struct {
	base *memoryBase
	file []byte
	at   sendstream.Position
}

// apply applies up to limit commands and reports whether the stream ended.
func (r *receiver) apply(t *testing.T, stream []byte, limit int) bool {
	t.Helper()
	in := sendstream.NewContinuation(bytes.NewReader(stream), sendstream.Limits{}, r.at)
	tracker := sendstream.TrackFrom(r.at)
	for range limit {
		var c sendstream.Command
		err := in.Next(&c)
		if errors.Is(err, io.EOF) {
			return true
		}
		must(t, err)
		r.execute(t, &c)
		tracker.Add(&c)
		var ordered bool
		if r.at, ordered = tracker.Position(); !ordered {
			t.Fatalf("no checkpoint is possible after the %v at %d", c.Type, c.FileOffset)
		}
	}
	return false
}

func (r *receiver) execute(t *testing.T, c *sendstream.Command) {
	t.Helper()
	offset, end, _ := c.DataRange()
	size, data := int64(len(r.file)), c.Data
	switch c.Type {
	case sendstream.CmdFallocate:
		clear(r.file[min(offset, size):min(end, size)])
		return
	case sendstream.CmdClone:
		if c.CloneUUID != snapshot.CloneUUID {
			t.Fatalf("clone from %x, want the parent", c.CloneUUID)
		}
		data = make([]byte, c.CloneLen)
		_, err := r.base.ReadAt(data, int64(c.CloneOffset))
		must(t, err)
	case sendstream.CmdEncodedWrite:
		var decoder decompress.Decoder
		defer decoder.Close()
		var err error
		data, err = decoder.Decode(c)
		must(t, err)
	default:
	}
	r.file = append(r.file, make([]byte, max(end-size, 0))...)
	copy(r.file[offset:], data)
}

func wantResult(t *testing.T, base *memoryBase, stream, want []byte) {
	t.Helper()
	r := receiver{base: base}
	if !r.apply(t, stream, len(stream)) || !bytes.Equal(r.file, want) {
		t.Error("the received file differs")
	}
}

// Each attempt is interrupted, cuts the data differently, and may run without the filter.
//
//test:full
func TestFilter_RandomEditsAndResumes(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		base := &memoryBase{data: edit(rng, content(rng, rng.IntN(400<<10)))}
		if seed%5 == 0 {
			base.badOffset = rng.Int64N(base.Size() + 1)
		}
		want := edit(rng, base.data)
		r := receiver{base: base}
		if seed%2 == 0 { // overwritten in place
			r.file = slices.Clone(base.data[:min(len(want), len(base.data))])
		}
		for limit, ended := 2, false; !ended; limit += rng.IntN(limit + 1) {
			var f *Filter
			if rng.IntN(5) > 0 {
				f = filterFor(base)
			}
			stream := streamOf(t, want, (1+rng.IntN(30))*sectorSize, rng.IntN(4) == 0)
			ended = r.apply(t, filtered(t, f, stream, r.at), limit)
		}
		if !bytes.Equal(r.file, want) {
			t.Errorf("seed %d: the received file differs", seed)
		}
	}
}

func TestFilter_SendsLittleMoreThanTheChange(t *testing.T) {
	const mib = 1 << 20
	rng := rand.New(rand.NewPCG(1, 0))
	old := random(rng, 4*mib)
	for name, c := range map[string]struct {
		data  []byte
		limit int
	}{
		"same":             {old, 300},
		"one byte":         {slices.Concat(old[:mib+99], []byte{^old[mib+99]}, old[mib+100:]), 1000},
		"longer header":    {slices.Concat(random(rng, 3000), old[1000:]), 3500},
		"long insertion":   {slices.Concat(old[:mib], random(rng, mib+1), old[mib:]), mib + 2000},
		"long deletion":    {slices.Concat(old[:mib], old[2*mib+1:]), 70_000},
		"moved":            {slices.Concat(old[:mib], old[3*mib:], old[mib:3*mib]), 140_000},
		"zeros at the end": {slices.Concat(old, make([]byte, 9*mib)), 500},
	} {
		t.Run(name, func(t *testing.T) {
			base := &memoryBase{data: old}
			f := filterFor(base)
			stream := filtered(t, f, streamOf(t, c.data, 64<<10, false), sendstream.Position{})
			if saved := int(f.config.Saved.Load()); len(stream) > c.limit || len(c.data)-saved > len(stream) {
				t.Errorf("sent %d bytes and saved %d, want at most %d sent", len(stream), saved, c.limit)
			}
			wantResult(t, base, stream, c.data)
		})
	}
}

func TestFilter_GivesUpOnUnrelatedContent(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	for size, maxRead := range map[int]int{minRun - 1: 0, 16 << 20: 1 << 20} {
		base, stream := &memoryBase{data: random(rng, size)}, streamOf(t, random(rng, size), 128<<10, false)
		if !bytes.Equal(filtered(t, filterFor(base), stream, sendstream.Position{}), stream) {
			t.Errorf("%d bytes: the stream changed", size)
		}
		if base.bytesRead > maxRead {
			t.Errorf("read %d of %d bytes, want at most %d", base.bytesRead, size, maxRead)
		}
	}
}

func TestFilter_GrowsIndexOnDemand(t *testing.T) {
	const mib = 1 << 20
	rng := rand.New(rand.NewPCG(1, 0))
	old := random(rng, 24*mib)
	for name, c := range map[string]struct {
		data  []byte
		limit int
		grows bool
	}{
		"unrelated":     {random(rng, 4*mib), 5 * mib, false},
		"distant match": {slices.Concat(old[:2*mib], old[20*mib+1:], old[2*mib:3*mib]), mib, true},
	} {
		t.Run(name, func(t *testing.T) {
			base := &memoryBase{data: old}
			f := filterFor(base)
			stream := filtered(t, f, streamOf(t, c.data, 64<<10, false), sendstream.Position{})
			if len(stream) > c.limit {
				t.Errorf("sent %d bytes, want at most %d", len(stream), c.limit)
			}
			if grew := f.matcher.index.slotBits > initialSlotBits; grew != c.grows {
				t.Errorf("the index grew: %t, want %t", grew, c.grows)
			}
			wantResult(t, base, stream, c.data)
		})
	}
}

func TestFilter_ReportsUnreadableBase(t *testing.T) {
	base := &memoryBase{data: random(rand.New(rand.NewPCG(1, 0)), 1<<20), badOffset: 500_000}
	f := filterFor(base)
	wantResult(t, base, filtered(t, f, streamOf(t, base.data, 64<<10, false), sendstream.Position{}), base.data)
	if !errors.Is(f.BaseError(), unix.EIO) {
		t.Errorf("BaseError() = %v, want EIO", f.BaseError())
	}
}

func TestOpenBase_OpensOnlyRegularFiles(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "file"), name, 0o600))
	must(t, os.Symlink("file", filepath.Join(dir, "link")))
	must(t, os.Symlink(".", filepath.Join(dir, "here")))
	must(t, unix.Mkfifo(filepath.Join(dir, "fifo"), 0o600))
	root, err := os.Open(dir)
	must(t, err)
	defer func() { must(t, root.Close()) }()
	for _, path := range []string{"file", "link", "here/file", "fifo", "file/below", "missing", "."} {
		base, err := OpenBase(root, path)
		if err != nil || (base != nil) != (path == "file") {
			t.Errorf("OpenBase(%q) = %v, %v", path, base, err)
		}
		if base != nil {
			must(t, base.Close())
		}
	}
}

// computedBase is a base of the given size whose content takes no memory.
type computedBase int64

func (b computedBase) Size() int64  { return int64(b) }
func (b computedBase) Close() error { return nil }

func (b computedBase) ReadAt(p []byte, offset int64) (int, error) {
	var page [512]byte
	for done := 0; done < len(p); {
		at := uint64(offset) + uint64(done)
		source := rand.NewPCG(0, at/uint64(len(page)))
		for i := 0; i < len(page); i += 8 {
			binary.LittleEndian.PutUint64(page[i:], source.Uint64())
		}
		done += copy(p[done:], page[at%uint64(len(page)):])
	}
	return len(p), nil
}

// peakHeap filters the last length bytes of a 20 GiB file, from which a byte was deleted in every MiB.
// It returns the largest growth of the heap, including garbage.
func peakHeap(tb testing.TB, length int64) (peak int64) {
	tb.Helper()
	const base, step = computedBase(20 << 30), 128 << 10
	var before, now runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	f := filterFor(base)
	defer f.Close()
	f.Watch(&snapshot)
	c := sendstream.Command{Type: sendstream.CmdWrite, Path: name, Data: make([]byte, step)}
	for done := int64(0); done < length; done += step {
		c.FileOffset = uint64(base.Size() - length + done)
		_, err := base.ReadAt(c.Data, int64(c.FileOffset)+done>>20)
		must(tb, errors.Join(err, f.Rewrite(&c, func(*sendstream.Command) error { return nil })))
		if done%(16<<20) == 0 {
			runtime.ReadMemStats(&now)
			peak = max(peak, int64(now.HeapAlloc)-int64(before.HeapAlloc))
		}
	}
	if saved := f.config.Saved.Load(); saved < length/100*99 {
		tb.Errorf("saved %d of %d bytes", saved, length)
	}
	return peak
}

func TestFilter_BoundsMemory(t *testing.T) {
	if peak := peakHeap(t, 64<<20); peak > 32<<20 {
		t.Errorf("the heap grew by %d bytes", peak)
	}
}

func BenchmarkFilter_20GiB(b *testing.B) {
	b.SetBytes(20 << 30)
	for b.Loop() {
		b.ReportMetric(float64(peakHeap(b, 20<<30))/1e6, "peak-MB")
	}
}
