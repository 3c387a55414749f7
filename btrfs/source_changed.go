package btrfs

import (
	"context"
	"encoding/binary"

	"btrmesh/btrfs/internal/fstree"
)

// maxChangedInodes bounds the memory of a list of changes. Beyond it, visiting every inode costs little more.
const maxChangedInodes = 500_000

// Changed can tell only if the parent is the snapshot itself or an earlier snapshot of the same share. Every change to
// an inode then stamps its item with a later transaction. Balancing moves extents without that, but changes no data.
func (s *inodeSource) Changed(ctx context.Context) (map[uint64]bool, error) {
	if s.nowInfo.UUID == s.oldInfo.UUID {
		return map[uint64]bool{}, nil
	}
	since := s.firstChange()
	if since == 0 {
		return nil, nil
	}
	changed := map[uint64]bool{}
	lowest := fstree.Key{ID: fstree.RootInode}
	highest := fstree.Key{ID: fstree.LastFreeID}
	for it, err := range fstree.SearchSince(s.now.Root, s.now.ID, since, lowest, highest) {
		if err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if file := fstree.FileInodeOf(it); file.Changed < since {
			continue
		}
		if err := s.markWithAncestors(changed, it.ID); err != nil {
			return nil, err
		}
		if len(changed) > maxChangedInodes {
			return nil, nil
		}
	}
	return changed, s.markNestingDirs(changed)
}

// firstChange returns the first transaction whose changes the parent lacks, or 0 if the two have no linear history.
// Unlike [firstOwnLeaf], it accepts a parent that was deduplicated, since that changes no data.
func (s *inodeSource) firstChange() uint64 {
	ofOneShare := !s.oldInfo.ParentUUID.IsZero() && s.oldInfo.ParentUUID == s.nowInfo.ParentUUID
	parentIsEarlier := s.oldInfo.OTransID != 0 && s.oldInfo.OTransID < s.nowInfo.OTransID
	// A receive changes a subvolume after its creation.
	parentWasReceived := s.oldInfo.RTransID > s.oldInfo.OTransID && (!s.oldInfo.isTrimmed() || s.oldInfo.hasGaps())
	if !ofOneShare || !parentIsEarlier || parentWasReceived {
		return 0
	}
	return s.oldInfo.OTransID + 1
}

// markWithAncestors adds an inode and the directories above all its names to a set.
func (s *inodeSource) markWithAncestors(set map[uint64]bool, number uint64) error {
	if set[number] {
		return nil
	}
	set[number] = true
	names, err := s.now.NamesOf(number)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := s.markWithAncestors(set, name.Dir); err != nil {
			return err
		}
	}
	return nil
}

// markNestingDirs adds the directories that hold the share's nested subvolumes. A snapshot placed inside its own share
// gets its entry after the share was copied, but in the same transaction, so no later stamp reveals that entry.
func (s *inodeSource) markNestingDirs(set map[uint64]bool) error {
	shares, err := FindUUID(s.now.Root, s.nowInfo.ParentUUID)
	if err != nil || len(shares) == 0 {
		return err
	}
	for it, err := range fstree.Items(s.now.Root, fstree.TreeRoots, shares[0], fstree.TypeRootRef) {
		if err != nil {
			return err
		}
		const dirIDSize = 8 // the first field of struct btrfs_root_ref
		if len(it.Data) < dirIDSize {
			return fstree.ErrShortItem
		}
		if err := s.markWithAncestors(set, binary.LittleEndian.Uint64(it.Data)); err != nil {
			return err
		}
	}
	return nil
}
