package filetree

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/property"
)

// takeSavedFlags moves the flags that a copy has saved from the extended attributes of e to e.Flags.
func (e *Entry) takeSavedFlags() {
	for _, x := range e.Xattrs {
		if x.Name == property.SavedFlags {
			e.Flags = fstree.ParseFlags(string(x.Value))
		}
	}
	e.Xattrs = slices.DeleteFunc(e.Xattrs, func(x Xattr) bool { return property.IsAboutFlags(x.Name) })
	if len(e.Xattrs) == 0 {
		e.Xattrs = nil
	}
}

// hasOwnFlags reports whether the real flags in t are the owner's. Those of a received snapshot come from its pool.
func (t *Tree) hasOwnFlags() bool {
	info, err := btrfs.Info(t.root)
	return err == nil && info.ReceivedUUID.IsZero()
}

// flags returns the real flags of a file or directory.
func (n node) flags() (btrfs.InodeFlags, error) {
	file, err := openBeneath(n.dir, n.name, unix.O_RDONLY|unix.O_NONBLOCK)
	if err != nil {
		return 0, err
	}
	defer release(file)
	return fstree.FlagsOf(file)
}

// addFlags is [fstree.AddFlags] for any destination. It reports false if the file system or the user cannot set the flags.
func addFlags(file *os.File, flags btrfs.InodeFlags) (isSet bool, _ error) {
	err := fstree.AddFlags(file, flags)
	if isOneOf(err, unix.ENOTTY, unix.EOPNOTSUPP, unix.ENOSYS, unix.EINVAL, unix.EPERM) {
		return false, nil
	}
	return err == nil, err
}

// begin opens a regular file for its data. It must become NoCOW while it is empty.
func (w *Writer) begin(file openEntry) error {
	w.open = append(w.open, file)
	if file.Flags&fstree.FlagNoCOW == 0 {
		return nil
	}
	isSet, err := addFlags(file.file, fstree.FlagNoCOW)
	if err != nil {
		return fmt.Errorf("set the flags of %s: %w", file.Path, err)
	}
	if !isSet {
		w.Lost.Flags++
		w.open[len(w.open)-1].Flags = 0 // it counts once
	}
	return nil
}

// lateFlags are the flags of one entry that are set last. Earlier, they would keep it from being moved, or pass to its children.
type lateFlags struct {
	path  string // relative to the destination
	flags btrfs.InodeFlags
	inode uint64 // of a regular file, which a user may replace meanwhile
}

// deferFlags notes the lateFlags of a finished entry.
func (w *Writer) deferFlags(e openEntry) error {
	late := lateFlags{flags: e.Flags & fstree.RestoredFlags}
	if e.IsRegular() {
		late.flags &= fstree.AccessFlags
	}
	if late.flags == 0 {
		return nil
	}
	if e.IsRegular() {
		st, err := e.node.stat()
		if err != nil {
			return fmt.Errorf("inspect %s: %w", e.Path, err)
		}
		late.inode = st.Ino
	}
	late.path = w.stagedPath(e.Path)
	w.late = append(w.late, late)
	return nil
}

// Flagger sets the remaining flags of committed trees. Those include the immutable flag, so nothing can be added afterwards.
// The zero value is empty. After Add, the caller must call Finish.
type Flagger struct{ trees []flaggedTree }

type flaggedTree struct {
	top     node
	entries []lateFlags
}

// Add takes over the flags of a writer that has committed its tree. If that is part of a staged tree, they pass to its writer.
func (f *Flagger) Add(w *Writer) error {
	if outer := w.dest.stagedBy; outer != nil {
		for _, late := range w.late {
			late.path = path.Join(w.dest.stagedAt, late.path)
			outer.late = append(outer.late, late)
		}
		return nil
	}
	if len(w.late) == 0 {
		return nil
	}
	dir, err := node{w.dest.node.dir, "."}.openDir()
	if err != nil {
		return err
	}
	f.trees = append(f.trees, flaggedTree{node{dir, w.dest.node.name}, w.late})
	return nil
}

// Finish sets the flags, and counts the entries that could not get theirs.
func (f *Flagger) Finish() (lost Losses, err error) {
	for _, tree := range f.trees {
		for _, late := range tree.entries {
			isSet, failure := late.set(tree.top)
			if failure != nil && err == nil {
				err = fmt.Errorf("set the flags of %s: %w", path.Join(tree.top.name, late.path), failure)
			}
			if !isSet {
				lost.Flags++
			}
		}
		release(tree.top.dir)
	}
	f.trees = nil
	return lost, err
}

func (late lateFlags) set(top node) (isSet bool, _ error) {
	access := unix.O_RDONLY | unix.O_NONBLOCK
	if late.inode == 0 {
		access |= unix.O_DIRECTORY
	}
	file, err := openBeneath(top.dir, path.Join(top.name, late.path), access)
	if errors.Is(err, fs.ErrNotExist) || isOneOf(err, unix.ENOTDIR, unix.ELOOP, unix.EACCES) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer release(file)
	var st unix.Stat_t
	if err := unix.Fstat(fd(file), &st); err != nil {
		return false, err
	}
	if late.inode != 0 && st.Ino != late.inode {
		return false, nil
	}
	return addFlags(file, late.flags)
}
