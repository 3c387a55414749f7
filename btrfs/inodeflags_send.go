package btrfs

import (
	"fmt"
	"iter"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/property"
	"btrmesh/btrfs/sendstream"
)

// FlagScope selects the inodes whose flags a stream saves in [SavedFlagsXattr].
type FlagScope uint8

// The scopes.
const (
	NoFlags      FlagScope = iota
	ChangedFlags           // those that differ from the parent's
	AllFlags               // for a receiver whose parent came without flags; this reads all metadata
)

// flagChange is an inode whose saved flags the receiver must set or, for zero, remove.
type flagChange struct {
	inode uint64
	flags InodeFlags
}

// flagFinder collects the flagChanges of a stream from the items of a survey.
type flagFinder struct {
	plan    *sendPlan
	parent  fstree.Cursor
	changes []flagChange
}

func (s *sendPlan) newFlagFinder() *flagFinder {
	return &flagFinder{plan: s, parent: fstree.Cursor{Subvolume: s.parentDir, ReadAhead: s.ownLeaf == 0}}
}

func (f *flagFinder) add(it fstree.Item) error {
	s := f.plan
	if s.flagScope == NoFlags || it.Kind != fstree.TypeInodeItem {
		return nil
	}
	inode := fstree.FileInodeOf(it)
	now := s.sub.ownFlags(inode)
	before, err := f.flagsInParent(inode)
	if err != nil {
		return err
	}
	if now != before || (now != 0 && s.flagScope == AllFlags) {
		f.changes = append(f.changes, flagChange{inode.Number, now})
	}
	return nil
}

// flagsInParent returns the own flags of the inode that SEND takes for the earlier version of inode.
func (f *flagFinder) flagsInParent(inode fstree.FileInode) (InodeFlags, error) {
	s := f.plan
	mayHaveFlags := s.parentDir != nil && s.parent.ReceivedUUID.IsZero() && inode.Number != 0
	switch {
	case !mayHaveFlags, s.ownLeaf != 0 && inode.Created >= s.ownLeaf:
		return 0, nil
	case inode.Changed < s.ownLeaf:
		return inode.OwnFlags(), nil
	}
	it, err := f.parent.Find(fstree.Key{ID: inode.Number, Kind: fstree.TypeInodeItem})
	if err != nil {
		return 0, fmt.Errorf("read inode %d of the parent: %w", inode.Number, err)
	}
	old := fstree.FileInodeOf(it)
	isSame := old.Created == inode.Created || inode.Number == fstree.RootInode
	if !isSame {
		return 0, nil
	}
	return old.OwnFlags(), nil
}

// flagCommands yields the commands for changes. They follow those of SEND, when all files have their final names.
func (s *sendPlan) flagCommands(changes []flagChange) iter.Seq2[*sendstream.Command, error] {
	return func(yield func(*sendstream.Command, error) bool) {
		for _, change := range changes {
			c, err := s.flagCommand(change)
			if err != nil {
				yield(nil, fmt.Errorf("flags of inode %d: %w", change.inode, err))
				return
			}
			if c != nil && !yield(c, nil) {
				return
			}
		}
	}
}

// flagCommand returns nil for a file without a name.
func (s *sendPlan) flagCommand(change flagChange) (*sendstream.Command, error) {
	attributes, err := fstree.CollectNamed(fstree.Items(s.snapshot, s.sub.ID, change.inode, fstree.TypeXattr))
	if err != nil {
		return nil, err
	}
	for _, x := range attributes {
		if x.Name == property.SavedFlags {
			change.flags |= fstree.ParseFlags(x.Value)
		}
	}
	c := &sendstream.Command{Type: sendstream.CmdSetXattr, Name: []byte(property.SavedFlags), Data: []byte(change.flags.Letters())}
	if change.flags == 0 {
		c = &sendstream.Command{Type: sendstream.CmdRemoveXattr, Name: c.Name}
	}
	if change.inode == fstree.RootInode {
		return c, nil
	}
	path, err := FirstName(s.snapshot, change.inode)
	if err != nil || path == "" { // SEND omits files that were unlinked while open
		return nil, err
	}
	c.Path = []byte(path)
	return c, nil
}
