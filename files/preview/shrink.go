package preview

import (
	"context"
	"image"
	"image/color"

	"golang.org/x/image/draw"
)

// maxSamples limits the points per side that are averaged into one pixel.
const maxSamples = 4

// orientation is the EXIF code of the way in which a picture is stored. Codes other than 2 to 8 mean upright.
type orientation int64

// swapsSides reports whether the stored rows are the columns of the upright picture.
func (o orientation) swapsSides() bool { return 5 <= o && o <= 8 }

// upright returns where a pixel of a stored picture of the given size belongs.
func (o orientation) upright(p, size image.Point) image.Point {
	if o == 2 || o == 3 || o == 7 || o == 8 {
		p.X = size.X - 1 - p.X
	}
	if o == 3 || o == 4 || o == 6 || o == 7 {
		p.Y = size.Y - 1 - p.Y
	}
	if o.swapsSides() {
		return image.Pt(p.Y, p.X)
	}
	return p
}

// shrink returns an area of a picture, upright and at most of the given size. It works row by row, because the smooth
// scalers of x/image/draw take several times the memory of the picture.
func shrink(ctx context.Context, picture image.Image, area image.Rectangle, limit Size, o orientation) (*image.RGBA, error) {
	if area.Empty() {
		return nil, ErrFormat
	}
	side := max(area.Dx(), area.Dy())
	newSide := min(side, limit.pixels())
	size := image.Pt(max(1, area.Dx()*newSide/side), max(1, area.Dy()*newSide/side))
	samples := min(maxSamples, (side+2*newSide-1)/(2*newSide)) // each blends two pixels per side

	bounds := image.Rectangle{Max: size}
	if o.swapsSides() {
		bounds.Max = image.Pt(size.Y, size.X)
	}
	result := image.NewRGBA(bounds)
	row := image.NewRGBA(image.Rect(0, 0, size.X*samples, samples))
	for y := range size.Y {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		whole := image.Rectangle{Max: size.Mul(samples)}.Sub(image.Pt(0, y*samples))
		draw.ApproxBiLinear.Scale(row, whole, picture, area, draw.Src, nil)
		for x := range size.X {
			to := o.upright(image.Pt(x, y), size)
			result.SetRGBA(to.X, to.Y, average(row, x*samples, samples))
		}
	}
	return result, nil
}

// average returns the mean colour of the square of row that begins at left.
func average(row *image.RGBA, left, side int) color.RGBA {
	var r, g, b, a int
	for y := range side {
		for x := range side {
			c := row.RGBAAt(left+x, y)
			r += int(c.R)
			g += int(c.G)
			b += int(c.B)
			a += int(c.A)
		}
	}
	n := side * side
	return color.RGBA{R: uint8(r / n), G: uint8(g / n), B: uint8(b / n), A: uint8(a / n)} //nolint:gosec // means of bytes
}
