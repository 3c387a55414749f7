// Package previewtest generates pictures for tests and benchmarks.
package previewtest

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"slices"
)

// Landscape draws a sky, a sun and hills that differ with the seed. It has the noise of a photo, and so the file size.
//
//nolint:gosec // the colours fit into bytes, and the noise is no secret
func Landscape(seed, width, height int) image.Image {
	picture := image.NewRGBA(image.Rect(0, 0, width, height))
	noise := rand.New(rand.NewPCG(uint64(seed), 0))
	for column := range width {
		x := float64(column) / float64(width)
		horizon := int(float64(height) * (0.65 + 0.1*math.Sin(6*x+float64(seed))))
		for row := range height {
			r, g, b := 60+seed*23%80+100*row/height, 130+70*row/height, 235-seed*31%90
			switch {
			case row > horizon:
				r, g, b = 30+seed*37%90, 170-90*row/height, 60
			case math.Hypot(x-0.2-float64(seed%7)/10, float64(row)/float64(width)-0.15) < 0.06:
				r, g, b = 240, 225, 160
			}
			n := noise.IntN(16)
			picture.SetRGBA(column, row, color.RGBA{R: uint8(r + n), G: uint8(g + n), B: uint8(b + n), A: 255})
		}
	}
	return picture
}

// JPEG encodes a picture as a camera does. It returns nil if the picture is too large for the format.
func JPEG(picture image.Image) []byte {
	var file bytes.Buffer
	if jpeg.Encode(&file, picture, &jpeg.Options{Quality: 92}) != nil {
		return nil
	}
	return file.Bytes()
}

// ProgressiveJPEG returns a grey picture with 4:2:0 subsampling. It has only one scan, but takes the memory of any other.
//
//nolint:gosec // the sides of a JPEG file have 16 bits
func ProgressiveJPEG(width, height int) []byte {
	const blocksPerUnit = 6
	frame := []byte{8, byte(height >> 8), byte(height), byte(width >> 8), byte(width), 3, 1, 0x22, 0, 2, 0x11, 0, 3, 0x11, 0}
	quantization := append([]byte{0}, bytes.Repeat([]byte{1}, 64)...)
	huffman := append([]byte{0, 1}, make([]byte, 16)...) // one code of one bit, for "no difference"
	scan := []byte{3, 1, 0, 2, 0, 3, 0, 0, 0, 0}
	bits := make([]byte, (width+15)/16*((height+15)/16)*blocksPerUnit/8+1)
	return slices.Concat([]byte{0xff, 0xd8}, segment(0xdb, quantization), segment(0xc2, frame), segment(0xc4, huffman),
		segment(0xda, scan), bits, []byte{0xff, 0xd9})
}

// Exif returns EXIF data with an orientation and a thumbnail, which may be nil.
//
//nolint:gosec // the thumbnail is small
func Exif(order binary.AppendByteOrder, orientation uint16, thumbnail []byte) []byte {
	const firstDirectory, secondDirectory, thumbnailOffset = 8, 26, 56
	const typeShort, typeLong = 3, 4
	var data []byte
	shorts := func(values ...uint16) {
		for _, v := range values {
			data = order.AppendUint16(data, v)
		}
	}
	longs := func(values ...uint32) {
		for _, v := range values {
			data = order.AppendUint32(data, v)
		}
	}
	data = append(data, map[bool]string{true: "II", false: "MM"}[order == binary.LittleEndian]...)
	shorts(42)
	longs(firstDirectory)
	shorts(1, 0x0112, typeShort)
	longs(1)
	shorts(orientation, 0)
	longs(secondDirectory)
	shorts(2, 0x0201, typeLong)
	longs(1, thumbnailOffset)
	shorts(0x0202, typeLong)
	longs(1, uint32(len(thumbnail)), 0)
	return append(data, thumbnail...)
}

// WithExif inserts EXIF data into a JPEG file.
func WithExif(file, exif []byte) []byte {
	return slices.Concat(file[:2], segment(0xe1, append([]byte("Exif\x00\x00"), exif...)), file[2:])
}

func segment(marker byte, data []byte) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{0xff, marker}, uint16(len(data)+2)), data...) //nolint:gosec // segments are small
}
