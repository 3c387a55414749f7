package preview

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"image"
	"image/color"
	"image/draw"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/bep/imagemeta"

	"btrmesh/internal/memory"
	"btrmesh/test/support/previewtest"
)

var (
	red   = color.RGBA{R: 255, A: 255}
	green = color.RGBA{G: 255, A: 255}
	blue  = color.RGBA{B: 255, A: 255}
	white = color.RGBA{R: 255, G: 255, B: 255, A: 255}
	black = color.RGBA{A: 255}
)

// stored is a file that counts the bytes that are taken from it.
type stored struct {
	data []byte
	info Info // with the size of data, unless it has another
	sent int
}

func (s *stored) source(_ context.Context, start func(Info) io.Writer) error {
	info := s.info
	if info.SizeBytes == 0 {
		info.SizeBytes = int64(len(s.data))
	}
	w := start(info)
	for chunk := range slices.Chunk(s.data, 4096) {
		s.sent += len(chunk)
		if _, err := w.Write(chunk); err != nil {
			return err
		}
	}
	return nil
}

func sourceOf(data []byte) Source { return (&stored{data: data}).source }

// quarters returns a picture whose quarters have the given colours, in reading order.
func quarters(width, height int, colours ...color.Color) *image.RGBA {
	picture := image.NewRGBA(image.Rect(0, 0, width, height))
	for i, c := range colours {
		area := image.Rect(0, 0, width/2, height/2).Add(image.Pt(i%2*width/2, i/2*height/2))
		draw.Draw(picture, area, image.NewUniform(c), image.Point{}, draw.Src)
	}
	return picture
}

// describe returns the size of a preview and the colours of its corners, in reading order.
func describe(t *testing.T, source Source, size Size) string {
	t.Helper()
	result, err := NewRenderer(memory.NewBudget()).Picture(t.Context(), source, size)
	if err != nil {
		t.Fatal(err)
	}
	picture, format, err := image.Decode(bytes.NewReader(result.Data))
	if err != nil || result.ContentType != "image/"+format {
		t.Fatalf("the preview of type %s is %q: %v", result.ContentType, format, err)
	}
	end := picture.Bounds().Max
	text := fmt.Sprintf("%s %dx%d ", format, end.X, end.Y)
	palette := color.Palette{red, green, blue, white, black, color.Transparent}
	for _, corner := range []image.Point{{0, 0}, {end.X - 1, 0}, {0, end.Y - 1}, {end.X - 1, end.Y - 1}} {
		text += string("RGBWK-"[palette.Index(picture.At(corner.X, corner.Y))])
	}
	return text
}

func encodePNG(tb testing.TB, picture image.Image) []byte {
	tb.Helper()
	var file bytes.Buffer
	if err := png.Encode(&file, picture); err != nil {
		tb.Fatal(err)
	}
	return file.Bytes()
}

func encodeGIF(tb testing.TB, picture image.Image) []byte {
	tb.Helper()
	var file bytes.Buffer
	if err := gif.Encode(&file, picture, nil); err != nil {
		tb.Fatal(err)
	}
	return file.Bytes()
}

const pngHeaderBytes = 33

func pngChunk(name string, data []byte) []byte {
	body := append([]byte(name), data...)
	return binary.BigEndian.AppendUint32(append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), body...), crc32.ChecksumIEEE(body))
}

// pngStart returns the start of an RGBA picture, up to its pixels.
func pngStart(width, height uint32, depth, interlace byte) []byte {
	size := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, width), height)
	return slices.Concat([]byte("\x89PNG\r\n\x1a\n"), pngChunk("IHDR", append(size, depth, 6, 0, 0, interlace)), pngChunk("IDAT", nil))
}

func riffChunk(name string, data []byte) []byte {
	return slices.Concat([]byte(name), binary.LittleEndian.AppendUint32(nil, uint32(len(data))), data, make([]byte, len(data)%2))
}

// redWebP returns a lossless picture. With EXIF data, it has the extended format.
func redWebP(width, height int, exif []byte) []byte {
	pixels := make([]byte, 20)
	position := 0
	put := func(value, bits int) {
		for i := range bits {
			pixels[position/8] |= byte(value>>i&1) << (position % 8)
			position++
		}
	}
	put(0x2f, 8)
	put(width-1, 14)
	put(height-1, 14)
	put(0, 7)                                         // no alpha, version, transform, cache or tiles
	for _, symbol := range []int{0, 255, 0, 255, 0} { // green, red, blue, alpha and distance each have one
		put(0b101, 3)
		put(symbol, 8)
	}
	chunks := riffChunk("VP8L", pixels)
	if exif != nil {
		extended := []byte{1 << 3, 0, 0, 0, byte(width - 1), byte((width - 1) >> 8), 0, byte(height - 1), byte((height - 1) >> 8), 0}
		chunks = slices.Concat(riffChunk("VP8X", extended), chunks, riffChunk("EXIF", exif))
	}
	return riffChunk("RIFF", append([]byte("WEBP"), chunks...))
}

