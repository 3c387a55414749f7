package filetree

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"
)

// Batch adds many entries to a directory that exists, and replaces nothing. It flushes each file system twice: once before
// the entries get their names, and once afterwards. The caller must call Close.
type Batch struct {
	Record Recorder

	base *Destination
	// keepsTime selects the existing directories whose times must not change. Like all paths of a Batch, its argument is
	// relative to base.
	keepsTime func(dir string) bool

	hosts map[string]*host
	trees []batchTree
	links []batchLink
}

// host is a directory in which trees are staged.
type host struct {
	*Destination
	restoreTime func() error
	hasGrown    bool // an entry was added directly to it
}

type batchTree struct {
	*Writer
	at string
}

type batchLink struct {
	name, existing string
	expected       Metadata
}

// NewBatch returns an empty batch for the directory base, which must stay open.
func NewBatch(base *Destination, keepsTime func(dir string) bool) *Batch {
	return &Batch{base: base, keepsTime: keepsTime, hosts: map[string]*host{}}
}

// NewWriter returns a writer for a tree whose root stands for an existing directory; see Destination.Host. leads selects the
// directories of the tree that exist, or that an earlier tree adds, by their paths relative to dir. Of two trees with the same
// path, the first counts. A writer that is closed before Commit adds nothing.
func (b *Batch) NewWriter(dir string, leads func(rel string) bool) (*Writer, error) {
	at, err := b.host(dir)
	if err != nil {
		return nil, err
	}
	w, err := newWriter(at.Destination)
	if err != nil {
		return nil, err
	}
	w.isBatched = true
	if w.fidelity == exact { // elsewhere, only creating an entry in its own directory shows whether that accepts its name
		w.leads = leads
	}
	b.trees = append(b.trees, batchTree{w, dir})
	return w, nil
}

func (b *Batch) host(dir string) (*host, error) {
	if known := b.hosts[dir]; known != nil {
		return known, nil
	}
	dest, err := OpenDestination(b.base.node.dir, dir)
	if err != nil {
		return nil, err
	}
	if !dest.IsDir {
		dest.Close()
		return nil, &fs.PathError{Op: "open", Path: dir, Err: fs.ErrNotExist}
	}
	restoreTime, err := saveTime(dest.node.dir, dir)
	if err != nil {
		dest.Close()
		return nil, err
	}
	dest.stagedBy = b.base.stagedBy
	dest.stagedAt = path.Join(b.base.stagedAt, dir)
	b.hosts[dir] = &host{Destination: dest, restoreTime: restoreTime}
	return b.hosts[dir], sweepStaging(dest.node.dir)
}

// saveTime is like the function, but does nothing unless the directory is to keep its times.
func (b *Batch) saveTime(dir *os.File, name string) (restore func() error, _ error) {
	if !b.keepsTime(name) {
		return func() error { return nil }, nil
	}
	return saveTime(dir, name)
}

// saveTime returns a function that gives a directory its present times again.
func saveTime(dir *os.File, name string) (restore func() error, _ error) {
	st, err := node{dir, "."}.stat()
	if err != nil {
		return nil, &fs.PathError{Op: "stat", Path: name, Err: err}
	}
	return func() error {
		err := unix.UtimesNanoAt(fd(dir), ".", []unix.Timespec{st.Atim, st.Mtim}, 0)
		if partial.tolerates(err) { // the Writer of the directory has counted that loss
			return nil
		}
		return os.NewSyscallError("set times", err)
	}, nil
}

// Link gives a file a further name, after the trees are in place. The file must then have the expected attributes.
func (b *Batch) Link(name, existing string, expected Metadata) {
	b.links = append(b.links, batchLink{name, existing, expected})
}

// Substituted returns the staged entries that have a [SubstituteName]. It must precede Commit.
func (b *Batch) Substituted() (paths []string) {
	for _, t := range b.finished() {
		for name := range t.renamed {
			rel, _ := Rel(t.root.Path, name)
			paths = append(paths, path.Join(t.at, rel))
		}
	}
	return paths
}

