package repo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

// usage says which copies of blobs the snapshots need.
type usage struct {
	packs        map[format.ID]*packUsage
	keep         ordinals
	blobsAreLost bool
}

// measureUsage fails with ErrDamaged unless it can tell for every blob whether it is in use.
func (s *Reader) measureUsage(ctx context.Context, v *view, snapshots snapshotSurvey) (*usage, error) {
	if len(snapshots.unreadable) > 0 {
		return nil, s.refusePrune(fmt.Sprintf("the file of snapshot %s is unreadable", snapshots.unreadable[0].Short()))
	}
	if files := s.repo.index.unreadableFiles(); len(files) > 0 {
		return nil, s.refusePrune(fmt.Sprintf("the index file %s is unreadable", files.sorted()[0].Short()))
	}
	found := newDamage()
	defer func() {
		if !found.isEmpty() {
			s.repo.health.alarm(slices.Collect(maps.Keys(found.badOffsets))...)
		}
	}()
	w := newWalker(s, v, found)
	for _, root := range snapshots.roots {
		if _, err := w.walk(ctx, root.tree, 0); err != nil {
			return nil, err
		}
		if w.unreadableTrees > 0 {
			return nil, s.refusePrune(fmt.Sprintf("a directory of snapshot %s is unreadable", root.snapshot.Short()))
		}
	}
	stored, err := list(ctx, s.repo.store, backend.Pack)
	if err != nil {
		return nil, err
	}
	u := &usage{packs: comparePacks(v, stored), keep: v.newOrdinals()}
	if err := u.chooseCopies(ctx, s, v, w.reached, found); err != nil {
		return nil, err
	}
	for id, pack := range u.packs {
		if found.badOffsets[id] != nil {
			pack.state = packBroken
		}
		if pack.state == packBroken && pack.usedBlobs > 0 {
			found.addPack(id)
			u.blobsAreLost = true
		}
	}
	u.blobsAreLost = u.blobsAreLost || len(w.lost) > 0
	return u, nil
}

func (s *Reader) refusePrune(reason string) error {
	s.repo.health.alarm()
	return fmt.Errorf("%w: %s, so no data was deleted", ErrDamaged, reason)
}

// comparePacks returns the packs of the index and of the storage.
func comparePacks(v *view, stored listing) map[format.ID]*packUsage {
	packs := make(map[format.ID]*packUsage, len(stored))
	for id, size := range stored {
		packs[id] = &packUsage{id: id, state: packUnindexed, size: size}
	}
	for id, row := range v.packs() {
		pack := &packUsage{id: id, state: packIntact, size: stored[id]}
		if pack.size != row.size {
			pack.state = packBroken
		}
		packs[id] = pack
	}
	return packs
}

// chooseCopies fills in keep and the usage of the packs. Of a blob with several copies it keeps one that it has
// verified, or all if none is good.
func (u *usage) chooseCopies(ctx context.Context, s *Reader, v *view, reached ordinals, found *damage) error {
	// The first round counts every copy, to learn which packs are mostly in use.
	duplicates, err := u.count(ctx, v, reached, func(copies []location) []location { return copies })
	if err != nil || !duplicates {
		return err
	}
	shares := map[format.ID]float64{}
	for id, pack := range u.packs {
		if pack.state == packIntact {
			shares[id] = pack.usedShare()
		}
	}
	reader := verifier{session: s}
	verified := v.newOrdinals()
	for settled := false; !settled; {
		chosen := v.newOrdinals()
		chosenPacks := listing{}
		_, err := u.count(ctx, v, reached, func(copies []location) []location {
			slices.SortStableFunc(copies, func(a, b location) int { return cmp.Compare(shares[b.pack], shares[a.pack]) })
			best := slices.IndexFunc(copies, found.spares)
			if best < 0 {
				return copies
			}
			if where := copies[best]; !verified.has(where.ordinal) {
				verified.add(where.ordinal)
				chosen.add(where.ordinal)
				chosenPacks[where.pack] = 0
			}
			return copies[best : best+1]
		})
		if err != nil {
			return err
		}
		settled = true
		err = v.eachPack(ctx, chosenPacks.sorted(), chosen.has, func(pack format.Pack) error {
			return reader.each(ctx, pack, func(e format.Entry, sealed []byte) error {
				if sealed == nil {
					found.addBlob(pack.ID, e)
					settled = false
				}
				return nil
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// count recomputes keep and the usage of the packs. choose selects from the copies of a blob that has several.
func (u *usage) count(ctx context.Context, v *view, reached ordinals, choose func([]location) []location) (duplicates bool, err error) {
	clear(u.keep)
	for _, pack := range u.packs {
		pack.usedBytes = 0
		pack.usedBlobs = 0
	}
	err = v.eachBlob(ctx, func(copies []location) error {
		if !slices.ContainsFunc(copies, func(where location) bool { return reached.has(where.ordinal) }) {
			return nil
		}
		slices.SortStableFunc(copies, compareLocations)
		copies = slices.CompactFunc(copies, func(a, b location) bool { return a.pack == b.pack && a.Entry == b.Entry })
		if len(copies) > 1 {
			duplicates = true
			copies = choose(copies)
		}
		for _, where := range copies {
			u.keep.add(where.ordinal)
			pack := u.packs[where.pack]
			pack.usedBytes += where.PackedSize()
			pack.usedBlobs++
		}
		return nil
	})
	return duplicates, err
}

func (u *usage) plan(maxUnusedPercent int) prunePlan {
	packs := make([]packUsage, 0, len(u.packs))
	for _, pack := range u.packs {
		packs = append(packs, *pack)
	}
	return planPrune(packs, u.blobsAreLost, maxUnusedPercent)
}
