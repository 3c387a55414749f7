package btrfs

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// FileID returns a value that identifies an inode together with its data, without reading the data. It is equal in a
// subvolume and its snapshots until the file is written, however it is renamed. A reused inode number gets another value.
// Writes count only once they are flushed.
//
// It returns 0 if the inode is gone, the directory is not on btrfs, or the caller lacks CAP_SYS_ADMIN.
func FileID(subvolume *os.File, number uint64) (uint64, error) {
	inode, err := fstree.Tree{Root: subvolume, ID: fstree.OwnTree}.FileInode(number)
	if errors.Is(err, unix.ENOTTY) || errors.Is(err, fs.ErrPermission) || errors.Is(err, ErrNotBtrfs) {
		return 0, nil
	}
	if err != nil || inode.Number == 0 {
		return 0, err
	}
	// The errors of a hash are always nil.
	hash := sha256.New()
	hash.Write(binary.LittleEndian.AppendUint64(nil, number))
	hash.Write(binary.LittleEndian.AppendUint64(nil, inode.Created))
	hash.Write(inode.Born[:])
	for it, err := range fstree.Items(subvolume, fstree.OwnTree, number, fstree.TypeExtentData) {
		if err != nil {
			return 0, err
		}
		hash.Write(binary.LittleEndian.AppendUint64(nil, it.Offset))
		hash.Write(it.Data)
	}
	return binary.LittleEndian.Uint64(hash.Sum(nil)), nil
}
