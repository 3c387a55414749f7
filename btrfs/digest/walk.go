package digest

import (
	"context"
	"errors"
	"iter"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Directory is the digest of a directory and its immediate entries.
type Directory struct {
	Path    string // relative to the subvolume root, which is "."
	Sum     uint64
	Damaged bool // the directory or an [Entry] is unreadable, so Sum is meaningless
}

// Order compares two directory paths in walk order: a directory precedes its descendants, and
// siblings sort bytewise by name.
func Order(a, b string) int { return slices.Compare(splitPath(a), splitPath(b)) }

// splitPath returns the components of a path. The root has none.
func splitPath(at string) []string {
	if at == "." || at == "" {
		return nil
	}
	return strings.Split(at, "/")
}

// Directories yields directory digests in [Order], starting at from, which need not exist. Pass "."
// for the whole tree. A disk fault marks the directory as Damaged and the iteration continues. Any
// other error, or cancellation of ctx, ends it.
func (t *Tree) Directories(ctx context.Context, from string) iter.Seq2[Directory, error] {
	return func(yield func(Directory, error) bool) {
		errUnwanted := errors.New("the iteration has ended")
		found := func(d Directory) error {
			if !yield(d, nil) {
				return errUnwanted
			}
			return nil
		}
		err := t.read(ctx, func(ctx context.Context, r *reading) error { return (&walk{r, found}).visit(ctx, ".", splitPath(from)) })
		if err != nil && !errors.Is(err, errUnwanted) {
			yield(Directory{}, err)
		}
	}
}

// walk traverses a tree. It passes a directory to found once all its entries have been read.
type walk struct {
	*reading
	found func(Directory) error
}

func (d *Directory) add(e Entry) {
	d.Sum += e.sum()
	d.Damaged = d.Damaged || e.Damaged
}

// visit reads a directory recursively. If from is not empty, it holds the path components of a
// descendant, and visit skips everything that precedes that descendant.
func (w *walk) visit(ctx context.Context, at string, from []string) error {
	names, err := w.list(ctx, at, len(from) > 0)
	if err != nil {
		return err
	}
	slices.Sort(names)
	for _, name := range names {
		var rest []string
		if len(from) > 0 && name <= from[0] {
			if name < from[0] {
				continue
			}
			rest = from[1:]
		}
		if err := w.visit(ctx, path.Join(at, name), rest); err != nil {
			return err
		}
	}
	return nil
}

// list returns the names of a directory's subdirectories. Unless listOnly is set, it also plans to
// digest the entries.
func (w *walk) list(ctx context.Context, at string, listOnly bool) (names []string, err error) {
	result := &Directory{Path: at} // only jobs use it
	dir, err := w.openDir(at)
	if err == nil {
		defer dir.Close() //nolint:errcheck // opened for reading
		var st unix.Stat_t
		if err := unix.Fstat(int(dir.Fd()), &st); err == nil && w.isStub(&st) {
			return nil, nil
		}
		err = list(dir, func(name string, isDir bool) error {
			if isDir && name != "." {
				names = append(names, name)
			}
			if listOnly {
				return nil
			}
			return w.plan(ctx, dir, at, name, result.add)
		})
	}
	isDamaged := isDamage(err)
	if err != nil && !isDamaged {
		return nil, err
	}
	if listOnly {
		return names, nil
	}
	return names, w.then(ctx, func() error {
		result.Damaged = result.Damaged || isDamaged
		return w.found(*result)
	})
}
