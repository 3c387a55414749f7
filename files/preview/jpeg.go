package preview

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"image"
	"image/jpeg"
	"io"
)

// The JPEG markers that matter before the pixels.
const (
	markerBaseline    = 0xc0
	markerExtended    = 0xc1
	markerProgressive = 0xc2
	markerRestart0    = 0xd0
	markerRestart7    = 0xd7
	markerStart       = 0xd8
	markerEnd         = 0xd9
	markerScan        = 0xda
	markerExif        = 0xe1
	markerAdobe       = 0xee
)

// Limits of an embedded thumbnail, in pixels on its longer side. Cameras use 160, and phones up to 640.
const (
	minEmbeddedSide = 120
	maxEmbeddedSide = 1024
)

// readJPEGHeader reads the segments before the first scan. It must find the same frame as image/jpeg, which does not
// reveal the properties that decide its use of memory.
func readJPEGHeader(r *bufio.Reader) (header, error) {
	if _, err := r.Discard(2); err != nil {
		return header{}, err
	}
	var frame jpegFrame
	var meta exif
	mayBeRGB := false
	for {
		marker, segment, err := nextSegment(r)
		if err != nil {
			return header{}, err
		}
		switch marker {
		case markerBaseline, markerExtended, markerProgressive:
			if frame.components != nil {
				return header{}, jpeg.FormatError("several frames")
			}
			if frame, err = parseFrame(marker, segment); err != nil {
				return header{}, err
			}
		case markerExif:
			if bytes.HasPrefix(segment, []byte(exifPrefix)) && meta.orientation == 0 && meta.thumbnail == nil {
				meta = parseExif(segment)
			}
		case markerAdobe:
			const transformAt = 11
			mayBeRGB = mayBeRGB || len(segment) > transformAt && segment[transformAt] == 0
		case markerScan:
			return header{width: frame.width, height: frame.height, decode: jpeg.Decode, decoderBytes: frame.memory(mayBeRGB), exif: meta}, nil
		}
	}
}

// nextSegment returns the next marker that has data. Like image/jpeg, it skips stray bytes.
func nextSegment(r *bufio.Reader) (marker byte, data []byte, err error) {
	for previous := byte(0); ; previous = marker {
		if marker, err = r.ReadByte(); err != nil {
			return 0, nil, err
		}
		isRestart := markerRestart0 <= marker && marker <= markerRestart7
		if previous == 0xff && marker != 0xff && marker != 0 && !isRestart {
			break
		}
	}
	var length uint16 // includes itself
	if err := binary.Read(r, binary.BigEndian, &length); err != nil {
		return 0, nil, err
	}
	if marker == markerEnd || length < 2 {
		return 0, nil, jpeg.FormatError("no scan")
	}
	data = make([]byte, length-2)
	_, err = io.ReadFull(r, data)
	return marker, data, err
}

// jpegFrame is a start-of-frame segment.
type jpegFrame struct {
	width, height int
	isProgressive bool
	components    []jpegComponent
}

type jpegComponent struct {
	id      byte
	samples int64 // relative to those of the other components
}

func parseFrame(marker byte, segment []byte) (jpegFrame, error) {
	const fixedBytes, componentBytes = 6, 3
	if len(segment) < fixedBytes+componentBytes {
		return jpegFrame{}, jpeg.FormatError("short frame")
	}
	frame := jpegFrame{
		height: int(binary.BigEndian.Uint16(segment[1:])), width: int(binary.BigEndian.Uint16(segment[3:])),
		isProgressive: marker == markerProgressive,
	}
	for rest := segment[fixedBytes:]; len(rest) >= componentBytes; rest = rest[componentBytes:] {
		samples := int64(rest[1]>>4) * int64(rest[1]&0xf)
		if samples == 0 {
			return jpegFrame{}, jpeg.FormatError("component without samples")
		}
		frame.components = append(frame.components, jpegComponent{id: rest[0], samples: samples})
	}
	return frame, nil
}

// memory returns the bytes that image/jpeg allocates for the frame.
func (f jpegFrame) memory(mayBeRGB bool) int64 {
	if len(f.components) == 0 {
		return 0
	}
	const largestBlock = 32
	pixels := paddedPixels(f.width, f.height, largestBlock)
	var total int64
	for _, c := range f.components {
		total += pixels * c.samples / f.components[0].samples
	}
	if f.isProgressive { // it keeps a coefficient of 4 bytes for each sample
		total *= 5
	}
	if isConverted := mayBeRGB || f.components[0].id == 'R' || len(f.components) == 4; isConverted {
		total += 4 * pixels
	}
	return total
}

// embeddedThumbnail returns the thumbnail in the EXIF data and its area without the black bars that cameras add. ok is
// false if there is none that can stand for the picture.
func (h header) embeddedThumbnail() (thumbnail image.Image, area image.Rectangle, ok bool) {
	config, err := jpeg.DecodeConfig(bytes.NewReader(h.thumbnail))
	if err != nil {
		return nil, area, false
	}
	side := max(config.Width, config.Height)
	isOutdated := (config.Width > config.Height) != (h.width > h.height) // an editor has turned or cropped the picture
	if side < minEmbeddedSide || side > maxEmbeddedSide || isOutdated {
		return nil, area, false
	}
	thumbnail, err = jpeg.Decode(bytes.NewReader(h.thumbnail))
	if err != nil {
		return nil, area, false
	}
	bar := image.Pt(max(0, config.Width-config.Height*h.width/h.height), max(0, config.Height-config.Width*h.height/h.width))
	bar = bar.Add(image.Pt(1, 1)).Div(2)
	area = image.Rectangle{Min: bar, Max: thumbnail.Bounds().Max.Sub(bar)}
	return thumbnail, area, !area.Empty()
}
