package repo

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// strays indexes, in memory, the packs that no readable index file lists. A restore thus survives a lost index file without
// a Repair, which needs write access and the exclusive lock. Writers never use it: restic would not find such blobs.
type strays struct {
	packs listing
	view  *view // never released, since it holds no file
}

// loadStrays reads the headers of the packs that the index lacks.
func (s *Reader) loadStrays(ctx context.Context) (*view, error) {
	stored, err := list(ctx, s.repo.store, backend.Pack)
	if err != nil {
		return nil, err
	}
	current := s.repo.index.acquire()
	defer current.release()
	for id := range current.packs() {
		delete(stored, id)
	}
	if last := s.repo.strays.Load(); last != nil && maps.Equal(last.packs, stored) {
		return last.view, nil
	}
	packs := make([]format.Pack, len(stored))
	loads, ctx := errgroup.WithContext(ctx)
	loads.SetLimit(parallelLoads)
	for i, id := range stored.sorted() {
		loads.Go(func() error {
			entries, err := (&verifier{session: s}).header(ctx, id, stored[id])
			if isDamage(err) {
				return nil
			}
			packs[i] = format.Pack{ID: id, Blobs: entries}
			return err
		})
	}
	if err := loads.Wait(); err != nil {
		return nil, err
	}
	all, err := segmentOf(fileRow{}, format.Index{Packs: packs})
	if err != nil {
		return nil, err
	}
	found := &strays{packs: stored, view: newView([]*segment{all})}
	s.repo.strays.Store(found)
	return found.view, nil
}

// findStray returns the copies of a blob that the index lacks. Only the sessions of Read look for them.
func (s *Reader) findStray(blob format.Blob) ([]location, error) {
	if s.strays == nil {
		return nil, nil
	}
	v, err := s.strays()
	if err != nil {
		return nil, err
	}
	copies, err := v.find(nil, blob, true)
	if len(copies) > 0 && !s.NeedsCheck() {
		s.repo.health.alarm()
	}
	return copies, err
}

// completeWithStrays returns those of some snapshots whose blobs are all in the index or in stray packs.
func (c *checker) completeWithStrays(ctx context.Context, snapshots []format.ID) (complete []format.ID, err error) {
	if len(snapshots) == 0 {
		return nil, nil
	}
	extra, err := c.session.loadStrays(ctx)
	if err != nil || extra.records == 0 {
		return nil, err
	}
	both := newView(slices.Concat(c.view.segments, extra.segments))
	defer both.release()
	w := newWalker(c.session, both, c.damage)
	for _, root := range c.snapshots.roots {
		if !slices.Contains(snapshots, root.snapshot) {
			continue
		}
		isComplete, err := w.walk(ctx, root.tree, 0)
		if err != nil {
			return nil, err
		}
		if isComplete {
			complete = append(complete, root.snapshot)
		}
	}
	return complete, nil
}
