package repo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

const (
	maxBatchBytes  = 512 << 20 // copied under one new index file
	maxBatchBlobs  = 2 * indexFileBlobs
	maxCopiedBytes = 4 << 30 // copied before the old packs are deleted
)

// repacker copies the wanted blobs of packs to new packs, and deletes the old ones.
// It authenticates each blob, and reads each new pack back.
type repacker struct {
	editor  *editor
	view    *view
	wanted  func(ordinal int) bool
	salvage bool // delete a pack even though some of its wanted blobs are bad

	reader verifier
	open   [2]packer     // by blob type
	saved  []format.Pack // of the current batch
}

// run returns the packs that it did not copy. On nearly full storage it works in ever smaller batches, and deletes
// the old packs after each.
func (r *repacker) run(ctx context.Context, packs []packUsage) (left []packUsage, err error) {
	r.reader.session = r.editor.session
	var copied []packUsage
	budget := int64(maxBatchBytes)
	tight := false
	for len(packs) > 0 {
		batch := firstBatch(packs, budget)
		good, bad, err := r.copyBatch(ctx, batch, tight)
		isFull := errors.Is(err, backend.ErrFull)
		switch {
		case err == nil:
			copied = append(copied, good...)
			left = append(left, bad...)
			packs = packs[len(batch):]
			budget = min(2*budget+1, maxBatchBytes)
		case isFull && !tight:
			tight = true
		case isFull && len(batch) > 1:
			budget = usedBytes(batch) / 2
		default:
			return slices.Concat(left, copied, packs), err
		}
		if len(copied) > 0 && (tight || len(packs) == 0 || usedBytes(copied) >= maxCopiedBytes) {
			if err := r.editor.dropPacks(ctx, copied); err != nil {
				return slices.Concat(left, copied, packs), err
			}
			copied = nil
		}
	}
	return left, nil
}

// firstBatch returns at least one pack.
func firstBatch(packs []packUsage, budget int64) []packUsage {
	blobs := 0
	for i, pack := range packs {
		budget -= pack.usedBytes
		blobs += pack.usedBlobs
		if i > 0 && (budget < 0 || blobs > maxBatchBlobs) {
			return packs[:i]
		}
	}
	return packs
}

func usedBytes(packs []packUsage) (total int64) {
	for _, pack := range packs {
		total += pack.usedBytes
	}
	return total
}

// copyBatch stores and indexes new packs, and returns the old ones that are now dispensable and those that are not.
// After backend.ErrFull it has stored nothing.
func (r *repacker) copyBatch(ctx context.Context, batch []packUsage, tight bool) (good, bad []packUsage, err error) {
	repo := r.editor.session.repo
	if tight {
		if err := repo.shrinkReserve(ctx); err != nil {
			return nil, nil, err
		}
	}
	r.saved = nil
	r.open = [2]packer{repo.newPacker(ctx, format.DataBlob), repo.newPacker(ctx, format.TreeBlob)}
	next := 0
	err = r.view.eachPack(ctx, packIDs(batch), r.wanted, func(pack format.Pack) error {
		old := batch[next]
		next++
		blobs, err := r.copyPack(ctx, pack)
		if blobs == old.usedBlobs || r.salvage {
			good = append(good, old)
		} else if err == nil {
			r.editor.session.repo.health.alarm(pack.ID)
			bad = append(bad, old)
		}
		return err
	})
	if err == nil {
		err = r.finishBatch(ctx)
	}
	if !errors.Is(err, backend.ErrFull) {
		return good, bad, err
	}
	for _, pack := range r.saved {
		if err := r.editor.remove(ctx, backend.Pack, pack.ID); err != nil {
			return nil, nil, err
		}
		r.editor.session.repo.cache.remove(cacheName(treeDir, pack.ID))
	}
	return nil, nil, err
}

func (r *repacker) finishBatch(ctx context.Context) error {
	for i := range r.open {
		if err := r.savePack(ctx, &r.open[i]); err != nil {
			return err
		}
	}
	if err := r.editor.confirmLock(ctx); err != nil {
		return err
	}
	if err := r.editor.saveIndex(ctx, r.saved); err != nil {
		return err
	}
	for _, pack := range r.saved {
		r.editor.freedBytes -= pack.Size()
		r.editor.copiedBytes += pack.Size() - format.EmptyPackSize
	}
	return nil
}

// copyPack returns the number of blobs that it could copy. A tree that the storage has lost may survive in the cache.
func (r *repacker) copyPack(ctx context.Context, pack format.Pack) (blobs int, err error) {
	err = r.reader.each(ctx, pack, func(e format.Entry, sealed []byte) error {
		if sealed == nil {
			sealed = r.editor.session.cachedTree(pack.ID, e)
			if !r.reader.isGood(e, sealed) {
				return nil
			}
		}
		into := &r.open[e.Type]
		if !into.fits(1, e.PackedSize()) {
			if err := r.savePack(ctx, into); err != nil {
				return err
			}
		}
		into.add(e, sealed)
		blobs++
		return nil
	})
	return blobs, err
}

func (r *repacker) savePack(ctx context.Context, p *packer) error {
	if len(p.entries) == 0 {
		return nil
	}
	s := r.editor.session
	pack, content, err := s.repo.savePack(ctx, p)
	if err != nil {
		return err
	}
	r.saved = append(r.saved, pack)
	stored := make([]byte, len(content))
	err = s.readPack(ctx, pack.ID, 0, stored)
	if err != nil && !isDamage(err) {
		return err
	}
	if err != nil || !bytes.Equal(stored, content) {
		s.repo.health.alarm(pack.ID)
		return fmt.Errorf("%w: the new pack %s did not read back, so the old packs were kept", ErrDamaged, pack.ID.Short())
	}
	*p = packer{kind: p.kind, isSlow: p.isSlow, body: p.body[:0]}
	return nil
}