func (b *Batch) finished() []batchTree {
	return slices.DeleteFunc(slices.Clone(b.trees), func(t batchTree) bool { return t.staging == nil })
}

// Commit moves the finished trees into place, and passes their flags to flagger. It returns the paths that it has left out:
// those that are taken, which stand for their contents, and the links that it could not make.
func (b *Batch) Commit(flagger *Flagger) (omitted []string, _ error) {
	if err := b.flush(); err != nil {
		return nil, err
	}
	for _, t := range b.finished() {
		f := filler{batch: b, tree: t, wasPresent: map[string]bool{}}
		if err := f.run(); err != nil {
			return nil, err
		}
		omitted = append(omitted, f.taken...)
		t.late = slices.DeleteFunc(t.late, func(late lateFlags) bool { return f.wasPresent[late.path] })
		if err := flagger.Add(t.Writer); err != nil {
			return nil, err
		}
	}
	if err := b.removeStaging(); err != nil {
		return nil, err
	}
	for _, link := range b.links {
		if b.link(link) != nil { // a copy reports any fault of the disk
			omitted = append(omitted, link.name)
		}
	}
	return omitted, b.flush()
}

// flush makes all changes durable.
func (b *Batch) flush() error {
	dirs := []*Destination{b.base}
	for _, at := range b.hosts {
		dirs = append(dirs, at.Destination)
	}
	isFlushed := map[uint64]bool{}
	for _, dir := range dirs {
		status, err := statusOf(dir.node.dir)
		if err != nil {
			return os.NewSyscallError("statx", err)
		}
		if isFlushed[status.mount] {
			continue
		}
		isFlushed[status.mount] = true
		system, err := dir.FileSystem()
		if err != nil {
			return err
		}
		if err := system.fidelity.syncTree(dir.node.dir); err != nil {
			return err
		}
	}
	return nil
}

var errOtherFile = errors.New("the file has been replaced")

// describes reports whether a restored file still has the attributes of m. Only root can have given it its owner.
func (m Metadata) describes(st unix.Stat_t) bool {
	hasSize := !m.IsRegular() || st.Size == m.Size
	hasOwner := st.Uid == m.UID || os.Geteuid() != 0
	return st.Mode&unix.S_IFMT == m.format() && hasSize && hasOwner && Time(st.Mtim) == m.Modified
}

func (b *Batch) link(l batchLink) error {
	file, err := openBeneath(b.base.node.dir, l.existing, unix.O_PATH|unix.O_NOFOLLOW)
	if err != nil {
		return err
	}
	defer release(file)
	var st unix.Stat_t
	if err := unix.Fstat(fd(file), &st); err != nil {
		return err
	}
	if !l.expected.describes(st) {
		return errOtherFile
	}
	dir, err := openBeneath(b.base.node.dir, path.Dir(l.name), unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer release(dir)
	restoreTime, err := b.saveTime(dir, path.Dir(l.name))
	if err != nil {
		return err
	}
	if b.Record != nil {
		b.Record([]Created{createdOf(l.name, st)})
	}
	if err := unix.Linkat(unix.AT_FDCWD, procPath(file), fd(dir), path.Base(l.name), unix.AT_SYMLINK_FOLLOW); err != nil {
		return err
	}
	return restoreTime()
}

// noteAdded records that a path has got its name.
func (b *Batch) noteAdded(name string) {
	if at := b.hosts[path.Dir(name)]; at != nil {
		at.hasGrown = true
	}
}

func (b *Batch) removeStaging() error {
	var failures []error
	for _, t := range b.trees {
		failures = append(failures, t.Close())
	}
	if len(b.trees) > 0 {
		for dir, at := range b.hosts {
			if !at.hasGrown || b.keepsTime(dir) {
				failures = append(failures, at.restoreTime())
			}
		}
	}
	b.trees = nil
	return errors.Join(failures...)
}

// Close discards everything that has not been committed.
func (b *Batch) Close() error {
	err := b.removeStaging()
	for _, at := range b.hosts {
		at.Close()
	}
	clear(b.hosts)
	return err
}
