package preview

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"

	"github.com/bep/imagemeta"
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
	start         []byte // that was read from the file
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
	var start bytes.Buffer
	r := io.TeeReader(io.LimitReader(from, maxHeaderBytes), &start)
	config, format, err := image.DecodeConfig(r)
	switch {
	case err != nil:
		return header{}, fmt.Errorf("%w: %w", ErrFormat, err)
	case config.Width <= 0 || config.Height <= 0:
		return header{}, ErrFormat
	case config.Width > maxSide || config.Height > maxSide:
		return header{}, ErrTooLarge
	}
	h := header{width: config.Width, height: config.Height}
	switch format {
	case "jpeg":
		h.decode = jpeg.Decode
		h.decoderBytes = jpegMemory(config, start.Bytes())
		h.exif = readExif(start.Bytes(), imagemeta.JPEG)
	case "png":
		h.decode = png.Decode
		h.decoderBytes = pngMemory(config, start.Bytes())
		if h.decoderBytes > maxMemoryBytes {
			return header{}, ErrTooLarge
		}
		if _, err := io.Copy(io.Discard, r); err != nil { // the EXIF data follows
			return header{}, err
		}
		h.exif = readExif(start.Bytes(), imagemeta.PNG)
	case "gif": // the decoder keeps the first frame within the size in the header
		const copies = 2 // if it is interlaced
		h.decode = gif.Decode
		h.decoderBytes = copies * paddedPixels(h.width, h.height, 1)
	case "webp":
		chunks := readWebPChunks(io.MultiReader(bytes.NewReader(start.Bytes()), r))
		h.decode = webp.Decode
		h.decoderBytes = webPMemory(config, chunks.isLossy)
		h.buffersFile = true
		h.exif = chunks.exif
	default:
		return header{}, ErrFormat
	}
	h.start = start.Bytes()
	return h, nil
}

// paddedPixels returns the area of a picture whose sides are rounded up to whole blocks.
func paddedPixels(width, height, block int) int64 {
	return int64((width+block-1)/block*block) * int64((height+block-1)/block*block)
}

// pngMemory returns the most bytes that image/png allocates for a picture. start has at least its first chunk.
func pngMemory(config image.Config, start []byte) int64 {
	const depthAt, interlaceAt = 24, 28
	total := 4 * paddedPixels(config.Width, config.Height+2, 1) // with two rows of input; a transparent colour turns grey into RGBA
	isUsual := string(start[12:16]) == "IHDR"                   // the decoder skips unknown chunks before it
	if !isUsual || start[depthAt] == 16 {
		total *= 2
	}
	if !isUsual || start[interlaceAt] != 0 { // each pass is a picture of its own
		total *= 2
	}
	return total
}

// webPMemory returns the most bytes that the decoder allocates for a picture, besides the file.
func webPMemory(config image.Config, isLossy bool) int64 {
	// The lossless decoder may build a set of Huffman trees for each tile of 4 by 4 pixels.
	const maxTreeSets, treeSetBytes = 2600, 50 << 10
	pixels := paddedPixels(config.Width, config.Height, 16)
	if isLossy && config.ColorModel == color.YCbCrModel { // an alpha channel is lossless
		return 2 * pixels
	}
	return 9*pixels + min(pixels/16, maxTreeSets)*treeSetBytes
}

// webPChunks describes a WebP file.
type webPChunks struct {
	isLossy bool
	exif    exif
}

// readWebPChunks returns what it finds before an error. The EXIF data follows the pixels, so a large file has none in its header.
func readWebPChunks(r io.Reader) (found webPChunks) {
	const exifFlag = 1 << 3
	_, chunks, err := riff.NewReader(r)
	if err != nil {
		return found
	}
	wantsExif, hasPixels := false, false
	for wantsExif || !hasPixels {
		id, _, data, err := chunks.Next()
		if err != nil {
			break
		}
		switch name := string(id[:]); {
		case name == "VP8X":
			var flags [1]byte
			_, err := io.ReadFull(data, flags[:])
			wantsExif = err == nil && flags[0]&exifFlag != 0
		case name == "EXIF":
			tiff, _ := io.ReadAll(io.LimitReader(data, maxExifBytes)) // readExif uses the intact part
			found.exif = readExif(bytes.TrimPrefix(tiff, []byte("Exif\x00\x00")), imagemeta.TIFF)
			wantsExif = false
		case (name == "VP8 " || name == "VP8L") && !hasPixels:
			found.isLossy = name == "VP8 "
			hasPixels = true
		}
	}
	return found
}
