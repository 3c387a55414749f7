package repo

import (
	"context"
	"maps"
	"slices"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// A visitor has no lock, so a prune can move blobs under it. The prune indexes the new packs before it deletes
// the old ones, and the visitor therefore finds a moved blob by reading the index again.

// maxCatchUps limits how often a visitor reads the index again for one purpose.
const maxCatchUps = 8

// readOnly is storage that refuses every change.
type readOnly struct{ backend.Backend }

func (readOnly) Save(context.Context, backend.Handle, []byte) error { return backend.ErrReadOnly }
func (readOnly) Remove(context.Context, backend.Handle) error       { return backend.ErrReadOnly }

// catchUp refreshes the index until no file has disappeared between its listing and its download.
func (r *Repository) catchUp(ctx context.Context, codec *format.Codec) error {
	for range maxCatchUps {
		before := r.index.unreadableFiles()
		if err := r.index.refresh(ctx, codec); err != nil {
			return err
		}
		if !r.options.Visitor || maps.Equal(before, r.index.unreadableFiles()) {
			break
		}
	}
	return nil
}

// loadMoved loads a blob that was not readable at any of the tried locations.
func (s *Reader) loadMoved(ctx context.Context, blob format.Blob, tried []location) ([]byte, error) {
	for range maxCatchUps {
		if err := s.repo.catchUp(ctx, s.codec); err != nil {
			return nil, err
		}
		copies, err := s.find(blob, true)
		if err != nil {
			return nil, err
		}
		if slices.EqualFunc(copies, tried, func(a, b location) bool { return compareLocations(a, b) == 0 }) {
			break
		}
		if plaintext, err := s.loadAny(ctx, blob, copies); !isDamage(err) {
			return plaintext, err
		}
		tried = copies
	}
	return nil, &DamageError{Blob: blob}
}
