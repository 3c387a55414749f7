// Package preview shows what a stored file contains: a small upright copy of a picture, or the start of a text.
//
// Files are untrusted and may come from a slow place. A preview reads no more than it needs, has limits on bytes, memory
// and time, and never touches a disk. Pictures are always re-encoded, so none of their own bytes reaches a browser.
package preview

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"io"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/semaphore"

	"btrmesh/internal/memory"
)

// Limits of a Renderer.
const (
	maxFileBytes   = 64 << 20     // of a picture that must be read in full
	maxMemoryBytes = memory.Total // of one decoder
	maxOpenFiles   = 4
	maxDuration    = 2 * time.Minute // of one preview, from the opening of its file
)

// Limits of the thumbnails that a Renderer remembers, because a page is loaded again after each restore.
const (
	maxRecent      = 400
	maxRecentBytes = 48 << 10 // of each
)

const jpegQuality = 82

// The reasons for which a readable file has no preview.
var (
	ErrFormat   = errors.New("unknown or broken format")
	ErrTooLarge = errors.New("too large for a preview")
)

// Size is a kind of preview.
type Size int

// The kinds of previews.
const (
	// Thumbnail may be the one that a camera has embedded. Editors keep that, so it can show another version of the picture.
	Thumbnail Size = iota
	// ExactThumbnail is always made from the picture itself.
	ExactThumbnail
	Screen
)

// pixels returns the length of the longer side. Smaller pictures are not enlarged.
func (s Size) pixels() int {
	if s == Screen {
		return 1600
	}
	return 320
}

// Picture is an encoded preview.
type Picture struct {
	ContentType string // image/jpeg, or image/png if it has transparent pixels
	Data        []byte // read-only
}

// Renderer makes previews within common limits. It is safe for concurrent use.
type Renderer struct {
	files  *semaphore.Weighted
	memory *memory.Budget
	recent *lru.Cache[thumbnailKey, Picture]
}

type thumbnailKey struct {
	Info
	size Size
}

// NewRenderer returns an idle Renderer, whose decoders claim their memory from budget.
func NewRenderer(budget *memory.Budget) *Renderer {
	recent, _ := lru.New[thumbnailKey, Picture](maxRecent) // fails only for a size below 1
	return &Renderer{files: semaphore.NewWeighted(maxOpenFiles), memory: budget, recent: recent}
}

// Picture returns a preview of a JPEG, PNG, GIF or WebP file. It waits while other work uses up the limits.
func (r *Renderer) Picture(ctx context.Context, source Source, size Size) (Picture, error) {
	if err := r.files.Acquire(ctx, 1); err != nil {
		return Picture{}, err
	}
	defer r.files.Release(1)
	ctx, cancel := context.WithTimeout(ctx, maxDuration)
	defer cancel()
	f, err := open(ctx, source)
	if err != nil {
		return Picture{}, err
	}
	defer f.close()
	isRemembered := size != Screen && f.Version != ""
	key := thumbnailKey{f.Info, size}
	if picture, isKnown := r.recent.Get(key); isKnown && isRemembered {
		return picture, nil
	}
	small, err := r.reduce(ctx, f, size)
	if err != nil {
		return Picture{}, f.explain(err)
	}
	picture, err := encode(small)
	if err != nil {
		return Picture{}, err
	}
	if isRemembered && len(picture.Data) <= maxRecentBytes {
		r.recent.Add(key, picture)
	}
	return picture, nil
}

// reduce returns the picture in f, upright and at most of the given size.
func (r *Renderer) reduce(ctx context.Context, f *file, size Size) (*image.RGBA, error) {
	h, err := readHeader(f)
	if err != nil {
		return nil, err
	}
	if size == Thumbnail {
		if embedded, area, ok := h.embeddedThumbnail(); ok {
			return shrink(ctx, embedded, area, size, h.orientation)
		}
	}
	need := h.memoryFor(f.SizeBytes)
	if f.SizeBytes > maxFileBytes || need > maxMemoryBytes {
		return nil, ErrTooLarge
	}
	release, err := r.memory.Claim(ctx, need)
	if err != nil {
		return nil, err
	}
	defer release()
	whole, err := h.decode(io.MultiReader(bytes.NewReader(h.start), f))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFormat, err)
	}
	return shrink(ctx, whole, whole.Bounds(), size, h.orientation)
}

func encode(picture *image.RGBA) (Picture, error) {
	var data bytes.Buffer
	if picture.Opaque() {
		err := jpeg.Encode(&data, picture, &jpeg.Options{Quality: jpegQuality})
		return Picture{ContentType: "image/jpeg", Data: data.Bytes()}, err
	}
	encoder := png.Encoder{CompressionLevel: png.BestSpeed}
	err := encoder.Encode(&data, picture)
	return Picture{ContentType: "image/png", Data: data.Bytes()}, err
}
