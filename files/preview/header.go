package preview

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"image/png"
	"io"

	"golang.org/x/image/riff"
	"golang.org/x/image/webp"
)

// Limits of a header.
const (
	maxHeaderBytes = 4 << 20 // phones put depth maps before the picture
	maxExifBytes   = 1 << 16
	maxSide        = 1<<16 - 1
)

// header is what is known about a picture before it is decoded.
type header struct {
	width, height int
	decode        func(io.Reader) (image.Image, error)
	decoderBytes  int64 // the most memory that decode needs
	buffersFile   bool  // decode also keeps the file in memory
	exif
}

// memoryFor returns the most memory that decoding takes, for a file of the given size.
func (h header) memoryFor(fileBytes int64) int64 {
	if h.buffersFile {
		return h.decoderBytes + fileBytes
	}
	return h.decoderBytes
}

// readHeader recognises the format by its content.
func readHeader(from io.Reader) (header, error) {
	r := bufio.NewReader(from)
	magic, err := r.Peek(4)
	if err != nil {
		return header{}, ErrFormat
	}
	var h header
	switch {
	case bytes.HasPrefix(magic, []byte{0xff, markerStart}):
		h, err = readJPEGHeader(r)
	case string(magic) == "\x89PNG":
		h, err = readPNGHeader(r)
	case string(magic) == "GIF8":
		h, err = readGIFHeader(r)
	case string(magic) == "RIFF":
		h, err = readWebPHeader(r)
	default:
		return header{}, ErrFormat
	}
	switch {
	case err != nil:
		return header{}, fmt.Errorf("%w: %w", ErrFormat, err)
	case h.width <= 0 || h.height <= 0:
		return header{}, ErrFormat
	case h.width > maxSide || h.height > maxSide:
		return header{}, ErrTooLarge
	}
	return h, nil
}

// paddedPixels returns the area of a picture whose sides are rounded up to whole blocks.
func paddedPixels(width, height, block int) int64 {
	return int64((width+block-1)/block*block) * int64((height+block-1)/block*block)
}

// readPNGHeader reads the chunks before the pixels.
func readPNGHeader(r *bufio.Reader) (header, error) {
	const signatureBytes, checksumBytes = 8, 4
	var first struct {
		_                     [signatureBytes + 4]byte
		Type                  [4]byte
		Width, Height         int32
		Depth, _, _, _, Adam7 uint8
		_                     [checksumBytes]byte
	}
	if err := binary.Read(r, binary.BigEndian, &first); err != nil {
		return header{}, err
	}
	if string(first.Type[:]) != "IHDR" {
		return header{}, png.FormatError("missing IHDR")
	}
	h := header{width: int(first.Width), height: int(first.Height), decode: png.Decode}
	h.decoderBytes = 4 * paddedPixels(h.width, h.height+2, 1) // with two rows of input; a transparent colour turns grey into RGBA
	if first.Depth == 16 {
		h.decoderBytes *= 2
	}
	if first.Adam7 != 0 { // each pass is a picture of its own
		h.decoderBytes *= 2
	}
	for {
		var chunk struct {
			Length uint32
			Type   [4]byte
		}
		if err := binary.Read(r, binary.BigEndian, &chunk); err != nil {
			return header{}, err
		}
		switch string(chunk.Type[:]) {
		case "IDAT":
			return h, nil
		case "eXIf":
			h.exif = readExif(io.LimitReader(r, int64(chunk.Length)))
			return h, nil
		}
		if _, err := io.CopyN(io.Discard, r, int64(chunk.Length)+checksumBytes); err != nil {
			return header{}, err
		}
	}
}

// readGIFHeader describes the first frame, which the decoder keeps within the size in the header.
func readGIFHeader(r io.Reader) (header, error) {
	config, err := gif.DecodeConfig(r)
	if err != nil {
		return header{}, err
	}
	const copies = 2 // if it is interlaced
	pixels := paddedPixels(config.Width, config.Height, 1)
	return header{width: config.Width, height: config.Height, decode: gif.Decode, decoderBytes: copies * pixels}, nil
}

func readWebPHeader(r *bufio.Reader) (header, error) {
	const (
		startBytes, flagsAt, exifFlag = 30, 20, 1 << 3
		// The lossless decoder may build a set of Huffman trees for each tile of 4 by 4 pixels.
		maxTreeSets, treeSetBytes = 2600, 50 << 10
	)
	start, _ := r.Peek(startBytes) // DecodeConfig reports a file that is too short
	config, err := webp.DecodeConfig(bytes.NewReader(start))
	if err != nil {
		return header{}, err
	}
	h := header{width: config.Width, height: config.Height, decode: webp.Decode, buffersFile: true}
	pixels := paddedPixels(h.width, h.height, 16)
	isLossless := config.ColorModel != color.YCbCrModel // an alpha channel is lossless too
	if string(start[12:16]) == "VP8X" {
		hasExif := start[flagsAt]&exifFlag != 0
		chunks := readWebPChunks(r, hasExif)
		h.exif = chunks.exif
		isLossless = isLossless || !chunks.isLossy
	}
	h.decoderBytes = 2 * pixels
	if isLossless {
		h.decoderBytes = 9*pixels + min(pixels/16, maxTreeSets)*treeSetBytes
	}
	return h, nil
}

// webPChunks describes a file in the extended format.
type webPChunks struct {
	isLossy bool
	exif    exif
}

// readWebPChunks returns what it finds before an error. The EXIF data follows the pixels, so a large file has none in its header.
func readWebPChunks(r io.Reader, wantsExif bool) (found webPChunks) {
	_, chunks, err := riff.NewReader(r)
	if err != nil {
		return found
	}
	hasPixels := false
	for wantsExif || !hasPixels {
		id, _, data, err := chunks.Next()
		if err != nil {
			break
		}
		switch name := string(id[:]); {
		case name == "EXIF":
			found.exif = readExif(data)
			wantsExif = false
		case (name == "VP8 " || name == "VP8L") && !hasPixels:
			found.isLossy = name == "VP8 "
			hasPixels = true
		}
	}
	return found
}
