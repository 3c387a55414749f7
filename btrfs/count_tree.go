package btrfs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// fileInode is an inode that has a name. The zero value stands for one that does not exist.
type fileInode struct {
	inodeItem
	number    uint64
	allocated uint64   // bytes in extents
	born      [12]byte // otime as stored
}

// fileInodeOf decodes an inode item. It returns zero for other items.
func fileInodeOf(it item) fileInode {
	const nbytes, otime = 24, 148 // offsets in struct btrfs_inode_item
	i, ok := inodeItemOf(it)
	if !ok || i.links == 0 {
		return fileInode{}
	}
	return fileInode{i, it.id, binary.LittleEndian.Uint64(it.data[nbytes:]), [12]byte(it.data[otime:])}
}

func (i fileInode) isRegular() bool { return i.mode&unix.S_IFMT == unix.S_IFREG }
func (i fileInode) isDir() bool     { return i.mode&unix.S_IFMT == unix.S_IFDIR }

// isSame reports whether i and other are versions of one inode. Numbers alone can be reused.
func (i fileInode) isSame(other fileInode) bool {
	return i.number == other.number && i.created == other.created && i.born == other.born
}

// dirEntryOf decodes a struct btrfs_dir_item. The inode number is 0 for a nested subvolume.
func dirEntryOf(it item) (name string, number uint64) {
	const keyType, header = 8, 30
	if len(it.data) < header {
		return "", 0
	}
	if it.data[keyType] == typeInodeItem {
		number = binary.LittleEndian.Uint64(it.data)
	}
	return string(it.data[header:]), number
}

// fileTree reads a subvolume by inode number.
type fileTree struct {
	root *os.File
	id   uint64
}

func (t fileTree) inode(number uint64) (fileInode, error) {
	if number != 0 {
		k := key{id: number, kind: typeInodeItem}
		for it, err := range search(t.root, t.id, k, k) {
			return fileInodeOf(it), err
		}
	}
	return fileInode{}, nil
}

func (t fileTree) entries(dir uint64) iter.Seq2[item, error] {
	return search(t.root, t.id, key{dir, typeDirIndex, 0}, key{dir, typeDirIndex, math.MaxUint64})
}

func (t fileTree) names(dir uint64) (map[string]uint64, error) {
	names := map[string]uint64{}
	for it, err := range t.entries(dir) {
		if err != nil {
			return nil, err
		}
		name, number := dirEntryOf(it)
		names[name] = number
	}
	return names, nil
}

func (t fileTree) open(file fileInode) (*os.File, error) {
	fd, err := openInode(t.root, t.id, file.number, file.created, unix.O_RDONLY)
	if err != nil {
		return nil, fmt.Errorf("open inode %d: %w", file.number, err)
	}
	return os.NewFile(uintptr(fd), fmt.Sprint("inode ", file.number)), nil
}

// sameContent compares two files of equal size. It skips the ranges that cannot be read in the old one,
// because replacing those loses nothing.
func (c *counter) sameContent(ctx context.Context, old, now fileInode) (bool, error) {
	const chunk = 128 << 10
	before, err := c.before.open(old)
	if err != nil {
		return false, err
	}
	defer before.Close() //nolint:errcheck // opened for reading
	after, err := c.after.open(now)
	if err != nil {
		return false, err
	}
	defer after.Close() //nolint:errcheck // opened for reading

	size := int64(old.size)
	oldData, newData := make([]byte, min(size, chunk)), make([]byte, min(size, chunk))
	nextData := func(from int64) int64 { return min(skipHole(before, from), skipHole(after, from)) }
	for at := nextData(0); at < size; {
		n := min(size-at, chunk)
		_, oldErr := before.ReadAt(oldData[:n], at)
		_, newErr := after.ReadAt(newData[:n], at)
		switch err := cmp.Or(ctx.Err(), oldErr, newErr); {
		case errors.Is(oldErr, unix.EIO):
		case errors.Is(newErr, unix.EIO):
			return false, nil
		case err != nil || !bytes.Equal(oldData[:n], newData[:n]):
			return false, err
		}
		at = nextData(at + n)
	}
	return true, nil
}

// skipHole returns the first offset at or after from that may hold data.
func skipHole(file *os.File, from int64) int64 {
	at, err := file.Seek(from, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return math.MaxInt64
	}
	return max(at, from) // after another error, the read reports it
}
