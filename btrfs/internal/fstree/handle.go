package fstree

import (
	"encoding/binary"
	"errors"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// fileIDWithoutParent is FILEID_BTRFS_WITHOUT_PARENT of enum fid_type.
const fileIDWithoutParent = 0x4d

// OpenInode opens an inode in the subvolume tree. created is the transaction that created the
// inode; pass 0 to look it up.
func OpenInode(fs *os.File, tree, inode, created uint64, flags int) (int, error) {
	if created == 0 {
		item, err := ReadInode(fs, tree, inode)
		if err != nil {
			return -1, err
		}
		created = item.Created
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

// ReadInode reads an inode item. It returns ENOENT if the inode or the tree does not exist.
func ReadInode(fs *os.File, tree, inode uint64) (InodeItem, error) {
	k := Key{ID: inode, Kind: TypeInodeItem}
	for it, err := range Search(fs, tree, k, k) {
		i, _ := InodeItemOf(it)
		return i, err
	}
	return InodeItem{}, unix.ENOENT
}

// Handle identifies an inode within a subvolume, even if its number is reused.
type Handle struct{ Number, Created uint64 }
