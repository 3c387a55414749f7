package filetree

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Commit moves the finished tree into place. If the destination is a directory, Commit replaces
// its files one by one, each atomically, and keeps those that the tree does not have. It looks
// for conflicts before it changes anything.
func (w *Writer) Commit() error {
	staged, live := w.staging.content(), w.dest.node
	if !w.dest.Exists {
		if err := w.Record.trees(stagedTree{staged, "."}); err != nil {
			return err
		}
	}
	if !w.dest.IsDir {
		if err := live.checkSaved(live.name, w.SavedAt); err != nil {
			return err
		}
		err := rename(staged, live, w.dest.Exists)
		if w.fidelity.refusesName(err) && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%w: %w", ErrCannotStore, err)
		}
		if err != nil {
			return err
		}
		return errors.Join(w.Close(), w.fidelity.syncDir(live.dir))
	}
	for _, m := range []merger{{checkOnly: true, savedAt: w.SavedAt, left: &w.Left}, {fidelity: w.fidelity}} {
		if err := m.merge(staged, live, w.root.Path); err != nil {
			return err
		}
	}
	if err := w.Close(); err != nil {
		return err
	}
	if _, err := live.apply(w.root, w.fidelity); err != nil { // removing the staging directory changed its time
		return err
	}
	return w.fidelity.syncTree(live.dir)
}

// syncTree flushes the file system of a directory.
func (f fidelity) syncTree(dir *os.File) error {
	if err := unix.Syncfs(fd(dir)); err != nil {
		return os.NewSyscallError("syncfs", err)
	}
	if f == exact {
		return nil
	}
	return f.syncDir(dir) // FUSE does not pass syncfs on
}

func (f fidelity) syncDir(dir *os.File) error {
	if err := dir.Sync(); !f.tolerates(err) {
		return err
	}
	return nil
}

func rename(from, to node, replace bool) error {
	var flags uint
	if !replace {
		flags = unix.RENAME_NOREPLACE
	}
	err := unix.Renameat2(fd(from.dir), from.name, fd(to.dir), to.name, flags)
	if errors.Is(err, unix.EINVAL) && !replace { // NFS and many FUSE file systems lack the flag
		err = renameIfFree(from, to)
	}
	if err != nil {
		return fmt.Errorf("move %s into place: %w", to.name, err)
	}
	return nil
}

func renameIfFree(from, to node) error {
	_, err := to.stat()
	if err == nil {
		return unix.EEXIST
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return unix.Renameat(fd(from.dir), from.name, fd(to.dir), to.name)
}

// merger moves a staged tree into a live one.
type merger struct {
	checkOnly bool
	savedAt   time.Time // see Writer
	left      *[]string // likewise; only with checkOnly
	fidelity  fidelity
}

func (m merger) merge(staged, live node, name string) error {
	from, err := staged.stat()
	if err != nil {
		return err
	}
	to, err := live.stat()
	exists := err == nil
	switch {
	case !exists && !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: %w", name, err)
	case exists && isDir(from) != isDir(to):
		return fmt.Errorf("%s: %w", name, ErrConflict)
	case exists && isDir(to) && from.Dev != to.Dev:
		return fmt.Errorf("%s: %w", name, ErrNested)
	case exists && isDir(to):
		return m.mergeDir(staged, live, name)
	case m.checkOnly:
		return live.checkSaved(name, m.savedAt)
	}
	return rename(staged, live, exists)
}

func (m merger) mergeDir(staged, live node, name string) error {
	e, err := staged.describe(name)
	if err != nil {
		return err
	}
	from, err := openBeneath(staged.dir, staged.name, unix.O_DIRECTORY|unix.O_NOATIME)
	if err != nil {
		return err
	}
	defer release(from)
	to, err := live.openDir()
	if err != nil {
		return err
	}
	defer release(to)
	children, err := from.Readdirnames(-1)
	if err != nil {
		return err
	}
	for _, child := range children {
		if err := m.merge(node{from, child}, node{to, child}, path.Join(name, child)); err != nil {
			return err
		}
	}
	if m.checkOnly {
		return m.noteLeft(to, children, name)
	}
	_, err = node{to, "."}.apply(e, m.fidelity)
	return err
}

// noteLeft records the entries of the live directory at a path that are not among the staged ones.
func (m merger) noteLeft(live *os.File, staged []string, dir string) error {
	present, err := live.Readdirnames(-1)
	if err != nil {
		return fmt.Errorf("list %s: %w", dir, err)
	}
	slices.Sort(staged)
	for _, child := range present {
		if _, isStaged := slices.BinarySearch(staged, child); !isStaged && !IsStagingName(child) {
			*m.left = append(*m.left, path.Join(dir, child))
		}
	}
	return nil
}
