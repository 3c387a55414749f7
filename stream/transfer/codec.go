package transfer

import (
	"github.com/klauspost/compress"
	"github.com/klauspost/compress/zstd"
)

const (
	sampleBytes        = 64 << 10 // prefix of a chunk used to estimate compressibility
	minCompressibility = 0.02     // lowest compress.Estimate that justifies the CPU time
)

// newEncoder returns a compressor that is safe for concurrent use. It allocates little before the
// first chunk and starts no goroutines.
func newEncoder() *zstd.Encoder {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(maxChunk),
		zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false))
	if err != nil {
		panic(err) //nolint:forbidigo // the options are constant, so any test would catch this
	}
	return e
}

// newDecoder returns a decompressor for one run. Its output is limited to the capacity of the
// destination, and it starts no goroutines.
func newDecoder() *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(maxChunk), zstd.WithDecodeAllCapLimit(true))
	if err != nil {
		panic(err) //nolint:forbidigo // as above
	}
	return d
}

// looksCompressible estimates from a prefix whether raw is compressible. Streams of extents that
// are already compressed on disk qualify: their sector padding and send commands still save 3 to 20
// percent.
func looksCompressible(raw []byte) bool {
	return compress.Estimate(raw[:min(len(raw), sampleBytes)]) >= minCompressibility
}
