package filetree

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
)

// Totals counts the work of a Writer.
type Totals struct {
	Entries      int64
	Bytes        int64 // of data, without holes
	ClonedBytes  int64 // the part of Bytes that shares space with the snapshot
	ResumedBytes int64 // the part of Bytes that an interrupted restore had kept, with its holes
}

// Writer is a Sink that restores a tree, whose root is the first entry. The destination does not
// change before Commit. Untrusted input must pass through a [Validator]. A [Flagger] finishes the inode flags.
type Writer struct {
	Totals
	Lost Losses
	Left []string // set by Commit: the paths in the destination that the tree lacks; a directory stands for its contents

	// SavedAt is the FileTime at which the destination was saved in a snapshot. Unless it is zero, Commit refuses to replace
	// a file that may have later writes, with ErrUnsaved.
	SavedAt time.Time
	// Record gets the entries of a tree whose destination does not exist. Their paths are relative to the root of the tree.
	Record Recorder

	dest    *Destination
	root    Entry
	staging *staging    // nil until it is needed
	open    []openEntry // the unfinished entries, from the root downwards

	fidelity fidelity
	renamed  map[string]string // by path, the names that differ in the staged tree

	kept   *Kept // nil if no files are kept
	scope  string
	have   int64 // bytes of the last entry
	reused []ReusedFile

	late []lateFlags // see Flagger

	isBatched bool // a Batch flushes it
	// leads, if not nil, selects the directories below the root that are not staged, because they only lead to other entries.
	// Those are staged in the root under their positions in loose, which has their paths relative to the root, or "".
	leads func(rel string) bool
	loose []string
}

// openEntry is a directory or regular file that is being filled.
type openEntry struct {
	Entry
	file *os.File
	node node // zero for a file that has no name yet

	kept     node // if set, the file is there, and node is yet to be created
	isReused bool
	isLead   bool // see Writer.leads; file is then that of the root
}

// NewWriter returns a writer that replaces dest if it existed when it was opened. The caller must
// call Close.
func NewWriter(dest *Destination) (*Writer, error) {
	if err := sweepStaging(dest.node.dir); err != nil {
		return nil, err
	}
	return newWriter(dest)
}

func newWriter(dest *Destination) (*Writer, error) {
	system, err := dest.FileSystem()
	if err != nil {
		return nil, err
	}
	return &Writer{dest: dest, fidelity: system.fidelity, renamed: map[string]string{}}, nil
}

// Entry implements Sink.
func (w *Writer) Entry(e Entry) error {
	w.Entries++
	w.have = 0
	if w.Entries == 1 {
		return w.createRoot(e)
	}
	for len(w.open) > 0 {
		if parent := w.open[len(w.open)-1]; parent.Path == path.Dir(e.Path) {
			return w.createIn(parent, e)
		}
		if err := w.finishLast(); err != nil {
			return err
		}
	}
	return invalid(e.Path, "no parent directory")
}

func (w *Writer) createIn(parent openEntry, e Entry) error {
	isLoose := parent.isLead || (w.leads != nil && len(w.open) == 1)
	if !isLoose {
		return w.create(node{parent.file, path.Base(e.Path)}, e)
	}
	rel, _ := Rel(w.root.Path, e.Path)
	if e.IsDir() && w.leads(rel) {
		w.open = append(w.open, openEntry{Entry: e, file: parent.file, isLead: true})
		return nil
	}
	w.loose = append(w.loose, rel)
	return w.create(node{parent.file, strconv.Itoa(len(w.loose) - 1)}, e)
}

func (w *Writer) createRoot(e Entry) error {
	w.root = e
	if w.kept.accepts(e) { // a crash would leave an empty staging directory, so that comes last
		return w.createKept(node{}, e)
	}
	if e.IsRegular() {
		// A file without a name leaves nothing behind, even after a power failure.
		file, err := openBeneath(w.dest.node.dir, ".", unix.O_TMPFILE|unix.O_WRONLY)
		if err == nil {
			return w.begin(openEntry{Entry: e, file: file})
		}
		if !errors.Is(err, unix.EOPNOTSUPP) {
			return err
		}
	}
	if err := w.openStaging(); err != nil {
		return err
	}
	root := w.staging.content()
	// On another file system, a directory has to do.
	if w.dest.Subvolume && e.IsDir() && btrfs.CreateSubvolume(root.dir, root.name) == nil {
		dir, err := root.openDir()
		if err != nil {
			return fmt.Errorf("open the new subvolume: %w", err)
		}
		w.open = append(w.open, openEntry{Entry: e, file: dir, node: root})
		return nil
	}
	return w.create(root, e)
}

