package fstree

import (
	"encoding/binary"
	"errors"
	"math"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// FolderEntry is an inode with its path in a folder.
type FolderEntry struct {
	FullInode
	Path string
}

func (t Tree) EntriesOf(dir FolderEntry) ([]FolderEntry, error) {
	list, err := t.List(dir.Number)
	if err != nil {
		return nil, err
	}
	var entries []FolderEntry
	for _, named := range list {
		inode, err := t.EntryInode(named.Number)
		if errors.Is(err, unix.ENOENT) { // deleted meanwhile
			continue
		}
		if err != nil {
			return nil, err
		}
		entries = append(entries, FolderEntry{inode, path.Join(dir.Path, named.Name)})
	}
	return entries, nil
}

// InodeAt returns the inode at a relative path, which may be ".".
func (t Tree) InodeAt(at string) (FullInode, error) {
	if at == "." {
		return t.NeedInode(RootInode)
	}
	way, err := t.WayTo(strings.Split(at, "/"))
	if err != nil {
		return FullInode{}, err
	}
	return way[len(way)-1], nil
}

// RootRefOf decodes struct btrfs_root_ref: directory, sequence, length, name. It returns false for a malformed item.
func RootRefOf(b []byte) (EntryName, bool) {
	const headerSize = 18
	if len(b) < headerSize {
		return EntryName{}, false
	}
	end := headerSize + int(binary.LittleEndian.Uint16(b[16:]))
	if len(b) < end || sys.CheckName(string(b[headerSize:end])) != nil {
		return EntryName{}, false
	}
	return EntryName{binary.LittleEndian.Uint64(b), string(b[headerSize:end])}, true
}

// WayTo returns the root and one inode for each element of a path. Those that do not exist are zero.
func (t Tree) WayTo(names []string) ([]FullInode, error) {
	root, err := t.NeedInode(RootInode)
	if err != nil {
		return nil, err
	}
	found, err := t.Resolve(names)
	return slices.Concat([]FullInode{root}, found, make([]FullInode, len(names)-len(found))), err
}

// NumbersByName returns the entries of an inode. Only a directory has any.
func (t Tree) NumbersByName(dir FullInode) (map[string]uint64, error) {
	numbers := map[string]uint64{}
	if !dir.IsDir() {
		return numbers, nil
	}
	entries, err := t.List(dir.Number)
	for _, e := range entries {
		numbers[e.Name] = e.Number
	}
	return numbers, err
}

// EntryInode returns the inode that a directory entry refers to. It has only a number for a stub.
func (t Tree) EntryInode(number uint64) (FullInode, error) {
	if number == 0 || number == SubvolumeEntry {
		return FullInode{Number: number}, nil
	}
	return t.NeedInode(number)
}

// NestedEntries returns the IDs of the subvolumes that lie directly in t. It omits stubs.
func (t Tree) NestedEntries() (map[EntryName]uint64, error) {
	entries := map[EntryName]uint64{}
	for it, err := range Search(t.Root, TreeRoots, Key{t.ID, TypeRootRef, 0}, Key{t.ID, TypeRootRef, math.MaxUint64}) {
		if err != nil {
			return nil, err
		}
		entry, ok := RootRefOf(it.Data)
		if !ok {
			return nil, ErrShortItem
		}
		entries[entry] = it.Offset
	}
	return entries, nil
}

// Resolve returns the inodes along a path, as far as they exist. It stops after a file, a stub or a
// subvolume. The last two have only the number SubvolumeEntry.
func (t Tree) Resolve(parts []string) ([]FullInode, error) {
	return t.ResolveFrom(RootInode, parts)
}

func (t Tree) ResolveFrom(dir uint64, parts []string) ([]FullInode, error) {
	var found []FullInode
	for _, name := range parts {
		number, err := t.Lookup(dir, name)
		if err != nil || number == 0 {
			return found, err
		}
		if number == SubvolumeEntry {
			return append(found, FullInode{Number: number}), nil
		}
		next, err := t.NeedInode(number)
		if err != nil {
			return nil, err
		}
		found = append(found, next)
		if !next.IsDir() {
			break
		}
		dir = number
	}
	return found, nil
}
