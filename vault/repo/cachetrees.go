package repo

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"btrmesh/vault/format"
)

const (
	maxCachedTrees = 1 << 19 // bounds the memory of CacheTrees
	maxPrefetch    = 2 * treePackSize
)

// CacheTrees copies a tree and those below it to the cache, for a caller that is going to walk them all. It downloads
// the packs of each level concurrently, whereas the walk would wait for one after the other. It leaves damaged and very
// large trees to that walk.
func (s *Reader) CacheTrees(ctx context.Context, root format.ID) error {
	seen := map[format.ID]bool{root: true}
	fetched := map[format.ID]bool{} // packs
	for level := []format.ID{root}; len(level) > 0 && len(seen) < maxCachedTrees && s.repo.cache.dir != ""; {
		var next []format.ID
		missing := map[format.ID]location{} // by pack
		for _, id := range level {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			copies, err := s.find(format.Blob{Type: format.TreeBlob, ID: id}, false)
			if err != nil {
				return err
			}
			if len(copies) == 0 || copies[0].packSize > maxPrefetch || copies[0].End() > copies[0].packSize {
				continue
			}
			where := copies[0]
			tree, notCached := s.codec.OpenBlob(where.Entry, s.cachedTree(where.pack, where.Entry), nil)
			if notCached != nil && !fetched[where.pack] {
				missing[where.pack] = where
				next = append(next, id)
			}
			next = appendSubtrees(next, tree, seen)
		}
		if err := s.fetchTreePacks(ctx, slices.Collect(maps.Values(missing))); err != nil {
			return err
		}
		for pack := range missing {
			fetched[pack] = true
		}
		level = next
	}
	return nil
}

func (s *Reader) fetchTreePacks(ctx context.Context, trees []location) error {
	loads, ctx := errgroup.WithContext(ctx)
	loads.SetLimit(parallelLoads)
	inFlight := semaphore.NewWeighted(maxBytesInFlight)
	for _, where := range trees {
		loads.Go(func() error {
			if err := inFlight.Acquire(ctx, where.packSize); err != nil {
				return context.Cause(ctx)
			}
			defer inFlight.Release(where.packSize)
			if _, err := s.fetchTrees(ctx, where, 0, where.packSize); !isDamage(err) {
				return err
			}
			return nil
		})
	}
	return loads.Wait()
}

// appendSubtrees adds the unseen subtrees of a tree to ids. It searches the text instead of parsing it, because a
// mistake only costs a request.
func appendSubtrees(ids []format.ID, tree []byte, seen map[format.ID]bool) []format.ID {
	for part := range bytes.SplitSeq(tree, []byte(`"subtree":"`)) {
		text, _, _ := bytes.Cut(part, []byte(`"`))
		if id, err := format.ParseID(string(text)); err == nil && !seen[id] {
			seen[id] = true
			ids = append(ids, id)
		}
	}
	return ids
}