func (w *Writer) openStaging() (err error) {
	w.staging, err = newStaging(w.dest.node.dir)
	if err == nil && w.staging.ownerless {
		w.fidelity = ownerless
	}
	return err
}

// DiscardFile removes the regular file that is being filled, which must not be the root.
func (w *Writer) DiscardFile() error {
	last := w.open[len(w.open)-1]
	w.open = w.open[:len(w.open)-1]
	w.Entries--
	release(last.file)
	if rel, _ := Rel(w.root.Path, last.Path); len(w.loose) > 0 && w.loose[len(w.loose)-1] == rel {
		w.loose[len(w.loose)-1] = ""
	}
	at := cmp.Or(last.kept, last.node)
	return os.NewSyscallError("unlink", unix.Unlinkat(fd(at.dir), at.name, 0))
}

// OpenStaged returns a destination inside a finished tree, for additions before Commit.
func (w *Writer) OpenStaged(name string) (*Destination, error) {
	root, err := w.staging.content().openDir()
	if err != nil {
		return nil, err
	}
	defer release(root)
	dest, err := OpenDestination(root, w.stagedPath(name))
	if err != nil {
		return nil, err
	}
	dest.stagedBy = w
	dest.stagedAt = w.stagedPath(name)
	return dest, nil
}

func (w *Writer) create(n node, e Entry) error {
	switch {
	case e.HardLink != "":
		return w.link(n, e)
	case w.kept.accepts(e):
		return w.createKept(n, e)
	case e.IsRegular():
		return w.createFile(n, e)
	case e.IsDir():
		return w.createDir(n, e)
	}
	return w.createSpecial(n, e)
}

func (w *Writer) createFile(n node, e Entry) error {
	var file *os.File
	n, err := w.place(n, e, func(n node) (err error) {
		file, err = openBeneath(n.dir, n.name, unix.O_CREAT|unix.O_EXCL|unix.O_WRONLY)
		return err
	})
	if err != nil {
		return fmt.Errorf("create %s: %w", e.Path, err)
	}
	return w.begin(openEntry{Entry: e, file: file, node: n})
}

func (w *Writer) createDir(n node, e Entry) error {
	n, err := w.place(n, e, func(n node) error { return unix.Mkdirat(fd(n.dir), n.name, 0o700) })
	if err != nil {
		return fmt.Errorf("create %s: %w", e.Path, err)
	}
	dir, err := n.openDir()
	if err != nil {
		return fmt.Errorf("create %s: %w", e.Path, err)
	}
	w.open = append(w.open, openEntry{Entry: e, file: dir, node: n})
	return nil
}

// createSpecial creates a symbolic link, device, FIFO or socket.
func (w *Writer) createSpecial(n node, e Entry) error {
	n, err := w.place(n, e, func(n node) error {
		switch {
		case e.IsSymlink():
			return unix.Symlinkat(e.Target, fd(n.dir), n.name)
		case w.fidelity == ownerless: // everyone could use a device
			return unix.EPERM
		}
		err := unix.Mknodat(fd(n.dir), n.name, e.format()|0o600, int(e.Device))
		// exfat-fuse creates a regular file instead, which the kernel reports as an I/O error.
		if w.fidelity != exact && errors.Is(err, unix.EIO) && unix.Unlinkat(fd(n.dir), n.name, 0) == nil {
			return unix.EPERM
		}
		return err
	})
	switch {
	case w.fidelity.tolerates(err) && e.Path == w.root.Path:
		return ErrCannotStore
	case w.fidelity.tolerates(err):
		w.Entries--
		w.Lost.Omitted.Add(OnePath(e.Path))
		return nil
	case err != nil:
		return fmt.Errorf("create %s: %w", e.Path, err)
	}
	return w.apply(n, e)
}

