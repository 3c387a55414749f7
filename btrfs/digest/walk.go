package digest

import (
	"context"
	"iter"
	"os"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const readAheadDirs = 64 // how far the walk may run ahead of the oldest unfinished directory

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
		ctx, stop := context.WithCancelCause(ctx)
		w := walk{t, make(chan *pendingDir, readAheadDirs)}
		go func() {
			defer close(w.found)
			if err := w.visit(ctx, ".", splitPath(from)); err != nil {
				stop(err)
			}
		}()
		wanted := true
		for r := range w.found {
			if err := r.wait(); err != nil {
				stop(err)
			}
			if ctx.Err() == nil && !yield(r.directory(), nil) {
				wanted = false
				stop(nil)
			}
		}
		if wanted && ctx.Err() != nil {
			yield(Directory{}, context.Cause(ctx))
		}
		stop(nil)
	}
}

// walk traverses a tree. It sends a directory to found once the reads of all its entries have
// started.
type walk struct {
	tree  *Tree
	found chan *pendingDir
}

// pendingDir is a directory whose entries are being read.
type pendingDir struct {
	path    string
	dir     *os.File // nil if the directory could not be opened
	entries errgroup.Group
	sum     atomic.Uint64
	damaged atomic.Bool
}

func (r *pendingDir) add(e *Entry) {
	r.sum.Add(e.sum())
	if e.Damaged {
		r.damaged.Store(true)
	}
}

// wait waits until all entries have been read and closes the directory.
func (r *pendingDir) wait() error {
	err := r.entries.Wait()
	_ = r.dir.Close()
	return err
}

func (r *pendingDir) directory() Directory {
	return Directory{Path: r.path, Sum: r.sum.Load(), Damaged: r.damaged.Load()}
}

// visit reads a directory recursively. If from is not empty, it holds the path components of a
// descendant, and visit skips everything that precedes that descendant.
func (w *walk) visit(ctx context.Context, at string, from []string) error {
	names, err := w.read(ctx, at, len(from) > 0)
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

// read returns the names of a directory's subdirectories. Unless listOnly is set, it also starts
// digesting the entries.
func (w *walk) read(ctx context.Context, at string, listOnly bool) (names []string, err error) {
	r := &pendingDir{path: at}
	if r.dir, err = w.tree.openDir(at); err == nil {
		var st unix.Stat_t
		if err := unix.Fstat(int(r.dir.Fd()), &st); err == nil && w.tree.isStub(&st) {
			return nil, r.dir.Close()
		}
		err = list(r.dir, func(name string, isDir bool) error {
			if isDir && name != "." {
				names = append(names, name)
			}
			if listOnly {
				return nil
			}
			return w.tree.start(ctx, &r.entries, r.dir, at, name, r.add)
		})
	}
	if isDamage(err) {
		r.damaged.Store(true)
		err = nil
	}
	if err == nil && !listOnly {
		select {
		case w.found <- r:
			return names, nil
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	_ = r.wait()
	return names, err
}
