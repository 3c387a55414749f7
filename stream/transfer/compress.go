package transfer

import (
	"runtime"
	"time"

	"github.com/klauspost/compress/zstd"
)

// level is the effort spent on compressing a chunk.
type level int

const (
	levelNone level = iota
	levelFast
	levelStrong
)

const (
	sampleCount = 4       // samples per chunk, evenly spaced
	sampleBytes = 4 << 10 // length of one sample
	smallChunk  = 4 * sampleCount * sampleBytes

	// slowPace is the send time in ns per byte (50 MB/s) from which every chunk is compressed. Samples
	// can miss compressible parts, and zstd passes over incompressible data far faster than this.
	slowPace = 20
	// strongCost is the CPU time of levelStrong relative to levelFast.
	strongCost = 3
)

// trial is the result of compressing samples of a chunk at levelFast.
type trial struct {
	cost  float64 // ns per raw byte
	ratio float64 // compressed size divided by raw size
}

// levelFor returns the level that delivers the chunk soonest over a link that takes pace ns per byte.
// A pace of 0 is unknown. Earlier chunks play no part, so a change of content takes effect at once.
func (t trial) levelFor(pace float64) level {
	const minSaving = 0.02
	saving, slow := 1-t.ratio, pace >= slowPace
	strongKeepsUp := strongCost*t.cost <= pace*t.ratio
	switch {
	case slow && saving >= minSaving && strongKeepsUp:
		return levelStrong
	case slow || pace == 0, saving >= minSaving && pace*saving >= t.cost:
		return levelFast
	default:
		return levelNone
	}
}

// compressor compresses chunks. It is safe for concurrent use.
type compressor struct{ fast, strong *zstd.Encoder }

func newCompressor() compressor {
	// One strong encoder, which takes several MiB, keeps up with any link for which it is chosen.
	return compressor{
		fast:   newEncoder(zstd.SpeedFastest, runtime.GOMAXPROCS(0)),
		strong: newEncoder(zstd.SpeedBetterCompression, 1),
	}
}

// compress appends the compressed form of raw to dst. It returns nil if that would not save time on a
// link with the given pace.
func (c compressor) compress(dst, raw []byte, pace float64) []byte {
	chosen := levelFast
	if len(raw) > smallChunk {
		chosen = c.try(dst[len(dst):], raw).levelFor(pace)
	}
	switch chosen {
	case levelFast:
		return c.fast.EncodeAll(raw, dst)
	case levelStrong:
		return c.strong.EncodeAll(raw, dst)
	default:
		return nil
	}
}

// try compresses samples of raw into scratch. The cost is that of the quickest sample, because the
// others may include time spent waiting for a core.
func (c compressor) try(scratch, raw []byte) trial {
	size, quickest := 0, time.Hour
	for i := range sampleCount {
		sample := raw[i*(len(raw)-sampleBytes)/(sampleCount-1):][:sampleBytes]
		begun := time.Now()
		size += len(c.fast.EncodeAll(sample, scratch))
		quickest = min(quickest, time.Since(begun))
	}
	return trial{cost: float64(quickest) / sampleBytes, ratio: float64(size) / (sampleCount * sampleBytes)}
}
