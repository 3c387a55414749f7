package tree

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

// plainDirMode is the mode of a directory that has no stored one.
const plainDirMode = syscall.S_IFDIR | 0o755

// Saver stores a blob in a repository. It must not retain the data.
type Saver interface {
	Save(ctx context.Context, kind format.BlobType, data []byte) (format.ID, error)
}

// Stub returns the placeholder of a nested subvolume, which restic sees as an empty directory. It has no times,
// because those of a real placeholder change whenever the kernel loads it.
func Stub(ctx context.Context, saver Saver, name string) (Node, error) {
	empty, err := saver.Save(ctx, format.TreeBlob, new(Encoder).Finish())
	if err != nil {
		return Node{}, fmt.Errorf("store the placeholder %q: %w", name, err)
	}
	return Node{Name: name, Mode: plainDirMode, Inode: btrfs.StubInode, Subtree: empty, IsStub: true}, nil
}

// Wrap stores root at a path such as "/photos/raw", and returns the tree for the snapshot file. It ignores the
// name of root.
func Wrap(ctx context.Context, saver Saver, root Node, path string) (format.ID, error) {
	relative, isAbsolute := strings.CutPrefix(path, "/")
	if !isAbsolute || !filetree.ValidPath(relative) {
		return format.ID{}, fmt.Errorf("%.200q is not a clean absolute path below /", path)
	}
	var encoder Encoder
	n := root
	for _, name := range slices.Backward(strings.Split(relative, "/")) {
		n.Name = name
		if err := encoder.Add(&n); err != nil {
			return format.ID{}, err
		}
		id, err := saver.Save(ctx, format.TreeBlob, encoder.Finish())
		if err != nil {
			return format.ID{}, fmt.Errorf("store the directory above %q: %w", name, err)
		}
		n = Node{Mode: plainDirMode, Modified: root.Modified, Changed: root.Changed, Subtree: id}
	}
	return n.Subtree, nil
}
