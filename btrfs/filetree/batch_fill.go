package filetree

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"

	"golang.org/x/sys/unix"
)

// filler moves the entries of a staged tree that the live one lacks.
type filler struct {
	batch      *Batch
	tree       batchTree
	wasPresent map[string]bool // relative to the tree
	taken      []string        // the present ones that were not directories on both sides, relative to the batch
}

func (f *filler) run() error {
	root := f.tree.staging.content()
	if f.tree.leads == nil {
		if err := f.batch.Record.trees(stagedTree{root, f.tree.at}); err != nil {
			return err
		}
		return f.fillDir(root, f.tree.dest.node, ".")
	}
	dir, err := root.openDir()
	if err != nil {
		return err
	}
	defer release(dir)
	var staged []stagedTree
	for i, name := range f.tree.loose {
		if name != "" {
			staged = append(staged, stagedTree{node{dir, strconv.Itoa(i)}, path.Join(f.tree.at, name)})
		}
	}
	if err := f.batch.Record.trees(staged...); err != nil {
		return err
	}
	for _, one := range staged {
		name, _ := Rel(f.tree.at, one.path)
		if err := f.fillLoose(one.root, name); err != nil {
			return err
		}
	}
	return nil
}

// fillLoose moves an entry that was staged without its directory.
func (f *filler) fillLoose(staged node, name string) error {
	to, err := openBeneath(f.tree.dest.node.dir, path.Dir(name), unix.O_DIRECTORY)
	if isOneOf(err, unix.ENOENT, unix.ENOTDIR, unix.ELOOP) {
		f.leaveOut(name)
		return nil
	}
	if err != nil {
		return err
	}
	defer release(to)
	restoreTime, err := f.batch.saveTime(to, path.Join(f.tree.at, path.Dir(name)))
	if err != nil {
		return err
	}
	if err := f.fill(staged, node{to, path.Base(name)}, name); err != nil {
		return err
	}
	return restoreTime()
}

func (f *filler) leaveOut(name string) {
	f.wasPresent[name] = true
	f.taken = append(f.taken, path.Join(f.tree.at, name))
}

func (f *filler) fillDir(staged, live node, name string) error {
	f.wasPresent[name] = true
	from, err := staged.openDir()
	if err != nil {
		return err
	}
	defer release(from)
	to, err := live.openDir()
	if err != nil {
		return err
	}
	defer release(to)
	restoreTime, err := f.batch.saveTime(to, path.Join(f.tree.at, name))
	if err != nil {
		return err
	}
	children, err := from.Readdirnames(-1)
	if err != nil {
		return err
	}
	for _, child := range children {
		if err := f.fill(node{from, child}, node{to, child}, path.Join(name, child)); err != nil {
			return err
		}
	}
	return restoreTime()
}

func (f *filler) fill(staged, live node, name string) error {
	err := rename(staged, live, false)
	if err == nil {
		f.batch.noteAdded(path.Join(f.tree.at, name))
	}
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	from, err := staged.stat()
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	to, err := live.stat()
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if isDir(from) && isDir(to) {
		return f.fillDir(staged, live, name)
	}
	f.leaveOut(name)
	return nil
}
