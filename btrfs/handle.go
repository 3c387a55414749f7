package btrfs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// fileIDWithoutParent is FILEID_BTRFS_WITHOUT_PARENT of enum fid_type.
const fileIDWithoutParent = 0x4d

// OpenByID opens the top directory of the subvolume id for reading, without a
// path to it. It needs CAP_DAC_READ_SEARCH besides. A subvolume that is not
// there gives ENOENT.
func OpenByID(fs *os.File, id uint64) (*os.File, error) {
	fd, err := openInode(fs, id, rootInode, 0, unix.O_RDONLY|unix.O_DIRECTORY)
	name := fmt.Sprintf("%s (subvolume %d)", fs.Name(), id)
	if err != nil {
		return nil, fail("open", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// openInode opens an inode of the subvolume tree. made is the transaction that made the
// inode, 0 if it has to be looked up.
func openInode(fs *os.File, tree, inode, made uint64, flags int) (int, error) {
	if made == 0 {
		item, err := readInode(fs, tree, inode)
		if err != nil {
			return -1, err
		}
		made = item.made
	}
	// struct btrfs_fid: inode, tree, generation. Linux from 6.2 on takes 0 for any
	// generation, an older one does not.
	fid := make([]byte, 20)
	binary.NativeEndian.PutUint64(fid[0:], inode)
	binary.NativeEndian.PutUint64(fid[8:], tree)
	binary.NativeEndian.PutUint32(fid[16:], uint32(made))
	fd, err := unix.OpenByHandleAt(int(fs.Fd()), unix.NewFileHandle(fileIDWithoutParent, fid), flags|unix.O_CLOEXEC)
	runtime.KeepAlive(fs)
	if errors.Is(err, unix.ESTALE) {
		err = unix.ENOENT
	}
	return fd, err
}

// readInode reads one inode. One that is not there gives ENOENT, as does a tree that is
// not there.
func readInode(fs *os.File, tree, inode uint64) (inodeItem, error) {
	k := key{id: inode, kind: typeInodeItem}
	for it, err := range search(fs, tree, k, k) {
		i, _ := inodeItemOf(it)
		return i, err
	}
	return inodeItem{}, unix.ENOENT
}

// openKnown opens the subvolume id if it is still the one with that UUID, and
// gives ErrNotSubvolume otherwise.
func (p *Pool) openKnown(id uint64, uuid UUID) (*os.File, error) {
	dir, err := OpenByID(p.dir, id)
	if errors.Is(err, unix.ENOENT) {
		return nil, fmt.Errorf("subvolume %s is gone: %w", uuid, ErrNotSubvolume)
	}
	if err != nil {
		return nil, err
	}
	info, err := Info(dir)
	if err == nil && info.UUID != uuid {
		err = fmt.Errorf("subvolume %d has uuid %s, not %s: %w", id, info.UUID, uuid, ErrNotSubvolume)
	}
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

// OpenUUID opens the top directory of the subvolume with that UUID, and gives
// ErrNotSubvolume when there is none.
func (p *Pool) OpenUUID(uuid UUID) (*os.File, error) {
	ids, err := FindUUID(p.dir, uuid)
	if err != nil {
		return nil, err
	}
	if len(ids) == 0 {
		return nil, fmt.Errorf("subvolume %s is not on this file system: %w", uuid, ErrNotSubvolume)
	}
	return p.openKnown(ids[0], uuid)
}

// FindUUID returns the ids of the subvolumes of fs whose UUID is u: none, or
// one unless the file system is damaged. It reads the UUID tree: the key is the UUID as
// two little-endian halves, the data a list of subvolume ids.
func FindUUID(fs *os.File, u UUID) ([]uint64, error) { return searchUUIDs(fs, u, typeUUID) }

// FindReceived returns the IDs of the subvolumes of fs that were received from the snapshot u.
func FindReceived(fs *os.File, u UUID) ([]uint64, error) { return searchUUIDs(fs, u, typeReceived) }

func searchUUIDs(fs *os.File, u UUID, kind uint32) ([]uint64, error) {
	if u.IsZero() {
		return nil, nil
	}
	k := key{id: binary.LittleEndian.Uint64(u[:8]), kind: kind, offset: binary.LittleEndian.Uint64(u[8:])}
	var ids []uint64
	for it, err := range search(fs, treeUUIDs, k, k) {
		if errors.Is(err, unix.ENOENT) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		for data := it.data; len(data) >= 8; data = data[8:] {
			ids = append(ids, binary.LittleEndian.Uint64(data))
		}
	}
	return ids, nil
}
