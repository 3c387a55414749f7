package repo

import (
	"context"
	"slices"

	"btrmesh/vault/format"
)

// Exclusive measures what forgetting snapshots would free. Each history lists snapshot files, oldest first. The result has, for
// each of them, the stored bytes that become unused when it is forgotten after the earlier ones of its history. Data that several
// histories use counts for none.
func (s *Reader) Exclusive(ctx context.Context, histories [][]format.ID) (map[format.ID]int64, error) {
	snapshots, err := s.surveySnapshots(ctx)
	if err != nil {
		return nil, err
	}
	trees := map[format.ID]format.ID{}
	for _, file := range slices.Concat(histories...) {
		trees[file] = format.ID{}
	}
	freed := map[format.ID]int64{}
	err = s.withView(func(v *view) error {
		w := newWalker(s, v, newDamage())
		for _, root := range snapshots.roots {
			if _, mayGo := trees[root.snapshot]; mayGo {
				trees[root.snapshot] = root.tree
			} else if _, err := w.walk(ctx, root.tree, 0); err != nil {
				return err
			}
		}
		kept := slices.Clone(w.reached)
		lastUsers := map[location]format.ID{} // zero if several histories use the blob
		for _, history := range histories {
			copy(w.reached, kept)
			for _, file := range slices.Backward(history) {
				w.onReach = func(blob location) {
					if _, isShared := lastUsers[blob]; isShared {
						lastUsers[blob] = format.ID{}
					} else {
						lastUsers[blob] = file
					}
				}
				if _, err := w.walk(ctx, trees[file], 0); err != nil {
					return err
				}
			}
		}
		for blob, file := range lastUsers {
			freed[file] += blob.PackedSize()
		}
		return nil
	})
	delete(freed, format.ID{})
	return freed, err
}

// ReserveBytes returns the most that a repository holds back for Prune on a disk of the given size.
func ReserveBytes(total int64) int64 { return reserveSize(0, 0, total) }