func TestRenderer_ShowsEachFormat(t *testing.T) {
	picture := quarters(800, 400, red, green, blue, white)
	turned := previewtest.Exif(binary.BigEndian, 6, nil)
	plainPNG := encodePNG(t, picture)
	deep := image.NewRGBA64(picture.Rect)
	draw.Draw(deep, deep.Rect, picture, image.Point{}, draw.Src)
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"JPEG":            {previewtest.JPEG(picture), "jpeg 320x160 RGBW"},
		"PNG":             {plainPNG, "jpeg 320x160 RGBW"},
		"16-bit PNG":      {encodePNG(t, deep), "jpeg 320x160 RGBW"},
		"turned PNG":      {slices.Insert(slices.Clone(plainPNG), pngHeaderBytes, pngChunk("eXIf", turned)...), "jpeg 160x320 BRWG"},
		"transparent PNG": {encodePNG(t, quarters(40, 20, red, green, blue)), "png 40x20 RGB-"},
		"thin PNG":        {encodePNG(t, quarters(4000, 2, red, red, red, red)), "jpeg 320x1 RRRR"},
		"GIF":             {encodeGIF(t, picture), "jpeg 320x160 RGBW"},
		"WebP":            {redWebP(640, 480, nil), "jpeg 320x240 RRRR"},
		"prefixed EXIF":   {redWebP(640, 480, append([]byte("Exif\x00\x00"), turned...)), "jpeg 240x320 RRRR"},
		"turned WebP":     {redWebP(640, 480, turned), "jpeg 240x320 RRRR"},
	} {
		if got := describe(t, sourceOf(c.file), Thumbnail); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestRenderer_TurnsPhotosUpright(t *testing.T) {
	file := previewtest.JPEG(quarters(64, 32, red, green, blue, white))
	for orientation, want := range []string{
		"64x32 RGBW", "64x32 RGBW", "64x32 GRWB", "64x32 WBGR", "64x32 BWRG", "32x64 RBGW", "32x64 BRWG", "32x64 WGBR", "32x64 GWRB", "64x32 RGBW",
	} {
		for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
			photo := previewtest.WithExif(file, previewtest.Exif(order, uint16(orientation), nil))
			if got := describe(t, sourceOf(photo), Screen); got != "jpeg "+want {
				t.Errorf("orientation %d, %v: got %s, want %s", orientation, order, got, want)
			}
		}
	}
}

func TestRenderer_ReadsOnlyTheHeadForAnEmbeddedThumbnail(t *testing.T) {
	letterboxed := quarters(160, 120, black, black, black, black)
	draw.Draw(letterboxed, image.Rect(0, 20, 160, 100), quarters(160, 80, red, green, blue, white), image.Point{}, draw.Src)
	large := previewtest.JPEG(previewtest.Landscape(1, 1600, 800))
	with := func(thumbnail []byte) *stored {
		return &stored{data: previewtest.WithExif(large, previewtest.Exif(binary.LittleEndian, 6, thumbnail))}
	}
	photo := with(previewtest.JPEG(letterboxed))
	photo.info.SizeBytes = 2 * maxFileBytes
	if got, want := describe(t, photo.source, Thumbnail), "jpeg 80x160 BRWG"; got != want || photo.sent > 16<<10 {
		t.Errorf("got %s from %d of %d bytes, want %s", got, photo.sent, len(photo.data), want)
	}
	if got := describe(t, with(previewtest.JPEG(letterboxed)).source, Screen); !strings.HasPrefix(got, "jpeg 800x1600") {
		t.Errorf("the large preview is %s", got)
	}
	if got := describe(t, with(previewtest.JPEG(letterboxed)).source, ExactThumbnail); !strings.HasPrefix(got, "jpeg 160x320") {
		t.Errorf("the exact thumbnail is %s", got)
	}
	for name, thumbnail := range map[string][]byte{
		"broken":   previewtest.JPEG(letterboxed)[:700],
		"tiny":     previewtest.JPEG(quarters(16, 8, red)),
		"huge":     previewtest.ProgressiveJPEG(4000, 2000),
		"outdated": previewtest.JPEG(quarters(120, 160, red)),
	} {
		if got := describe(t, with(thumbnail).source, Thumbnail); !strings.HasPrefix(got, "jpeg 160x320") {
			t.Errorf("with a %s thumbnail, the preview is %s", name, got)
		}
	}
}

