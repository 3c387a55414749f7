package inplace

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
)

// candidates returns the numbers of the inodes that may differ between two subvolumes with a common
// ancestor. An inode that both subvolumes have is equal unless it is listed. One that only one of them
// has may be missing, because a deletion can drop whole leaves, but a directory above it is listed.
func (p *Pool) candidates(ctx context.Context, t revertTrees) (map[uint64]bool, error) {
	since, err := p.firstUnsharedTransaction(t)
	if err != nil {
		return nil, err
	}
	found := map[uint64]bool{}
	if err := addDiffering(ctx, found, t.live, t.to, since); err != nil {
		return nil, err
	}
	return found, addDiffering(ctx, found, t.to, t.live, since)
}

// addDiffering adds the inodes that have an item in a recent leaf of one tree that the other tree lacks.
func addDiffering(ctx context.Context, found map[uint64]bool, one, other fstree.Tree, since uint64) error {
	others := fstree.Cursor{Subvolume: other.Root, ReadAhead: true}
	for it, err := range fstree.SearchSince(one.Root, one.ID, since, fstree.Key{ID: fstree.RootInode}, fstree.Key{ID: fstree.LastFreeID}) {
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if found[it.ID] {
			continue
		}
		counterpart, err := others.Find(it.Key)
		if err != nil {
			return err
		}
		if counterpart.Key != it.Key || !bytes.Equal(counterpart.Data, it.Data) {
			found[it.ID] = true
		}
	}
	return nil
}

// firstUnsharedTransaction returns a transaction such that all older leaves of both subvolumes come from
// their common ancestor. It returns 0 if it cannot prove more.
func (p *Pool) firstUnsharedTransaction(t revertTrees) (uint64, error) {
	ofLive, err := p.ancestors(t.liveInfo)
	if err != nil {
		return 0, err
	}
	ofTo, err := p.ancestors(t.toInfo)
	if err != nil {
		return 0, err
	}
	var fork uint64
	for uuid, left := range ofLive {
		fork = max(fork, min(left, ofTo[uuid]))
	}
	if fork == 0 {
		return newestCommonInode(t)
	}
	return fork + 1, nil
}

// ancestors maps a subvolume and its known ancestors to the transaction in which its line branched off
// from them. The line ends at the first ancestor that was deleted.
func (p *Pool) ancestors(s btrfs.Subvolume) (map[btrfs.UUID]uint64, error) {
	branched := map[btrfs.UUID]uint64{s.UUID: math.MaxUint64 - 1}
	for !s.ParentUUID.IsZero() && branched[s.ParentUUID] == 0 {
		branched[s.ParentUUID] = min(s.OTransID, branched[s.UUID])
		parent, err := p.Subvolume(s.ParentUUID)
		if errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil {
			return nil, err
		}
		s = parent
	}
	return branched, nil
}

// newestCommonInode returns the transaction that created a recent inode that is identical in both
// subvolumes, including its times. They cannot have branched before that. This replaces a line of ancestors
// that retention has broken. Inode numbers grow with time, so it bisects them. A miss only yields an older
// transaction.
func newestCommonInode(t revertTrees) (uint64, error) {
	var newest uint64
	for low, high := uint64(fstree.RootInode+1), uint64(fstree.LastFreeID); low < high; {
		middle := low + (high-low)/2
		created, err := sampleCommonInodes(t, middle)
		if err != nil {
			return 0, err
		}
		if created == 0 {
			high = middle
		} else {
			low = middle + 1
		}
		newest = max(newest, created)
	}
	return newest, nil
}

// sampleCommonInodes looks at a few inodes from number first on. It returns the latest transaction that
// created one that is identical in both subvolumes, or 0.
func sampleCommonInodes(t revertTrees, first uint64) (created uint64, err error) {
	const sampleItems = 512
	live := fstree.Cursor{Subvolume: t.live.Root, ReadAhead: true}
	seen := 0
	for it, err := range fstree.Search(t.to.Root, t.to.ID, fstree.Key{ID: first}, fstree.Key{ID: fstree.LastFreeID}) {
		seen++
		if err != nil || seen > sampleItems {
			return created, err
		}
		inode, ok := fstree.InodeItemOf(it)
		if !ok {
			continue
		}
		counterpart, err := live.Find(it.Key)
		if err != nil {
			return 0, err
		}
		if bytes.Equal(counterpart.Data, it.Data) {
			created = max(created, inode.Created)
		}
	}
	return created, nil
}
