package format

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"
)

const (
	compressedFile  = 2   // the first byte of a compressed file's plaintext
	minCompressFile = 512 // smaller files are stored as plain JSON
	minCompressBlob = 64  // a smaller blob cannot pay for a frame
	encoderWindow   = 512 << 10
	maxScratch      = 16 << 20 // a larger buffer is not kept for reuse
)

// Codec compresses and encrypts blobs and files. It is safe for concurrent use, and starts no goroutine.
// It needs a few megabytes for each concurrent caller.
type Codec struct {
	key      *Key
	decoders sync.Pool // of *zstd.Decoder
}

// encoders holds the *encoder values of all codecs. A sync.Pool keeps each on one CPU. An encoder that moves between CPUs takes
// twice as long for a small blob.
var encoders sync.Pool

type encoder struct {
	zstd    *zstd.Encoder
	scratch []byte
	isSpare bool
}

// NewCodec returns a codec for a master key.
func NewCodec(key *Key) *Codec { return &Codec{key: key} }

// SealBlob appends the stored form of a blob to dst. It returns the value for Entry.UncompressedLength.
func (c *Codec) SealBlob(dst, plaintext []byte) (sealed []byte, uncompressedLength uint32, err error) {
	if len(plaintext) > MaxBlobSize {
		return nil, 0, fmt.Errorf("a blob of %d bytes exceeds the limit of %d", len(plaintext), MaxBlobSize)
	}
	if len(plaintext) < minCompressBlob || looksRandom(plaintext) {
		return c.key.Seal(dst, plaintext), 0, nil
	}
	e, err := c.encoder()
	if err != nil {
		return nil, 0, err
	}
	defer c.release(e)
	const frameSlack = 1 << 10 // the frame of incompressible data is a little longer than that
	start := len(dst)
	dst = slices.Grow(dst, min(len(plaintext), maxScratch)+Overhead+frameSlack) // a huge tree shrinks a lot
	framed := e.zstd.EncodeAll(plaintext, dst[:start+nonceSize])
	frame := framed[start+nonceSize:]
	if len(frame) >= len(plaintext) {
		return c.key.Seal(dst, plaintext), 0, nil
	}
	return c.key.Seal(framed[:start], frame), uint32(len(plaintext)), nil
}

// OpenBlob decodes a blob and checks its hash. It overwrites sealed. The result is a part of sealed if the blob is
// not compressed. Otherwise it uses the capacity of buf, if that is large enough.
func (c *Codec) OpenBlob(entry Entry, sealed, buf []byte) ([]byte, error) {
	plaintext, err := c.key.Open(sealed)
	if err != nil {
		return nil, err
	}
	if entry.UncompressedLength != 0 {
		if err := entry.validate(); err != nil {
			return nil, err
		}
		const slack = 16 // lets the decoder use its fastest copy loop
		size := entry.PlaintextSize() + slack
		plaintext, err = c.decompress(plaintext, slices.Grow(buf[:0], size)[:0:size])
		if err != nil {
			return nil, err
		}
	}
	if len(plaintext) != entry.PlaintextSize() || Hash(plaintext) != entry.ID {
		return nil, fmt.Errorf("%w: the content does not match its ID", ErrMalformed)
	}
	return plaintext, nil
}

// sealFile returns the stored form of an index, snapshot or lock file.
func sealFile[T Index | Snapshot | Lock](c *Codec, value T, limit int) ([]byte, error) {
	document, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	if len(document)+Overhead > limit {
		return nil, fmt.Errorf("a file of %d bytes exceeds the limit of %d", len(document), limit)
	}
	if len(document) < minCompressFile {
		return c.key.Seal(nil, document), nil
	}
	e, err := c.encoder()
	if err != nil {
		return nil, err
	}
	defer c.release(e)
	e.scratch = e.zstd.EncodeAll(document, append(e.scratch[:0], compressedFile))
	return c.key.Seal(nil, e.scratch), nil
}

// openFile decodes an index, snapshot or lock file of at most limit bytes of JSON. It overwrites content.
func openFile[T Index | storedSnapshot | Lock](c *Codec, content []byte, limit int) (T, error) {
	var value, zero T
	document, err := c.key.Open(content)
	if err != nil {
		return zero, err
	}
	if len(document) > 0 && document[0] == compressedFile {
		document, err = c.decompressFile(document[1:], limit)
		if err != nil {
			return zero, err
		}
	}
	if len(document) == 0 || len(document) > limit || document[0] != '{' {
		return zero, fmt.Errorf("%w: the file has an unknown encoding or is too large", ErrMalformed)
	}
	if err := json.Unmarshal(document, &value); err != nil {
		return zero, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return value, nil
}

// decompressFile decodes a frame that need not state its size.
func (c *Codec) decompressFile(frame []byte, limit int) ([]byte, error) {
	var header zstd.Header
	if header.Decode(frame) == nil && header.HasFCS {
		return c.decompress(frame, make([]byte, 0, min(max(header.FrameContentSize, 1), uint64(limit))))
	}
	// The decoder has no single error for a buffer that is too small.
	const growth = 4
	for size := min(growth*len(frame)+minCompressFile, limit); ; size = min(growth*size, limit) {
		document, err := c.decompress(frame, make([]byte, 0, size))
		if err == nil || size == limit {
			return document, err
		}
	}
}

// decompress decodes frame into the capacity of dst, and fails if that is too small.
func (c *Codec) decompress(frame, dst []byte) ([]byte, error) {
	decoder, found := c.decoders.Get().(*zstd.Decoder)
	if !found {
		var err error
		decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true),
			zstd.WithDecoderMaxMemory(2*MaxBlobSize))
		if err != nil {
			return nil, fmt.Errorf("set up decompression: %w", err)
		}
	}
	defer c.decoders.Put(decoder)
	plaintext, err := decoder.DecodeAll(frame, dst)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return plaintext, nil
}

// spareEncoder keeps one encoder between sessions. Setting up a new one takes longer than all the compression of a small run.
var (
	spareEncoder = make(chan *encoder, 1)
	hasSpare     atomic.Bool
)

func (c *Codec) encoder() (*encoder, error) {
	if e, found := encoders.Get().(*encoder); found {
		return e, nil
	}
	select {
	case e := <-spareEncoder:
		return e, nil
	default:
	}
	// The MAC and the hash make a checksum redundant.
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithWindowSize(encoderWindow))
	if err != nil {
		return nil, fmt.Errorf("set up compression: %w", err)
	}
	return &encoder{zstd: z, isSpare: hasSpare.CompareAndSwap(false, true)}, nil
}

func (c *Codec) release(e *encoder) {
	if cap(e.scratch) > maxScratch {
		e.scratch = nil
	}
	if e.isSpare {
		spareEncoder <- e
		return
	}
	encoders.Put(e)
}
