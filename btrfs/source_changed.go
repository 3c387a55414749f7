package btrfs

import (
	"context"
	"encoding/binary"
	"math"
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
	for it, err := range searchSince(s.now.root, s.now.id, since, key{id: rootInode}, key{id: lastFreeID}) {
		if err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if file := fileInodeOf(it); file.changed < since {
			continue
		}
		if err := s.markWithAncestors(changed, it.id); err != nil {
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
	parentWasReceived := s.oldInfo.RTransID > s.oldInfo.OTransID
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
	names, err := s.now.namesOf(number)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := s.markWithAncestors(set, name.dir); err != nil {
			return err
		}
	}
	return nil
}

// markNestingDirs adds the directories that hold the share's nested subvolumes. A snapshot placed inside its own share
// gets its entry after the share was copied, but in the same transaction, so no later stamp reveals that entry.
func (s *inodeSource) markNestingDirs(set map[uint64]bool) error {
	shares, err := FindUUID(s.now.root, s.nowInfo.ParentUUID)
	if err != nil || len(shares) == 0 {
		return err
	}
	for it, err := range search(s.now.root, treeRoots, key{shares[0], typeRootRef, 0}, key{shares[0], typeRootRef, math.MaxUint64}) {
		if err != nil {
			return err
		}
		const dirIDSize = 8 // the first field of struct btrfs_root_ref
		if len(it.data) < dirIDSize {
			return errShortItem
		}
		if err := s.markWithAncestors(set, binary.LittleEndian.Uint64(it.data)); err != nil {
			return err
		}
	}
	return nil
}
