package repo

import (
	"context"
	"sync/atomic"

	"btrmesh/vault/format"
)

// Apportion returns, for each root tree, the stored bytes that it needs and no earlier one does. It reads directories
// but no file data, and omits whatever is lost. It also adds the bytes to progress.
func (s *Reader) Apportion(ctx context.Context, trees []format.ID, progress *atomic.Int64) ([]int64, error) {
	bytes := make([]int64, len(trees))
	err := s.withView(func(v *view) error {
		w := newWalker(s, v, newDamage())
		for i, tree := range trees {
			bytes[i] = 0
			w.onReach = func(blob location) {
				bytes[i] += blob.PackedSize()
				progress.Add(blob.PackedSize())
			}
			if _, err := w.walk(ctx, tree, 0); err != nil {
				return err
			}
		}
		return nil
	})
	return bytes, err
}
