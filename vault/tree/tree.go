package tree

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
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
func Open(ctx context.Context, blobs Blobs, root format.ID, dir string) (*Tree, error) {
	t := &Tree{blobs: blobs, root: Node{Mode: plainDirMode, Subtree: root}}
	if dir == "/" {
		return t, nil
	}
	relative, isAbsolute := strings.CutPrefix(dir, "/")
	if !isAbsolute {
		return nil, fmt.Errorf("open stored snapshot: %.200q is not an absolute path", dir)
	}
	n, err := t.find(ctx, relative, func(n *Node) bool { return !n.IsDir() })
	if err != nil {
		return nil, fmt.Errorf("open %.200q in stored snapshot: %w", dir, err)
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
	f := finder{tree: t, omit: omit}
	return f.find(ctx, name)
}

// finder looks up paths. It keeps the directories above the last one, which the next one probably shares.
type finder struct {
	tree *Tree
	omit func(*Node) bool
	open []directory // from the root downwards
}

func (f *finder) find(ctx context.Context, name string) (*Node, error) {
	if !filetree.ValidPath(name) {
		return nil, fmt.Errorf("%w: %.200q: malformed path", filetree.ErrInvalid, name)
	}
	if name == "." {
		return &f.tree.root, nil
	}
	for len(f.open) > 0 {
		if _, isAbove := filetree.Rel(f.open[len(f.open)-1].path, path.Dir(name)); isAbove {
			break
		}
		f.open = f.open[:len(f.open)-1]
	}
	if len(f.open) == 0 {
		if err := f.enter(ctx, rootPlace, &f.tree.root); err != nil {
			return nil, err
		}
	}
	for {
		dir := f.open[len(f.open)-1]
		rest, _ := filetree.Rel(dir.path, name)
		element, _, hasMore := strings.Cut(rest, "/")
		n, err := dir.decode(dir.lookup(element))
		switch {
		case err != nil:
			return nil, err
		case n == nil || f.omit(n):
			return nil, ErrNoEntry
		case !hasMore:
			return n, nil
		}
		if err := f.enter(ctx, dir.join(element), n); err != nil {
			return nil, err
		}
	}
}

func (f *finder) enter(ctx context.Context, at place, n *Node) error {
	dir, err := f.tree.list(ctx, at, n)
	if err != nil {
		return err
	}
	f.open = append(f.open, dir)
	return nil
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
