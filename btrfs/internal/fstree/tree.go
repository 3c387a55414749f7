package fstree

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"math"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"
)

// Tree reads a subvolume by inode number, and opens inodes by handle. It therefore resolves no paths: it cannot follow a
// symbolic link or enter a mount, and it has no limit on depth.
type Tree struct {
	Root *os.File
	ID   uint64
}

// NamedItem is a struct btrfs_dir_item: a directory entry or an extended attribute.
type NamedItem struct {
	Name, Value string
	Number      uint64 // of the inode; SubvolumeEntry for a nested subvolume or a stub
}

// SubvolumeEntry stands for the inode number of an entry that refers to a subvolume. No file has it.
const SubvolumeEntry = StubInode

// NamedItems decodes an item, which holds several names if their hashes collide.
func NamedItems(b []byte) ([]NamedItem, error) {
	const keyType, valueLen, nameLen, header = 8, 25, 27, 30
	var list []NamedItem
	for le := binary.LittleEndian; len(b) > 0; {
		if len(b) < header {
			return nil, ErrShortItem
		}
		nameEnd := header + int(le.Uint16(b[nameLen:]))
		end := nameEnd + int(le.Uint16(b[valueLen:]))
		if len(b) < end {
			return nil, ErrShortItem
		}
		named := NamedItem{Name: string(b[header:nameEnd]), Value: string(b[nameEnd:end]), Number: le.Uint64(b)}
		if b[keyType] == TypeRootItem {
			named.Number = SubvolumeEntry
		}
		list = append(list, named)
		b = b[end:]
	}
	return list, nil
}

