package btrfs

import (
	"encoding/binary"
	"os"
	"path"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// FirstName returns the path of an inode relative to the subvolume's root. If the inode has several
// hard links, it returns the first path in byte order, which is the same in every copy of the
// subvolume. It needs CAP_SYS_ADMIN.
func FirstName(subvolume *os.File, number uint64) (first string, err error) {
	defer sys.WrapError("read names", subvolume.Name(), &err)
	const own = 0 // the tree of subvolume
	lowest := fstree.Key{ID: number, Kind: fstree.TypeInodeRef}
	highest := fstree.Key{ID: number, Kind: fstree.TypeInodeExtref, Offset: ^uint64(0)}
	for it, err := range fstree.Search(subvolume, own, lowest, highest) {
		if err != nil {
			return "", err
		}
		header := 10 // of struct btrfs_inode_ref: index, length
		if it.Kind == fstree.TypeInodeExtref {
			header = 18 // of struct btrfs_inode_extref: directory, index, length
		}
		for b := it.Data; len(b) >= header; {
			in := fstree.InodeID{Tree: own, Number: it.Offset}
			if it.Kind == fstree.TypeInodeExtref {
				in.Number = binary.LittleEndian.Uint64(b)
			}
			dir, err := fstree.FindDir(subvolume)(in)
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
