package tree

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

// ErrNoEntry means that a tree lacks a path. It wraps fs.ErrNotExist, which a failing storage could report too.
var ErrNoEntry = fmt.Errorf("%w", fs.ErrNotExist)

// Blobs reads a repository. A blob that is missing or bad yields a *repo.DamageError. *repo.Reader implements it.
type Blobs interface {
	Sizer
	Load(context.Context, format.Blob) ([]byte, error)
	// LoadEach visits data blobs in order, and stops at the first that it cannot load.
	LoadEach(ctx context.Context, ids []format.ID, visit func(data []byte) error) error
}

// Tree reads one stored snapshot. As in a [filetree.Tree], its root is ".", and only a send stream includes the
// placeholders of nested subvolumes and unfinished restores. It is valid as long as its Blobs, and is safe for
// concurrent use.
type Tree struct {
	blobs Blobs
	root  Node
}

// Open returns the directory at an absolute path below the tree of a snapshot file. The error wraps
// [ErrNoEntry] if there is none.
func Open(ctx context.Context, blobs Blobs, root format.ID, path string) (*Tree, error) {
	t := &Tree{blobs: blobs, root: Node{Mode: plainDirMode, Subtree: root}}
	if path == "/" {
		return t, nil
	}
	relative, isAbsolute := strings.CutPrefix(path, "/")
	if !isAbsolute {
		return nil, fmt.Errorf("open stored snapshot: %.200q is not an absolute path", path)
	}
	n, err := t.find(ctx, relative, func(n *Node) bool { return !n.IsDir() })
	if err != nil {
		return nil, fmt.Errorf("open %.200q in stored snapshot: %w", path, err)
	}
	return &Tree{blobs: blobs, root: *n}, nil
}

// At returns the tree below a directory node.
func At(blobs Blobs, dir Node) *Tree { return &Tree{blobs: blobs, root: dir} }

// Root returns the node of the directory ".".
func (t *Tree) Root() Node { return t.root }

// Subtree returns the directory at a path as a tree, or nil if there is none.
func (t *Tree) Subtree(ctx context.Context, name string) (*Tree, error) {
	dir, err := t.findDir(ctx, name)
	if dir == nil {
		return nil, err
	}
	return &Tree{blobs: t.blobs, root: *dir}, nil
}

// Stat describes one path. The error is [ErrNoEntry] if the tree does not contain it.
func (t *Tree) Stat(ctx context.Context, name string) (filetree.Entry, error) {
	n, err := t.find(ctx, name, (*Node).isHidden)
	if err != nil {
		return filetree.Entry{}, err
	}
	return n.Entry(name), nil
}

// isHidden reports whether a [filetree.Tree] would omit n.
func (n *Node) isHidden() bool { return n.IsStub || n.IsDir() && filetree.IsStagingName(n.Name) }

// find returns the node at a path. It treats the nodes for which omit reports true as absent.
func (t *Tree) find(ctx context.Context, name string, omit func(*Node) bool) (*Node, error) {
	if !filetree.ValidPath(name) {
		return nil, fmt.Errorf("%w: %.200q: malformed path", filetree.ErrInvalid, name)
	}
	n := &t.root
	if name == "." {
		return n, nil
	}
	at := rootPlace
	for element := range strings.SplitSeq(name, "/") {
		if !n.IsDir() {
			return nil, ErrNoEntry
		}
		dir, err := t.list(ctx, at, n)
		if err != nil {
			return nil, err
		}
		n, err = dir.decode(dir.lookup(element))
		if err != nil {
			return nil, err
		}
		if n == nil || omit(n) {
			return nil, ErrNoEntry
		}
		at = at.join(element)
	}
	return n, nil
}

// findDir returns the directory at a path, or nil if there is none. t may be nil.
func (t *Tree) findDir(ctx context.Context, name string) (*Node, error) {
	if t == nil {
		return nil, nil
	}
	n, err := t.find(ctx, name, func(n *Node) bool { return !n.IsDir() || n.isHidden() })
	if errors.Is(err, ErrNoEntry) {
		return nil, nil
	}
	return n, err
}