func CollectNamed(items iter.Seq2[Item, error]) ([]NamedItem, error) {
	var all []NamedItem
	for it, err := range items {
		if err != nil {
			return nil, err
		}
		list, err := NamedItems(it.Data)
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	return all, nil
}

// EntryName is a name in the directory with inode number dir.
type EntryName struct {
	Dir  uint64
	Name string
}

// DirEntryOf decodes a struct btrfs_dir_item. The inode number is 0 for a nested subvolume.
func DirEntryOf(it Item) (name string, number uint64) {
	const keyType, header = 8, 30
	if len(it.Data) < header {
		return "", 0
	}
	if it.Data[keyType] == TypeInodeItem {
		number = binary.LittleEndian.Uint64(it.Data)
	}
	return string(it.Data[header:]), number
}

func (t Tree) FileInode(number uint64) (FileInode, error) {
	if number != 0 {
		k := Key{ID: number, Kind: TypeInodeItem}
		for it, err := range Search(t.Root, t.ID, k, k) {
			return FileInodeOf(it), err
		}
	}
	return FileInode{}, nil
}

func (t Tree) Entries(dir uint64) iter.Seq2[Item, error] {
	return Search(t.Root, t.ID, Key{dir, TypeDirIndex, 0}, Key{dir, TypeDirIndex, math.MaxUint64})
}

func (t Tree) Names(dir uint64) (map[string]uint64, error) {
	names := map[string]uint64{}
	for it, err := range t.Entries(dir) {
		if err != nil {
			return nil, err
		}
		name, number := DirEntryOf(it)
		names[name] = number
	}
	return names, nil
}

func (t Tree) Open(file FileInode) (*os.File, error) {
	fd, err := OpenInode(t.Root, t.ID, file.Number, file.Created, unix.O_RDONLY)
	if err != nil {
		return nil, fmt.Errorf("open inode %d: %w", file.Number, err)
	}
	return os.NewFile(uintptr(fd), fmt.Sprint("inode ", file.Number)), nil
}

// FindInode returns the inode with a number, or zero if there is none.
func (t Tree) FindInode(number uint64) (FullInode, error) {
	k := Key{ID: number, Kind: TypeInodeItem}
	for it, err := range Search(t.Root, t.ID, k, k) {
		return FullInodeOf(it), err
	}
	return FullInode{}, nil
}

// NeedInode is like FindInode, but fails if the inode does not exist.
func (t Tree) NeedInode(number uint64) (FullInode, error) {
	found, err := t.FindInode(number)
	if err == nil && !found.Exists() {
		err = fmt.Errorf("read inode %d of subvolume %d: %w", number, t.ID, unix.ENOENT)
	}
	return found, err
}

func (t Tree) OpenHandle(h Handle, flags int) (*os.File, error) {
	fd, err := OpenInode(t.Root, t.ID, h.Number, h.Created, flags)
	if err != nil {
		return nil, fmt.Errorf("open inode %d: %w", h.Number, err)
	}
	return os.NewFile(uintptr(fd), fmt.Sprint("inode ", h.Number)), nil
}

func (t Tree) Items(number uint64, kind uint32) iter.Seq2[Item, error] {
	return Items(t.Root, t.ID, number, kind)
}

// List returns the entries of a directory in the order of their creation. Directory 0 has none.
func (t Tree) List(dir uint64) ([]NamedItem, error) {
	if dir == 0 {
		return nil, nil
	}
	return CollectNamed(t.Entries(dir))
}

// Lookup returns the inode number of a directory entry, or 0 if there is none.
func (t Tree) Lookup(dir uint64, name string) (uint64, error) {
	hash := ^crc32.Update(1, crc32.MakeTable(crc32.Castagnoli), []byte(name)) // btrfs_name_hash
	k := Key{dir, TypeDirItem, uint64(hash)}
	list, err := CollectNamed(Search(t.Root, t.ID, k, k))
	if i := slices.IndexFunc(list, func(e NamedItem) bool { return e.Name == name }); i >= 0 {
		return list[i].Number, nil
	}
	return 0, err
}

// NamesOf returns the names of an inode.
func (t Tree) NamesOf(number uint64) ([]EntryName, error) {
	var names []EntryName
	for it, err := range Search(t.Root, t.ID, Key{number, TypeInodeRef, 0}, Key{number, TypeInodeExtref, math.MaxUint64}) {
		if err != nil {
			return nil, err
		}
		header := 10 // of struct btrfs_inode_ref: index, length
		if it.Kind == TypeInodeExtref {
			header = 18 // of struct btrfs_inode_extref: directory, index, length
		}
		for b := it.Data; len(b) >= header; {
			dir := it.Offset
			if it.Kind == TypeInodeExtref {
				dir = binary.LittleEndian.Uint64(b)
			}
			end := min(len(b), header+int(binary.LittleEndian.Uint16(b[header-2:])))
			names = append(names, EntryName{dir, string(b[header:end])})
			b = b[end:]
		}
	}
	return names, nil
}

// NameOf returns one name of an inode other than the root.
func (t Tree) NameOf(number uint64) (EntryName, error) {
	names, err := t.NamesOf(number)
	if err != nil {
		return EntryName{}, err
	}
	if len(names) == 0 {
		return EntryName{}, fmt.Errorf("read name of inode %d: %w", number, unix.ENOENT)
	}
	return names[0], nil
}

// PathOf returns the path of an entry, relative to the subvolume.
func (t Tree) PathOf(entry EntryName) (string, error) {
	parts := []string{entry.Name}
	for entry.Dir != RootInode {
		parent, err := t.NameOf(entry.Dir)
		if err != nil {
			return "", err
		}
		entry = parent
		parts = append(parts, entry.Name)
	}
	slices.Reverse(parts)
	return path.Join(parts...), nil
}

// FailAt adds the path of an inode, or of the entry name in it, to an error.
func (t Tree) FailAt(op string, number uint64, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %q: %w", op, t.Describe(number, name), err)
}

// Describe returns the path of an inode, or of the entry name in it, for a message.
func (t Tree) Describe(number uint64, name string) string {
	at, err := t.PathOf(EntryName{number, name})
	if err != nil {
		at = path.Join(fmt.Sprint("inode ", number), name)
	}
	return path.Clean(at)
}

// LinkTarget returns the content of a symbolic link. Unlike readlink(2), it leaves the access time alone.
func (t Tree) LinkTarget(number uint64) (string, error) {
	for it, err := range t.Items(number, TypeExtentData) {
		if err != nil {
			return "", err
		}
		if len(it.Data) > InlineHeader {
			return unix.ByteSliceToString(it.Data[InlineHeader:]), nil
		}
	}
	return "", fmt.Errorf("read symbolic link %d: %w", number, unix.ENOENT)
}
