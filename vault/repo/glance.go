package repo

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// maxGlancedPacks leaves the packs of a larger repository to Check. A bucket lists 1,000 per request.
const maxGlancedPacks = 10_000

// Glance reports whether store still has the config, index files and packs of the last session. It takes no lock, so a
// concurrent change also makes it report false. store is the repository's storage, perhaps with less patience.
func (r *Repository) Glance(ctx context.Context, store backend.Backend) (bool, error) {
	v := r.index.acquire()
	defer v.release()
	var hasConfig, hasIndex, hasPacks bool
	var requests errgroup.Group
	requests.Go(func() (err error) {
		hasConfig, err = r.identity.confirm(ctx, store)
		return err
	})
	requests.Go(func() error {
		stored, err := list(ctx, store, backend.Index)
		hasIndex = maps.Equal(stored, v.files())
		return err
	})
	requests.Go(func() (err error) {
		hasPacks, err = listsPacksOf(ctx, store, v)
		return err
	})
	err := requests.Wait()
	return hasConfig && hasIndex && hasPacks, err
}

// NoticeLosses sets NeedsCheck if the config, an index file or a pack is missing. Unlike Glance, it cannot be misled by a
// prune. It does not rely on the listings of its round.
func (s *Reader) NoticeLosses(ctx context.Context) error {
	hasConfig, err := s.repo.identity.confirm(ctx, s.repo.store)
	if err != nil {
		return err
	}
	if !hasConfig {
		s.repo.health.alarm()
	}
	if err := s.repo.index.refresh(ctx, s.codec); err != nil {
		return err
	}
	return s.withView(func(v *view) error {
		hasPacks, err := listsPacksOf(ctx, s.repo.store, v)
		if err == nil && !hasPacks {
			s.repo.health.alarm()
		}
		return err
	})
}

func listsPacksOf(ctx context.Context, store backend.Backend, v *view) (bool, error) {
	indexed := v.packs()
	if len(indexed) > maxGlancedPacks {
		return true, nil
	}
	stored, err := list(ctx, store, backend.Pack)
	if err != nil {
		return false, err
	}
	for id, row := range indexed {
		if stored[id] != row.size {
			return false, nil
		}
	}
	return true, nil
}

// Suspects returns the files that have failed a read.
func (r *Repository) Suspects() []format.ID { return slices.Clone(r.health.get().Suspects) }

// Suspect sets NeedsCheck, and makes the next Check read files.
func (r *Repository) Suspect(files ...format.ID) { r.health.alarm(files...) }