func TestRenderer_RefusesFromTheHeader(t *testing.T) {
	small := previewtest.JPEG(quarters(64, 32, red))
	for name, c := range map[string]struct {
		file stored
		want error
	}{
		"many bytes":        {stored{data: small, info: Info{SizeBytes: maxFileBytes + 1}}, ErrTooLarge},
		"progressive JPEG":  {stored{data: previewtest.ProgressiveJPEG(7000, 5000)}, ErrTooLarge},
		"16-bit PNG":        {stored{data: pngStart(6000, 5000, 16, 0)}, ErrTooLarge},
		"interlaced PNG":    {stored{data: pngStart(6000, 5000, 8, 1)}, ErrTooLarge},
		"wide PNG":          {stored{data: pngStart(1<<31-1, 1, 16, 1)}, ErrTooLarge},
		"widest PNG":        {stored{data: pngStart(1<<31-1, 1<<31-1, 16, 1)}, ErrFormat}, // image/png cannot count its pixels
		"GIF":               {stored{data: []byte("GIF89a\xff\xff\xff\xff\x00\x00\x00")}, ErrTooLarge},
		"WebP":              {stored{data: redWebP(16000, 16000, nil)}, ErrTooLarge},
		"PNG without width": {stored{data: pngStart(0, 10, 8, 0)}, ErrFormat},
		"SVG":               {stored{data: []byte("<svg/>")}, ErrFormat},
		"folder":            {stored{data: small, info: Info{SizeBytes: -1}}, ErrFormat},
	} {
		c.file.data = append(slices.Clone(c.file.data), make([]byte, 1<<20)...)
		if _, err := NewRenderer(memory.NewBudget()).Picture(t.Context(), c.file.source, Thumbnail); !errors.Is(err, c.want) || c.file.sent > 16<<10 {
			t.Errorf("%s: %v after %d bytes, want %v", name, err, c.file.sent, c.want)
		}
	}
	if _, err := NewRenderer(memory.NewBudget()).Picture(t.Context(), sourceOf(small[:len(small)-20]), Thumbnail); !errors.Is(err, ErrFormat) {
		t.Errorf("a file without its end: %v", err)
	}
	endless := stored{data: append([]byte{0xff, 0xd8}, make([]byte, 2*maxHeaderBytes)...)}
	r := NewRenderer(memory.NewBudget())
	if _, err := r.Picture(t.Context(), endless.source, Thumbnail); !errors.Is(err, ErrFormat) || endless.sent > maxHeaderBytes+4096 {
		t.Errorf("a header without an end: %v after %d bytes", err, endless.sent)
	}
}

// A new release of a decoder may need more memory than the header predicts.
func TestHeader_PredictsTheMemoryOfEachDecoder(t *testing.T) {
	const width, height, fixedBytes = 1500, 1000, 256 << 10
	area := image.Rect(0, 0, width, height)
	for name, file := range map[string][]byte{
		"JPEG":             previewtest.JPEG(image.NewRGBA(area)),
		"grey JPEG":        previewtest.JPEG(image.NewGray(area)),
		"progressive JPEG": previewtest.ProgressiveJPEG(width, height),
		"PNG":              encodePNG(t, image.NewNRGBA(area)),
		"16-bit PNG":       encodePNG(t, image.NewNRGBA64(area)),
		"GIF":              encodeGIF(t, image.NewPaletted(area, color.Palette{red, blue})),
		"WebP":             redWebP(width, height, nil),
	} {
		h, err := readHeader(bytes.NewReader(file))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err = h.decode(bytes.NewReader(file))
		runtime.ReadMemStats(&after)
		if used, predicted := int64(after.TotalAlloc-before.TotalAlloc), h.memoryFor(int64(len(file))); err != nil || used > predicted+fixedBytes {
			t.Errorf("%s: %d bytes instead of %d: %v", name, used, predicted, err)
		}
	}
	h, err := readHeader(bytes.NewReader(previewtest.ProgressiveJPEG(6000, 4000)))
	if err != nil || h.memoryFor(0) > maxMemoryBytes {
		t.Errorf("a progressive photo of 24 megapixels takes %d bytes: %v", h.memoryFor(0), err)
	}
}