func (w *Writer) link(n node, e Entry) error {
	rel := w.stagedPath(e.HardLink)
	dir, err := openBeneath(w.open[0].file, path.Dir(rel), unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer release(dir)
	existing := node{dir, path.Base(rel)}
	_, err = w.place(n, e, func(n node) error { return unix.Linkat(fd(dir), existing.name, fd(n.dir), n.name, 0) })
	wasOmitted := w.fidelity != exact && errors.Is(err, unix.ENOENT)
	if w.fidelity.tolerates(err) || wasOmitted {
		return w.copyInsteadOfLink(n, existing, e)
	}
	return os.NewSyscallError("link", err)
}

func (w *Writer) apply(n node, e Entry) error {
	lost, err := n.apply(e, w.fidelity)
	if err != nil {
		return fmt.Errorf("%s: %w", e.Path, err)
	}
	w.Lost.Add(lost)
	return nil
}

// Data implements Sink. It clones the chunk if it comes from the same file system.
func (w *Writer) Data(c Chunk) error {
	last, length := w.open[len(w.open)-1], int64(len(c.Bytes))
	w.Bytes += length
	if c.source != nil {
		extent := unix.FileCloneRange{
			Src_fd: int64(fd(c.source)), Src_offset: uint64(c.Offset), Src_length: uint64(length), Dest_offset: uint64(c.Offset),
		}
		if unix.IoctlFileCloneRange(fd(last.file), &extent) == nil { // the write reports any fault of the disk
			w.ClonedBytes += length
			return nil
		}
	}
	if _, err := last.file.WriteAt(c.Bytes, c.Offset); err != nil {
		return fmt.Errorf("write %s: %w", last.Path, errors.Unwrap(err))
	}
	if end := c.Offset + length; end/writeBehindBytes > c.Offset/writeBehindBytes {
		btrfs.WriteBehind(last.file, end)
	}
	return nil
}

// writeBehindBytes is the amount of a large file that goes to the disk at once, while the next is being read.
const writeBehindBytes = 16 << 20

// finishLast completes and closes the innermost open entry.
func (w *Writer) finishLast() (err error) {
	last := w.open[len(w.open)-1]
	w.open = w.open[:len(w.open)-1]
	if last.isLead {
		return nil
	}
	defer func() { err = errors.Join(err, last.file.Close()) }()
	if last.IsRegular() {
		if err := last.file.Truncate(last.Size); err != nil {
			return err
		}
	}
	switch {
	case last.kept.dir != nil:
		last.node, err = w.stageKept(last)
	case last.node.dir == nil:
		last.node, err = w.stageUnnamed(last.file)
	}
	if err != nil {
		return err
	}
	if w.isBatched && len(w.open) == 0 { // the root exists
		return nil
	}
	if err := w.deferFlags(last); err != nil {
		return err
	}
	if err := w.apply(last.node, last.Entry); err != nil || len(w.open) > 0 {
		return err
	}
	// The tree must be durable before it replaces anything.
	if last.IsDir() {
		return w.fidelity.syncTree(last.file)
	}
	return last.file.Sync()
}

func (w *Writer) stageUnnamed(file *os.File) (n node, err error) {
	if err := file.Sync(); err != nil { // the slow part happens while a crash still leaves nothing
		return node{}, err
	}
	if err := w.openStaging(); err != nil {
		return node{}, err
	}
	n = w.staging.content()
	err = unix.Linkat(unix.AT_FDCWD, procPath(file), fd(n.dir), n.name, unix.AT_SYMLINK_FOLLOW)
	return n, os.NewSyscallError("link", err)
}

// Finish completes the staged tree and flushes it to disk.
func (w *Writer) Finish() error {
	for len(w.open) > 0 {
		if err := w.finishLast(); err != nil {
			return err
		}
	}
	return nil
}

// Close discards everything that has not been committed.
func (w *Writer) Close() error {
	for _, e := range w.open {
		release(e.file)
	}
	s := w.staging
	w.open, w.staging = nil, nil
	if s == nil {
		return nil
	}
	return s.remove()
}
