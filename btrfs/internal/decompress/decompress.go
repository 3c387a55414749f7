// Package decompress decodes the compressed extents of a send stream.
package decompress

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/anchore/go-lzo"
	"github.com/klauspost/compress/zstd"

	"btrmesh/btrfs/sendstream"
)

const (
	sectorSize = 4096
	maxExtent  = 128 << 10 // BTRFS_MAX_UNCOMPRESSED, the maximum decoded size of an extent
)

// BTRFS_ENCODED_IO_COMPRESSION_* of linux/btrfs.h.
const (
	compressionZlib   = 1
	compressionZstd   = 2
	compressionLZO4K  = 3
	compressionLZO64K = 7
)

// Decoder decompresses extents into an internal buffer. The zero value is ready to use.
type Decoder struct {
	buf  []byte
	zstd *zstd.Decoder
}

// Decode returns the file data encoded in c, valid until the next call. Like the kernel, it
// pads short data with zeros.
func (d *Decoder) Decode(c *sendstream.Command) ([]byte, error) {
	end := c.UnencodedOffset + c.UnencodedFileLen
	if c.UnencodedLen > maxExtent || c.UnencodedOffset > c.UnencodedLen || end > c.UnencodedLen {
		return nil, fmt.Errorf("bytes %d to %d of an extent of %d", c.UnencodedOffset, end, c.UnencodedLen)
	}
	if d.buf == nil {
		d.buf = make([]byte, maxExtent)
	}
	extent := d.buf[:c.UnencodedLen]
	n, err := d.decompress(extent, c.Data, c.Compression)
	if err != nil {
		return nil, err
	}
	clear(extent[n:])
	return extent[c.UnencodedOffset:end], nil
}

// decompress decompresses src into dst and returns the number of bytes written. It ignores
// sector padding after the compressed data.
func (d *Decoder) decompress(dst, src []byte, compression uint32) (int, error) {
	switch {
	case compression == compressionZlib:
		return unzlib(dst, src)
	case compression == compressionZstd:
		return d.unzstd(dst, src)
	case compression >= compressionLZO4K && compression <= compressionLZO64K:
		return unlzo(dst, src, sectorSize<<(compression-compressionLZO4K))
	}
	return 0, fmt.Errorf("unknown compression type %d", compression)
}

func unzlib(dst, src []byte) (int, error) {
	r, err := zlib.NewReader(bytes.NewReader(src))
	if err != nil {
		return 0, err
	}
	n, err := io.ReadFull(r, dst)
	if err != nil && !shortExtent(n, err, io.ErrUnexpectedEOF) {
		return 0, err
	}
	return n, nil
}

// unzstd decompresses zstd data, limiting the window to ZSTD_BTRFS_MAX_WINDOWLOG as btrfs
// does.
func (d *Decoder) unzstd(dst, src []byte) (int, error) {
	if d.zstd == nil {
		r, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(maxExtent), zstd.WithDecoderMaxMemory(maxExtent))
		if err != nil {
			return 0, err
		}
		d.zstd = r
	}
	if err := d.zstd.Reset(bytes.NewReader(src)); err != nil {
		return 0, err
	}
	n, err := io.ReadFull(d.zstd, dst)
	if err != nil && !shortExtent(n, err, io.ErrUnexpectedEOF, zstd.ErrMagicMismatch) {
		return 0, err
	}
	return n, nil
}

// shortExtent reports whether err, after n bytes, only means that the compressed
// data ended before the extent.
func shortExtent(n int, err error, ends ...error) bool {
	for _, end := range ends {
		if n > 0 && errors.Is(err, end) {
			return true
		}
	}
	return false
}

// Close releases the decoder, which may be used again.
func (d *Decoder) Close() {
	if d.zstd != nil {
		d.zstd.Close()
	}
	*d = Decoder{}
}

var errLZO = errors.New("lzo data is damaged")

// unlzo decodes the format of fs/btrfs/lzo.c: the total length, then a compressed length and
// an LZO1X stream for each sector of data. Lengths are 32-bit little-endian and are preceded
// by zero padding if they would cross a sector boundary. An inline file is compressed as a
// whole sector, so unlzo may write past len(dst), up to cap(dst).
func unlzo(dst, src []byte, sector int) (int, error) {
	const word = 4
	if len(src) < word {
		return 0, errLZO
	}
	total := binary.LittleEndian.Uint32(src)
	if total < word || uint64(total) > uint64(len(src)) {
		return 0, fmt.Errorf("%w: total length %d of %d", errLZO, total, len(src))
	}
	src = src[:total]
	done := 0
	for at := word; done < len(dst) && at+word <= len(src); {
		size := int(binary.LittleEndian.Uint32(src[at:]))
		at += word
		if size < 0 || size > len(src)-at {
			return 0, fmt.Errorf("%w: segment of %d bytes", errLZO, size)
		}
		n, err := lzo.Decompress(src[at:at+size], dst[done:min(done+sector, cap(dst))])
		if err != nil {
			return 0, err
		}
		done, at = done+n, at+size
		if left := sector - at%sector; left < word {
			at += left
		}
	}
	return min(done, len(dst)), nil
}
