package preview

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"image/jpeg"
)

// Limits of an embedded thumbnail, in pixels on its longer side. Cameras use 160, and phones up to 640.
const (
	minEmbeddedSide = 120
	maxEmbeddedSide = 1024
)

// jpegMemory returns the most bytes that image/jpeg allocates for a picture. That depends on properties of its frame which
// config does not reveal. The frame is the segment in start that has the same size, and the costliest counts if several seem to be.
func jpegMemory(config image.Config, start []byte) int64 {
	const markerProgressive, markerToSize, precision, largestBlock = 0xc2, 3, 8, 32
	size := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16([]byte{precision}, uint16(config.Height)), uint16(config.Width))
	pixels := paddedPixels(config.Width, config.Height, largestBlock)
	var most int64
	for at := markerToSize; at < len(start); at++ {
		components, isFrame := bytes.CutPrefix(start[at:], size)
		if !isFrame {
			continue
		}
		total := samples(pixels, components)
		if start[at-markerToSize] == markerProgressive { // it keeps a coefficient of 4 bytes for each sample
			total *= 5
		}
		most = max(most, total)
	}
	if isConverted := config.ColorModel == color.RGBAModel || config.ColorModel == color.CMYKModel; isConverted {
		most += 4 * pixels
	}
	return most
}

// samples counts the samples of a picture, given the list of components in its frame. The first has one for each pixel.
func samples(pixels int64, list []byte) (total int64) {
	const maxComponents, componentBytes, factorsAt = 4, 3, 2
	density := func(i int) int64 {
		factors := list[factorsAt+i*componentBytes]
		return max(int64(factors>>4)*int64(factors&0xf), 1)
	}
	for i := 0; i < maxComponents && factorsAt+i*componentBytes < len(list) && i < int(list[0]); i++ {
		total += pixels * density(i) / density(0)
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
