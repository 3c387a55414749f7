package filetree

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Tree reads one subvolume. Nested subvolumes, their placeholders in a snapshot, and unfinished
// restores are not part of it. It is safe for concurrent use.
type Tree struct {
	root      *os.File
	device    uint64
	firstStub uint64
	marked    map[uint64]bool // the inodes of further placeholders
}

// New returns the tree below root. The caller closes root after the last use. In a replica, the
// directories from inode firstStub on are placeholders; it is 0 if there are none.
func New(root *os.File, firstStub uint64) (*Tree, error) {
	st, err := node{root, "."}.stat()
	return &Tree{root: root, device: st.Dev, firstStub: firstStub}, err
}

// MarkStubs declares the empty directories among paths to be placeholders. It needs btrfs, where their size is 0.
// It must be called before any other method. A path that cannot be examined is left to fail when it is read.
func (t *Tree) MarkStubs(paths []string) {
	t.marked = map[uint64]bool{}
	for _, name := range paths {
		if st, err := t.lstat(name); err == nil {
			t.marked[st.Ino] = isDir(st) && st.Size == 0
		}
	}
}

func (t *Tree) lstat(name string) (unix.Stat_t, error) {
	n, err := t.find(name)
	if err != nil {
		return unix.Stat_t{}, err
	}
	defer release(n.dir)
	return n.stat()
}

// find opens the directory that contains name. The caller must release it.
func (t *Tree) find(name string) (node, error) {
	if !ValidPath(name) {
		return node{}, invalid(name, "malformed path")
	}
	dir, err := t.openDir(path.Dir(name))
	if err != nil {
		return node{}, err
	}
	n := node{dir, path.Base(name)}
	if t.excludes(n) {
		release(dir)
		return node{}, fs.ErrNotExist
	}
	return n, nil
}

// openDir opens a directory. A path that leads through another type of file does not exist.
func (t *Tree) openDir(name string) (*os.File, error) {
	dir, err := openBeneath(t.root, name, unix.O_DIRECTORY)
	if errors.Is(err, unix.ELOOP) || errors.Is(err, unix.ENOTDIR) {
		return nil, fs.ErrNotExist
	}
	return dir, err
}

func (t *Tree) excludes(n node) bool {
	st, err := n.stat()
	return err == nil && isDir(st) && (t.isStub(st) || st.Dev != t.device || IsStagingName(n.name))
}

func (t *Tree) isStub(st unix.Stat_t) bool {
	wasReceived := t.firstStub != 0 && st.Ino >= t.firstStub
	return st.Ino == btrfs.StubInode || wasReceived || t.marked[st.Ino]
}

// Stat describes one path. The error wraps fs.ErrNotExist if the tree does not contain it.
func (t *Tree) Stat(name string) (Entry, error) {
	n, err := t.find(name)
	if err != nil {
		return Entry{}, err
	}
	defer release(n.dir)
	return n.describe(name)
}

// Item is a path that a walk has reached. It is valid only during the visit.
type Item struct {
	Path   string
	node   node
	notDir bool // known without a system call
}

// DirInode returns the inode number of a directory, and 0 for any other item.
func (i Item) DirInode() (uint64, error) {
	if i.notDir {
		return 0, nil
	}
	st, err := i.node.stat()
	if err != nil {
		return 0, &fs.PathError{Op: "stat", Path: i.Path, Err: err}
	}
	if !isDir(st) {
		return 0, nil
	}
	return st.Ino, nil
}

// Stat describes the item, without its extended attributes.
func (i Item) Stat() (Entry, error) {
	e, err := i.node.describe(i.Path)
	e.Xattrs = nil
	return e, err
}

// Range selects the paths of a walk.
type Range struct {
	Dir       string `cbor:"1,keyasint"` // not itself included
	Recursive bool   `cbor:"2,keyasint,omitzero"`
	After     string `cbor:"3,keyasint,omitzero"` // skip this path and all before it
}

// Contains reports whether r selects name.
func (r Range) Contains(name string) bool {
	rel, below := Rel(r.Dir, name)
	return below && rel != "." && (r.Recursive || !strings.Contains(rel, "/")) && Compare(name, r.After) > 0
}

// Walk visits the paths of r in the order of [Compare], until visit returns an error or
// fs.SkipAll. A directory that does not exist has no paths.
func (t *Tree) Walk(ctx context.Context, r Range, visit func(Item) error) error {
	if err := t.walk(ctx, r, visit, func(Item) error { return nil }); !errors.Is(err, fs.SkipAll) {
		return err
	}
	return nil
}

// WalkScope is like Walk, but visits only the paths in a scope. It ignores the spots that do not lie below r.Dir.
func (t *Tree) WalkScope(ctx context.Context, r Range, scope Scope, visit func(Item) error) error {
	for _, spot := range scope {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if !r.reaches(spot.Path) {
			continue
		}
		err := t.walkSpot(ctx, r, spot, visit)
		if errors.Is(err, fs.SkipAll) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reaches reports whether a walk of r passes a path, even if it starts only below it.
func (r Range) reaches(name string) bool {
	rel, _ := Rel(r.Dir, path.Dir(name))
	if strings.Contains("/"+rel, "/"+stagingPrefix) {
		return false
	}
	_, leadsToStart := Rel(name, r.After)
	return r.Contains(name) || (leadsToStart && Range{Dir: r.Dir, Recursive: r.Recursive}.Contains(name))
}

// walkSpot visits the paths of r in a spot.
func (t *Tree) walkSpot(ctx context.Context, r Range, spot Spot, visit func(Item) error) error {
	n, err := t.find(spot.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer release(n.dir)
	if r.Contains(spot.Path) {
		if err := visit(Item{Path: spot.Path, node: n}); err != nil {
			return err
		}
	}
	if !r.Recursive || !spot.Below {
		return nil
	}
	return t.walk(ctx, Range{Dir: spot.Path, Recursive: true, After: r.After}, visit, func(Item) error { return nil })
}

// walk calls omit for each directory that is not part of the tree.
func (t *Tree) walk(ctx context.Context, r Range, visit, omit func(Item) error) error {
	dir, err := t.openDir(r.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer release(dir)
	children, err := dir.ReadDir(-1)
	if errors.Is(err, fs.ErrNotExist) { // just deleted from a live share
		return nil
	}
	if err != nil {
		return err
	}
	slices.SortFunc(children, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	for _, child := range children {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		item := Item{Path: path.Join(r.Dir, child.Name()), node: node{dir, child.Name()}, notDir: !child.IsDir()}
		selected := Compare(item.Path, r.After) > 0
		_, leadsToStart := Rel(item.Path, r.After)
		if !selected && !leadsToStart {
			continue
		}
		if child.IsDir() && t.excludes(item.node) {
			if err := omit(item); err != nil {
				return err
			}
			continue
		}
		if selected {
			err = visit(item)
		}
		if err == nil && r.Recursive && child.IsDir() {
			err = t.walk(ctx, Range{Dir: item.Path, Recursive: true, After: r.After}, visit, omit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
