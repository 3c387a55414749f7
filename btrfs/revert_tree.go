package btrfs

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

// A revert reads both subvolumes with the tree search and opens inodes by handle. It therefore resolves no
// paths: it cannot follow a symbolic link or enter a mount, and it has no limit on depth.

// fullInode is an inode with all attributes that a revert restores, except the extended ones.
type fullInode struct {
	fileInode
	uid, gid uint32
	device   uint64           // in the format of mknod(2)
	times    [2]unix.Timespec // of access and modification
}

func (i fullInode) exists() bool   { return i.number != 0 }
func (i fullInode) format() uint32 { return i.mode & unix.S_IFMT }
func (i fullInode) handle() handle { return handle{i.number, i.created} }

// handle identifies an inode within a subvolume, even if its number is reused.
type handle struct{ number, created uint64 }

// fullInodeOf decodes an inode item. It returns zero for other items.
func fullInodeOf(it item) fullInode {
	const uid, gid, rdev, atime, mtime = 44, 48, 56, 112, 136 // offsets in struct btrfs_inode_item
	const minorBits = 20                                      // of the kernel's dev_t
	file := fileInodeOf(it)
	if file.number == 0 {
		return fullInode{}
	}
	b, le := it.data, binary.LittleEndian
	at := func(i int) unix.Timespec {
		return unix.Timespec{Sec: int64(le.Uint64(b[i:])), Nsec: int64(le.Uint32(b[i+8:]))}
	}
	device := le.Uint32(b[rdev:])
	return fullInode{
		fileInode: file, uid: le.Uint32(b[uid:]), gid: le.Uint32(b[gid:]),
		device: unix.Mkdev(device>>minorBits, device&(1<<minorBits-1)),
		times:  [2]unix.Timespec{at(atime), at(mtime)},
	}
}

// findInode returns the inode with a number, or zero if there is none.
func (t fileTree) findInode(number uint64) (fullInode, error) {
	k := key{id: number, kind: typeInodeItem}
	for it, err := range search(t.root, t.id, k, k) {
		return fullInodeOf(it), err
	}
	return fullInode{}, nil
}

// needInode is like findInode, but fails if the inode does not exist.
func (t fileTree) needInode(number uint64) (fullInode, error) {
	found, err := t.findInode(number)
	if err == nil && !found.exists() {
		err = fmt.Errorf("read inode %d of subvolume %d: %w", number, t.id, unix.ENOENT)
	}
	return found, err
}

func (t fileTree) openHandle(h handle, flags int) (*os.File, error) {
	fd, err := openInode(t.root, t.id, h.number, h.created, flags)
	if err != nil {
		return nil, fmt.Errorf("open inode %d: %w", h.number, err)
	}
	return os.NewFile(uintptr(fd), fmt.Sprint("inode ", h.number)), nil
}

func (t fileTree) items(number uint64, kind uint32) iter.Seq2[item, error] {
	return search(t.root, t.id, key{number, kind, 0}, key{number, kind, math.MaxUint64})
}

// namedItem is a struct btrfs_dir_item: a directory entry or an extended attribute.
type namedItem struct {
	name, value string
	number      uint64 // of the inode; subvolumeEntry for a nested subvolume or a stub
}

// subvolumeEntry stands for the inode number of an entry that refers to a subvolume. No file has it.
const subvolumeEntry = StubInode

// namedItems decodes an item, which holds several names if their hashes collide.
func namedItems(b []byte) ([]namedItem, error) {
	const keyType, valueLen, nameLen, header = 8, 25, 27, 30
	var list []namedItem
	for le := binary.LittleEndian; len(b) > 0; {
		if len(b) < header {
			return nil, errShortItem
		}
		nameEnd := header + int(le.Uint16(b[nameLen:]))
		end := nameEnd + int(le.Uint16(b[valueLen:]))
		if len(b) < end {
			return nil, errShortItem
		}
		named := namedItem{name: string(b[header:nameEnd]), value: string(b[nameEnd:end]), number: le.Uint64(b)}
		if b[keyType] == typeRootItem {
			named.number = subvolumeEntry
		}
		list = append(list, named)
		b = b[end:]
	}
	return list, nil
}

