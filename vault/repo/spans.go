package repo

import (
	"context"
	"slices"

	"btrmesh/vault/format"
)

// spanLimits say how many unwanted bytes a request may read in order to save another request.
type spanLimits struct {
	size, gap int64 // bytes
	freeGap   int64 // a gap of so many bytes is read whatever percent says
	percent   int64 // the size of a span in relation to that of its blobs
}

var (
	forUpkeep   = spanLimits{size: packSize, gap: 64 << 10, percent: 400}
	fewRequests = spanLimits{size: packSize / 2, gap: 1 << 20, freeGap: 320 << 10, percent: 300}
)

// span is a range of a pack that one request reads.
type span struct {
	pack    format.ID
	entries []format.Entry // by offset, without overlap
}

func (p span) start() int64 { return int64(p.entries[0].Offset) }

func (p span) size() int { return int(p.entries[len(p.entries)-1].End() - p.start()) }

// cut returns the bytes of an entry, given those of the span.
func (p span) cut(buf []byte, e format.Entry) []byte {
	return buf[int64(e.Offset)-p.start():][:e.Length:e.Length]
}

// spansOf divides the entries of a pack, sorted by offset, into requests.
func spansOf(pack format.Pack, limits spanLimits) []span {
	var spans []span
	for entries := pack.Blobs; len(entries) > 0; {
		count := 1
		for wanted := int64(entries[0].Length); count < len(entries); count++ {
			next := entries[count]
			gap := int64(next.Offset) - entries[count-1].End()
			size := next.End() - int64(entries[0].Offset)
			wanted += int64(next.Length)
			isWasteful := gap > limits.gap || gap > limits.freeGap && 100*size > wanted*limits.percent
			if gap < 0 || size > limits.size || isWasteful {
				break
			}
		}
		spans = append(spans, span{pack: pack.ID, entries: entries[:count]})
		entries = entries[count:]
	}
	return spans
}

// verifier reads blobs from the storage and authenticates them. It reuses its buffers, so it is for one goroutine.
type verifier struct {
	session                 *Reader
	progress                func(bytes int64) // may be nil
	buf, scratch, plaintext []byte
}

// each visits the entries of pack, which are sorted by offset. sealed is the blob as stored, or nil if it is damaged.
// It is valid only during the call.
func (v *verifier) each(ctx context.Context, pack format.Pack, visit func(e format.Entry, sealed []byte) error) error {
	for _, p := range spansOf(pack, forUpkeep) {
		if err := v.readSpan(ctx, p, visit); err != nil {
			return err
		}
	}
	return nil
}

func (v *verifier) readSpan(ctx context.Context, p span, visit func(format.Entry, []byte) error) error {
	v.buf = slices.Grow(v.buf[:0], p.size())[:p.size()]
	readErr := v.read(ctx, p.pack, p.start(), v.buf)
	if readErr != nil && !isDamage(readErr) {
		return readErr
	}
	if readErr != nil && !isMissing(readErr) && len(p.entries) > 1 {
		// A short file or a bad sector may have spared some of the blobs.
		half := len(p.entries) / 2
		if err := v.readSpan(ctx, span{pack: p.pack, entries: p.entries[:half]}, visit); err != nil {
			return err
		}
		return v.readSpan(ctx, span{pack: p.pack, entries: p.entries[half:]}, visit)
	}
	for _, e := range p.entries {
		sealed := p.cut(v.buf, e)
		if readErr != nil || !v.isGood(e, sealed) {
			sealed = nil
		}
		if err := visit(e, sealed); err != nil {
			return err
		}
	}
	return nil
}

func (v *verifier) read(ctx context.Context, pack format.ID, offset int64, buf []byte) error {
	if err := v.session.readPack(ctx, pack, offset, buf); err != nil {
		return err
	}
	if v.progress != nil {
		v.progress(int64(len(buf)))
	}
	return nil
}

func (v *verifier) isGood(e format.Entry, sealed []byte) bool {
	v.scratch = append(v.scratch[:0], sealed...)
	plaintext, err := v.session.codec.OpenBlob(e, v.scratch, v.plaintext)
	if err == nil && e.UncompressedLength != 0 {
		v.plaintext = plaintext
	}
	return err == nil
}

// header reads the list of blobs from the end of a pack of the given size.
func (v *verifier) header(ctx context.Context, pack format.ID, size int64) ([]format.Entry, error) {
	const firstGuess = 4 << 10 // holds the header of a pack of large blobs
	if size < format.EmptyPackSize {
		return nil, errAltered
	}
	tail := make([]byte, min(size, firstGuess))
	if err := v.read(ctx, pack, size-int64(len(tail)), tail); err != nil {
		return nil, err
	}
	end := len(tail) - format.TrailerSize
	offset, length, err := format.HeaderRange([format.TrailerSize]byte(tail[end:]), size)
	if err != nil {
		return nil, err
	}
	if length <= end {
		return format.DecodeHeader(v.session.repo.key, tail[end-length:end], offset)
	}
	sealed := make([]byte, length)
	if err := v.read(ctx, pack, offset, sealed); err != nil {
		return nil, err
	}
	return format.DecodeHeader(v.session.repo.key, sealed, offset)
}
