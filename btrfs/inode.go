package btrfs

import (
	"encoding/binary"
	"os"
	"path"
	"time"
)

// inodeItem holds selected fields of struct btrfs_inode_item.
type inodeItem struct {
	created, changed uint64 // transaction IDs
	size             uint64 // bytes
	flags            InodeFlags
	links, mode      uint32
	ctime, mtime     time.Time
}

const inodeItemSize = 160

// inodeItemOf decodes an inode item. It returns false for a truncated item or another type.
func inodeItemOf(it item) (inodeItem, bool) {
	if it.kind != typeInodeItem || len(it.data) < inodeItemSize {
		return inodeItem{}, false
	}
	b, le := it.data, binary.LittleEndian
	at := func(i int) time.Time { return timespec{sec: le.Uint64(b[i:]), nsec: le.Uint32(b[i+8:])}.time() }
	return inodeItem{
		created: le.Uint64(b), changed: le.Uint64(b[8:]), size: le.Uint64(b[16:]),
		links: le.Uint32(b[40:]), mode: le.Uint32(b[52:]), ctime: at(124), mtime: at(136), flags: InodeFlags(le.Uint64(b[64:])),
	}, true
}

// FirstName returns the path of an inode relative to the subvolume's root. If the inode has several
// hard links, it returns the first path in byte order, which is the same in every copy of the
// subvolume. It needs CAP_SYS_ADMIN.
func FirstName(subvolume *os.File, number uint64) (first string, err error) {
	defer wrapError("read names", subvolume.Name(), &err)
	const own = 0 // the tree of subvolume
	for it, err := range search(subvolume, own, key{number, typeInodeRef, 0}, key{number, typeInodeExtref, ^uint64(0)}) {
		if err != nil {
			return "", err
		}
		header := 10 // of struct btrfs_inode_ref: index, length
		if it.kind == typeInodeExtref {
			header = 18 // of struct btrfs_inode_extref: directory, index, length
		}
		for b := it.data; len(b) >= header; {
			in := inode{own, it.offset}
			if it.kind == typeInodeExtref {
				in.number = binary.LittleEndian.Uint64(b)
			}
			dir, err := findDir(subvolume)(in)
			if err != nil {
				return "", err
			}
			end := min(len(b), header+int(binary.LittleEndian.Uint16(b[header-2:])))
			if at := path.Join(dir, string(b[header:end])); first == "" || at < first {
				first = at
			}
			b = b[end:]
		}
	}
	return first, nil
}
