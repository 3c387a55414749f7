package filetree

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/property"
)

// CloneDeleted reflinks the entries of t that next lacks into an empty directory on the same btrfs, with the directories above
// them. A file that has only moved, or whose name has passed to another file, is not deleted. It calls open for that directory
// only if there is such an entry, and does not close it. It returns the bytes that the cloned files occupy.
func (t *Tree) CloneDeleted(ctx context.Context, next *Tree, open func() (*os.File, error)) (int64, error) {
	c := cloner{last: t, next: next, open: open, made: map[string]bool{}, firstNames: map[uint64]string{}}
	all := Range{Dir: ".", Recursive: true}
	scope, err := t.scopeNotIn(ctx, next)
	switch {
	case errors.Is(err, btrfs.ErrIncomparable):
		err = t.Walk(ctx, all, c.visit)
	case err == nil:
		err = t.WalkScope(ctx, all, scope, c.visit)
	}
	if err != nil {
		return 0, err
	}
	for _, dir := range slices.Backward(c.dirs) { // last, because their entries change their times and inherit their ACLs
		if err := c.create(dir, func(node) error { return nil }); err != nil {
			return 0, err
		}
	}
	return c.bytes, nil
}

// scopeNotIn returns a scope with at least the paths of t that other lacks.
func (t *Tree) scopeNotIn(ctx context.Context, other *Tree) (Scope, error) {
	own, err := btrfs.NewNameTree(t.root)
	if err != nil {
		return nil, err
	}
	others, err := btrfs.NewNameTree(other.root)
	if err != nil {
		return nil, err
	}
	paths, err := own.PathsNotIn(ctx, others, btrfs.NameQuery{Wanted: func(string) bool { return true }, MaxItems: math.MaxInt})
	spots := make([]Spot, len(paths))
	for i, p := range paths {
		spots[i] = Spot{Path: p.Path, Below: p.IsDir}
	}
	return NewScope(spots), err
}

// cloner holds the state of one call to CloneDeleted.
type cloner struct {
	last, next *Tree
	open       func() (*os.File, error)

	root       *os.File // nil until it is needed
	dirs       []Entry  // that were made, each after its parent
	bytes      int64
	made       map[string]bool
	firstNames map[uint64]string // of the inodes that have several names
}

func (c *cloner) visit(item Item) error {
	st, err := item.node.stat()
	if err != nil {
		return err
	}
	isDeleted, err := c.isDeleted(item.Path, st)
	if err != nil || !isDeleted {
		return err
	}
	e, err := item.node.describe(item.Path)
	if err != nil {
		return err
	}
	if e.IsDir() {
		return c.makeDir(e.Path)
	}
	if err := c.makeDir(path.Dir(e.Path)); err != nil {
		return err
	}
	first, isLink := c.firstNames[e.Stamp.Inode]
	if e.Linked && !isLink {
		c.firstNames[e.Stamp.Inode] = e.Path
	}
	return c.create(e, func(n node) error {
		switch {
		case isLink:
			return unix.Linkat(fd(c.root), first, fd(n.dir), n.name, 0)
		case e.IsRegular():
			c.bytes += st.Blocks * 512
			return cloneFile(item.node, n)
		case e.IsSymlink():
			return unix.Symlinkat(e.Target, fd(n.dir), n.name)
		}
		return unix.Mknodat(fd(n.dir), n.name, e.format()|0o600, int(e.Device))
	})
}

func (c *cloner) isDeleted(name string, was unix.Stat_t) (bool, error) {
	is, err := c.next.lstat(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if err == nil && is.Mode&unix.S_IFMT == was.Mode&unix.S_IFMT {
		return false, nil
	}
	before, err := fstree.Tree{Root: c.last.root, ID: fstree.OwnTree}.FileInode(was.Ino)
	if err != nil {
		return false, err
	}
	after, err := fstree.Tree{Root: c.next.root, ID: fstree.OwnTree}.FileInode(was.Ino)
	return !after.IsSame(before), err
}

// makeDir creates a directory and those above it, unless they exist. They get their attributes later.
func (c *cloner) makeDir(name string) error {
	if c.made[name] {
		return nil
	}
	e, err := c.last.Stat(name)
	if err != nil {
		return err
	}
	if name == "." {
		c.root, err = c.open()
	} else if err = c.makeDir(path.Dir(name)); err == nil {
		err = unix.Mkdirat(fd(c.root), name, 0o700)
	}
	c.made[name] = true
	c.dirs = append(c.dirs, e)
	return err
}

// create calls makeEntry with the place of e in the result, and then applies the attributes of e.
func (c *cloner) create(e Entry, makeEntry func(node) error) error {
	dir, err := openBeneath(c.root, path.Dir(e.Path), unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer release(dir)
	n := node{dir, path.Base(e.Path)}
	if err := makeEntry(n); err != nil {
		return fmt.Errorf("clone a file: %w", err)
	}
	if e.Flags != 0 { // as in a replica, so that the file can expire
		e.Xattrs = append(slices.Clip(e.Xattrs), Xattr{property.SavedFlags, []byte(e.Flags.Letters())})
	}
	_, err = n.apply(e, exact)
	return err
}

func cloneFile(from, to node) error {
	source, err := openBeneath(from.dir, from.name, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer release(source)
	file, err := openBeneath(to.dir, to.name, unix.O_CREAT|unix.O_EXCL|unix.O_WRONLY)
	if err != nil {
		return err
	}
	err = unix.IoctlFileClone(fd(file), fd(source))
	if errors.Is(err, unix.EINVAL) { // only one of the two has checksums, as after a change of the mount options
		_, err = io.Copy(file, source)
		err = errors.Join(err, file.Sync())
	}
	return errors.Join(err, file.Close())
}