func TestRenderer_LimitsAndCancelsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 10
		start := previewtest.ProgressiveJPEG(4000, 4000)[:200] // takes more than half of the memory
		var open atomic.Int32
		hanging := func(ctx context.Context, begin func(Info) io.Writer) error {
			open.Add(1)
			defer open.Add(-1)
			if _, err := begin(Info{SizeBytes: 1 << 20}).Write(start); err != nil {
				return err
			}
			<-ctx.Done()
			return ctx.Err()
		}
		r := NewRenderer(memory.NewBudget())
		ctx, cancel := context.WithCancel(t.Context())
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		var all sync.WaitGroup
		for range requests {
			all.Go(func() {
				if _, err := r.Picture(ctx, hanging, Thumbnail); !errors.Is(err, context.Canceled) {
					t.Errorf("a cancelled preview ends with %v", err)
				}
			})
		}
		synctest.Wait()
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; open.Load() != maxOpenFiles || used > maxMemoryBytes {
			t.Errorf("%d files are open, with %d bytes", open.Load(), used)
		}
		cancel()
		all.Wait()
		_, isFree := r.memory.Borrow(maxMemoryBytes)
		if open.Load() != 0 || !isFree || !r.files.TryAcquire(maxOpenFiles) {
			t.Error("cancelled previews keep their resources")
		}
		if _, err := NewRenderer(memory.NewBudget()).Picture(t.Context(), hanging, Thumbnail); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a file that hangs ends with %v", err)
		}
	})
}

func TestRenderer_ReportsTheErrorOfItsSource(t *testing.T) {
	file := previewtest.JPEG(previewtest.Landscape(1, 200, 100))
	failure := errors.New("the disk is gone")
	for _, sent := range []int{-1, 0, 100, len(file) / 2} {
		source := func(_ context.Context, start func(Info) io.Writer) error {
			if sent >= 0 {
				if _, err := start(Info{SizeBytes: int64(len(file))}).Write(file[:sent]); err != nil {
					return err
				}
			}
			return failure
		}
		if _, err := NewRenderer(memory.NewBudget()).Picture(t.Context(), source, Thumbnail); !errors.Is(err, failure) {
			t.Errorf("after %d bytes: %v", sent, err)
		}
	}
}

func TestRenderer_RemembersThumbnailsByVersion(t *testing.T) {
	data := previewtest.JPEG(previewtest.Landscape(1, 600, 400))
	r := NewRenderer(memory.NewBudget())
	for i, step := range []struct {
		version string
		size    Size
		isRead  bool
	}{{"a", Thumbnail, true}, {"a", Thumbnail, false}, {"a", Screen, true}, {"b", Thumbnail, true}, {"", Thumbnail, true}, {"", Thumbnail, true}} {
		file := stored{data: data, info: Info{Version: step.version}}
		picture, err := r.Picture(t.Context(), file.source, step.size)
		if isRead := file.sent == len(data); err != nil || len(picture.Data) == 0 || isRead != step.isRead {
			t.Errorf("step %d: %d bytes were read: %v", i, file.sent, err)
		}
	}
}

func FuzzPicture(f *testing.F) {
	picture := quarters(16, 8, red, green, blue)
	exif := previewtest.Exif(binary.LittleEndian, 6, previewtest.JPEG(quarters(160, 120, red)))
	f.Add(previewtest.WithExif(previewtest.JPEG(picture), exif))
	f.Add(previewtest.ProgressiveJPEG(16, 8))
	f.Add(slices.Insert(encodePNG(f, picture), pngHeaderBytes, pngChunk("eXIf", exif[:60])...))
	f.Add(encodeGIF(f, picture))
	f.Add(redWebP(16, 8, nil))
	f.Add(redWebP(16, 8, exif[:60]))
	f.Fuzz(func(t *testing.T, file []byte) {
		h, err := readHeader(bytes.NewReader(file))
		if err != nil {
			return
		}
		// The limits hold only if the decoder sees the same picture.
		config, _, err := image.DecodeConfig(bytes.NewReader(file))
		if err == nil && (config.Width != h.width || config.Height != h.height) {
			t.Fatalf("the header has %dx%d, and the decoder %dx%d", h.width, h.height, config.Width, config.Height)
		}
		if h.width*h.height > 1<<16 {
			return
		}
		result, err := NewRenderer(memory.NewBudget()).Picture(t.Context(), sourceOf(file), Thumbnail)
		if err != nil {
			return
		}
		decode := map[string]func(io.Reader) (image.Config, error){"image/jpeg": jpeg.DecodeConfig, "image/png": png.DecodeConfig}
		config, err = decode[result.ContentType](bytes.NewReader(result.Data))
		if err != nil || max(config.Width, config.Height) > Thumbnail.pixels() {
			t.Errorf("the preview has %dx%d: %v", config.Width, config.Height, err)
		}
	})
}

func FuzzExif(f *testing.F) {
	start := []byte{0xff, 0xd8}
	f.Add(previewtest.WithExif(start, previewtest.Exif(binary.LittleEndian, 6, []byte("thumbnail"))))
	f.Add(previewtest.WithExif(start, previewtest.Exif(binary.BigEndian, 3, nil)))
	f.Fuzz(func(t *testing.T, data []byte) {
		if found := readExif(data, imagemeta.JPEG); !bytes.Contains(data, found.thumbnail) {
			t.Errorf("the thumbnail %q is not in the data", found.thumbnail)
		}
	})
}
