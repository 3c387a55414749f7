package transfer

import "github.com/klauspost/compress/zstd"

// newEncoder returns a compressor that is safe for concurrent use. It allocates little before the
// first chunk and starts no goroutines.
func newEncoder(level zstd.EncoderLevel, concurrency int) *zstd.Encoder {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(level), zstd.WithWindowSize(maxChunk),
		zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false), zstd.WithEncoderConcurrency(concurrency))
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
