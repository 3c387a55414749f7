package btrfs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// OpenByID opens the root directory of subvolume id for reading, even if no mount exposes it. It
// returns ENOENT if the subvolume does not exist. It needs CAP_DAC_READ_SEARCH as well as
// CAP_SYS_ADMIN.
func OpenByID(fs *os.File, id uint64) (*os.File, error) {
	fd, err := fstree.OpenInode(fs, id, fstree.RootInode, 0, unix.O_RDONLY|unix.O_DIRECTORY)
	name := fmt.Sprintf("%s (subvolume %d)", fs.Name(), id)
	if err != nil {
		return nil, sys.Fail("open", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// OpenKnown opens subvolume id. It returns ErrNotSubvolume if the subvolume is missing or has a
// different UUID.
func (p *Pool) OpenKnown(id uint64, uuid UUID) (*os.File, error) {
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
	return p.OpenKnown(ids[0], uuid)
}

// FindUUID returns the IDs of the subvolumes of fs whose UUID is u. There is at most one unless the
// file system is damaged. It reads the UUID tree, which maps the two little-endian halves of a UUID
// to a list of IDs.
func FindUUID(fs *os.File, u UUID) ([]uint64, error) { return searchUUIDs(fs, u, fstree.TypeUUID) }

// FindReceived returns the IDs of the subvolumes of fs that were received from the snapshot u.
func FindReceived(fs *os.File, u UUID) ([]uint64, error) {
	return searchUUIDs(fs, u, fstree.TypeReceived)
}

func searchUUIDs(fs *os.File, u UUID, kind uint32) ([]uint64, error) {
	if u.IsZero() {
		return nil, nil
	}
	k := fstree.Key{ID: binary.LittleEndian.Uint64(u[:8]), Kind: kind, Offset: binary.LittleEndian.Uint64(u[8:])}
	var ids []uint64
	for it, err := range fstree.Search(fs, fstree.TreeUUIDs, k, k) {
		if errors.Is(err, unix.ENOENT) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		ids = subvolumeIDs(it.Data)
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
