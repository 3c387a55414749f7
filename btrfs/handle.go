package btrfs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// fileIDWithoutParent is FILEID_BTRFS_WITHOUT_PARENT of enum fid_type.
const fileIDWithoutParent = 0x4d

// OpenByID opens the root directory of subvolume id for reading, even if no mount exposes it. It
// returns ENOENT if the subvolume does not exist. It needs CAP_DAC_READ_SEARCH as well as
// CAP_SYS_ADMIN.
func OpenByID(fs *os.File, id uint64) (*os.File, error) {
	fd, err := openInode(fs, id, rootInode, 0, unix.O_RDONLY|unix.O_DIRECTORY)
	name := fmt.Sprintf("%s (subvolume %d)", fs.Name(), id)
	if err != nil {
		return nil, fail("open", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// openInode opens an inode in the subvolume tree. created is the transaction that created the
// inode; pass 0 to look it up.
func openInode(fs *os.File, tree, inode, created uint64, flags int) (int, error) {
	if created == 0 {
		item, err := readInode(fs, tree, inode)
		if err != nil {
			return -1, err
		}
		created = item.created
	}
	// struct btrfs_fid: inode, tree, generation. Only Linux 6.2 and later accept generation 0 as a
	// wildcard.
	fid := make([]byte, 20)
	binary.NativeEndian.PutUint64(fid[0:], inode)
	binary.NativeEndian.PutUint64(fid[8:], tree)
	binary.NativeEndian.PutUint32(fid[16:], uint32(created))
	fd, err := openByHandle(fs, unix.NewFileHandle(fileIDWithoutParent, fid), flags|unix.O_CLOEXEC)
	if errors.Is(err, unix.ESTALE) {
		err = unix.ENOENT
	}
	return fd, err
}

// openByHandle waits for a file that another process is creating. Its inode item exists before it can be opened, and until
// then btrfs answers ENOMEM.
func openByHandle(fs *os.File, file unix.FileHandle, flags int) (int, error) {
	const maxPause = 5 * time.Second
	defer runtime.KeepAlive(fs)
	for pause := time.Millisecond; ; pause *= 2 {
		fd, err := unix.OpenByHandleAt(int(fs.Fd()), file, flags)
		if !errors.Is(err, unix.ENOMEM) || pause > maxPause {
			return fd, err
		}
		<-time.After(pause)
	}
}

// readInode reads an inode item. It returns ENOENT if the inode or the tree does not exist.
func readInode(fs *os.File, tree, inode uint64) (inodeItem, error) {
	k := key{id: inode, kind: typeInodeItem}
	for it, err := range search(fs, tree, k, k) {
		i, _ := inodeItemOf(it)
		return i, err
	}
	return inodeItem{}, unix.ENOENT
}

// openKnown opens subvolume id. It returns ErrNotSubvolume if the subvolume is missing or has a
// different UUID.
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

// OpenUUID opens the root directory of the subvolume with the given UUID. It returns
// ErrNotSubvolume if there is none.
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

// FindUUID returns the IDs of the subvolumes of fs whose UUID is u. There is at most one unless the
// file system is damaged. It reads the UUID tree, which maps the two little-endian halves of a UUID
// to a list of IDs.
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
		ids = subvolumeIDs(it.data)
	}
	return ids, nil
}

// subvolumeIDs returns the distinct IDs in an item of the UUID tree. The kernel can list an ID twice,
// probably if the subvolume is created while it rebuilds that tree after the first mount.
func subvolumeIDs(data []byte) []uint64 {
	var ids []uint64
	for ; len(data) >= 8; data = data[8:] {
		if id := binary.LittleEndian.Uint64(data); !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}