func collectNamed(items iter.Seq2[item, error]) ([]namedItem, error) {
	var all []namedItem
	for it, err := range items {
		if err != nil {
			return nil, err
		}
		list, err := namedItems(it.data)
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	return all, nil
}

// list returns the entries of a directory in the order of their creation. Directory 0 has none.
func (t fileTree) list(dir uint64) ([]namedItem, error) {
	if dir == 0 {
		return nil, nil
	}
	return collectNamed(t.entries(dir))
}

// lookup returns the inode number of a directory entry, or 0 if there is none.
func (t fileTree) lookup(dir uint64, name string) (uint64, error) {
	hash := ^crc32.Update(1, crc32.MakeTable(crc32.Castagnoli), []byte(name)) // btrfs_name_hash
	k := key{dir, typeDirItem, uint64(hash)}
	list, err := collectNamed(search(t.root, t.id, k, k))
	if i := slices.IndexFunc(list, func(e namedItem) bool { return e.name == name }); i >= 0 {
		return list[i].number, nil
	}
	return 0, err
}

// entryName is a name in the directory with inode number dir.
type entryName struct {
	dir  uint64
	name string
}

// namesOf returns the names of an inode.
func (t fileTree) namesOf(number uint64) ([]entryName, error) {
	var names []entryName
	for it, err := range search(t.root, t.id, key{number, typeInodeRef, 0}, key{number, typeInodeExtref, math.MaxUint64}) {
		if err != nil {
			return nil, err
		}
		header := 10 // of struct btrfs_inode_ref: index, length
		if it.kind == typeInodeExtref {
			header = 18 // of struct btrfs_inode_extref: directory, index, length
		}
		for b := it.data; len(b) >= header; {
			dir := it.offset
			if it.kind == typeInodeExtref {
				dir = binary.LittleEndian.Uint64(b)
			}
			end := min(len(b), header+int(binary.LittleEndian.Uint16(b[header-2:])))
			names = append(names, entryName{dir, string(b[header:end])})
			b = b[end:]
		}
	}
	return names, nil
}

// nameOf returns one name of an inode other than the root.
func (t fileTree) nameOf(number uint64) (entryName, error) {
	names, err := t.namesOf(number)
	if err != nil {
		return entryName{}, err
	}
	if len(names) == 0 {
		return entryName{}, fmt.Errorf("read name of inode %d: %w", number, unix.ENOENT)
	}
	return names[0], nil
}

// pathOf returns the path of an entry, relative to the subvolume.
func (t fileTree) pathOf(entry entryName) (string, error) {
	parts := []string{entry.name}
	for entry.dir != rootInode {
		parent, err := t.nameOf(entry.dir)
		if err != nil {
			return "", err
		}
		entry = parent
		parts = append(parts, entry.name)
	}
	slices.Reverse(parts)
	return path.Join(parts...), nil
}

// failAt adds the path of an inode, or of the entry name in it, to an error.
func (t fileTree) failAt(op string, number uint64, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %q: %w", op, t.describe(number, name), err)
}

// describe returns the path of an inode, or of the entry name in it, for a message.
func (t fileTree) describe(number uint64, name string) string {
	at, err := t.pathOf(entryName{number, name})
	if err != nil {
		at = path.Join(fmt.Sprint("inode ", number), name)
	}
	return path.Clean(at)
}

// linkTarget returns the content of a symbolic link. Unlike readlink(2), it leaves the access time alone.
func (t fileTree) linkTarget(number uint64) (string, error) {
	for it, err := range t.items(number, typeExtentData) {
		if err != nil {
			return "", err
		}
		if len(it.data) > inlineHeader {
			return unix.ByteSliceToString(it.data[inlineHeader:]), nil
		}
	}
	return "", fmt.Errorf("read symbolic link %d: %w", number, unix.ENOENT)
}
