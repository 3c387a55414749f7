package inplace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
)

// merger applies the differences between two snapshots of the old folder, base and final, to the new share. Programs use
// the share meanwhile, so it overwrites or deletes only files that are still as in base. It can be repeated.
type merger struct {
	*converter
	share, base, final fstree.Tree

	// isFirst means that base precedes the swap. In later rounds, a file is missing because the conversion has removed it.
	isFirst bool
	created map[uint64]fstree.Handle // the new files of the share with several names, by their number in final
}

// mergeDir is a directory of the share. It is opened or created only when something has changed in it.
type mergeDir struct {
	parent *mergeDir // nil for the top
	name   string
	final  fstree.FullInode // zero if final lacks it
	file   *os.File
}

func (d *mergeDir) path(name string) string {
	if d.parent == nil {
		return name
	}
	return d.parent.path(d.name + "/" + name)
}

func (d *mergeDir) close() { _ = d.file.Close() } // opened for reading, or nil

// merge takes a snapshot, merges it, and makes it the base of the next round.
func (c *converter) merge(ctx context.Context) error {
	root, err := btrfs.OpenByID(c.pool.Root(), c.ShareID)
	if err != nil {
		return fmt.Errorf("open the new share, for the files in %s: %w", c.id.aside(), err)
	}
	defer root.Close() //nolint:errcheck // opened for reading
	m := merger{converter: c, share: fstree.Tree{Root: root, ID: c.ShareID}, created: map[uint64]fstree.Handle{}}
	m.base, err = openTree(c.work, c.id.subvolume(labelMerged))
	if errors.Is(err, fs.ErrNotExist) {
		m.isFirst = true
		m.base, err = openTree(c.work, c.id.subvolume(labelCopied))
	}
	if err != nil {
		return err
	}
	defer m.base.Root.Close() //nolint:errcheck // opened for reading
	m.final, err = c.snapshot(labelNext)
	if err != nil {
		return err
	}
	defer m.final.Root.Close() //nolint:errcheck // opened for reading
	if err := m.run(ctx); err != nil {
		return err
	}
	how := uint(unix.RENAME_EXCHANGE)
	if m.isFirst {
		how = unix.RENAME_NOREPLACE
	}
	return unix.Renameat2(int(c.work.Fd()), c.id.subvolume(labelNext), int(c.work.Fd()), c.id.subvolume(labelMerged), how)
}

func (m *merger) run(ctx context.Context) error {
	evacuated := path.Join(m.id.aside(), evacuatedName)
	basePath := evacuated
	if m.isFirst {
		basePath = m.folder()
	}
	base, _, err := folderInode(m.base, basePath)
	if err != nil {
		return err
	}
	final, _, err := folderInode(m.final, evacuated)
	if err != nil {
		return err
	}
	if err := removeTemporary(m.share.Root, m.temporary()); err != nil {
		return err
	}
	if err := btrfs.SyncFS(m.share.Root); err != nil { // the tree search sees neither dirty data nor delayed items
		return err
	}
	if err := m.mergeDirs(ctx, &mergeDir{final: final, file: m.share.Root}, base); err != nil {
		return err
	}
	return btrfs.SyncFS(m.share.Root)
}

// temporary returns the name at the top of the share under which an inode is completed.
func (m *merger) temporary() string { return m.id.aside() }

// open returns a directory of the share, and creates it if final has it.
func (m *merger) open(d *mergeDir) (*os.File, error) {
	if d.file != nil {
		return d.file, nil
	}
	parent, err := m.open(d.parent)
	if err != nil {
		return nil, err
	}
	if d.final.Exists() {
		d.file, err = m.trees(m.share, m.final).ensureDir(parent, d.name, d.final, m.share.Root, m.temporary())
	} else {
		d.file, err = openPlainDir(parent, d.name)
	}
	return d.file, err
}

// mergeDirs merges one directory. Either version may be zero.
func (m *merger) mergeDirs(ctx context.Context, d *mergeDir, base fstree.FullInode) error {
	before, err := numbersIn(m.base, base)
	if err != nil {
		return err
	}
	after, err := numbersIn(m.final, d.final)
	if err != nil {
		return err
	}
	if err := m.mergeDirAttributes(d, base); err != nil {
		return err
	}
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		old, err := m.base.EntryInode(before[name])
		if err != nil {
			return err
		}
		final, err := m.final.EntryInode(after[name])
		if err != nil {
			return err
		}
		if err := m.mergeEntry(ctx, d, name, old, final); err != nil {
			return fmt.Errorf("carry over %q: %w", name, err)
		}
	}
	return nil
}

func numbersIn(t fstree.Tree, dir fstree.FullInode) (map[string]uint64, error) {
	list, err := t.List(dir.Number)
	numbers := make(map[string]uint64, len(list))
	for _, entry := range list {
		numbers[entry.Name] = entry.Number
	}
	return numbers, err
}

// mergeDirAttributes creates a new directory, or gives an old one its new owner, mode and extended attributes.
func (m *merger) mergeDirAttributes(d *mergeDir, base fstree.FullInode) error {
	if !d.final.Exists() {
		return nil
	}
	if base.Exists() {
		if same, err := m.trees(m.base, m.final).samePermissions(base, d.final); err != nil || same {
			return err
		}
	}
	dir, err := m.open(d)
	if err != nil || !base.Exists() {
		return err
	}
	live, err := currentInode(m.share, dir)
	if err != nil {
		return err
	}
	if isUntouched, err := m.trees(m.share, m.base).samePermissions(live, base); err != nil || !isUntouched {
		return err
	}
	m.result.Late++
	return m.trees(m.share, m.final).restoreAttributes(live.Handle(), d.final)
}

// samePermissions is like sameAttributes without the flags, which an evacuation does not keep.
func (t revertTrees) samePermissions(live, to fstree.FullInode) (bool, error) {
	live.Flags = to.Flags
	return t.sameAttributes(live, to)
}

func (m *merger) mergeEntry(ctx context.Context, d *mergeDir, name string, base, final fstree.FullInode) error {
	if base.Number == fstree.SubvolumeEntry { // a stub, which was copied as an empty directory
		base = fstree.FullInode{}
	}
	if base.IsFile() && base.Format() == final.Format() {
		if same, err := m.trees(m.base, m.final).sameFile(ctx, base, final); err != nil || same {
			return err
		}
	}
	isRewritten := base.IsRegular() && final.IsRegular() && (base.Links == 1 || base.IsSame(final.FileInode))
	isUpdated := isRewritten || (base.IsDir() && final.IsDir())
	if base.Exists() && !isUpdated {
		if err := m.remove(ctx, d, name, base); err != nil {
			return err
		}
		base = fstree.FullInode{}
	}
	switch {
	case final.Number == fstree.SubvolumeEntry:
		return m.moveSubvolume(d, name)
	case final.IsDir():
		inner := &mergeDir{parent: d, name: name, final: final}
		defer inner.close()
		return m.mergeDirs(ctx, inner, base)
	case final.Exists():
		return m.placeFile(ctx, d, name, base, final)
	}
	return nil
}

// sameFile compares two inodes of one type other than directory.
func (t revertTrees) sameFile(ctx context.Context, live, to fstree.FullInode) (bool, error) {
	if same, err := t.samePermissions(live, to); err != nil || !same || live.Times[1] != to.Times[1] {
		return false, err
	}
	return t.sameContent(ctx, live, to)
}

// isVersion reports whether a leased file of the share equals a file of a snapshot.
func (m *merger) isVersion(ctx context.Context, file fstree.LeasedFile, snapshot fstree.Tree, version fstree.FullInode) (bool, error) {
	live, err := currentInode(m.share, file.File)
	if err != nil || live.Size != version.Size || live.Times[1] != version.Times[1] {
		return false, err
	}
	trees := m.trees(m.share, snapshot)
	if same, err := trees.samePermissions(live, version); err != nil || !same {
		return false, err
	}
	return trees.hasDataOf(ctx, file.File, live, version)
}

// moveSubvolume moves a subvolume that a program has created in the old folder.
func (m *merger) moveSubvolume(d *mergeDir, name string) error {
	from, err := m.outer.OpenHandle(d.final.Handle(), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer from.Close() //nolint:errcheck // opened for reading
	to, err := m.open(d)
	if err != nil {
		return err
	}
	given, err := moveBeside(from, name, to, name)
	if err == nil {
		m.count(d, given, given != name)
	}
	return err
}

func (m *merger) count(d *mergeDir, name string, isConflict bool) {
	m.result.Late++
	if at := d.path(name); isConflict && !slices.Contains(m.result.Conflicts, at) {
		m.result.Conflicts = append(m.result.Conflicts, at)
	}
}

// remove deletes an entry of the share that a program has deleted in the old folder, as far as it is still as in base.
func (m *merger) remove(ctx context.Context, d *mergeDir, name string, base fstree.FullInode) error {
	if !m.isFirst {
		return nil
	}
	var err error
	if base.IsDir() {
		err = m.removeDir(ctx, d, name, base)
	} else {
		err = m.removeFile(ctx, d, name, base)
	}
	for _, reason := range []error{errNewer, unix.ENOENT, unix.ENOTDIR, unix.ENOTEMPTY, unix.EPERM} {
		if errors.Is(err, reason) {
			return nil
		}
	}
	if err == nil {
		m.count(d, name, false)
	}
	return err
}

func (m *merger) removeDir(ctx context.Context, d *mergeDir, name string, base fstree.FullInode) error {
	inner := &mergeDir{parent: d, name: name}
	defer inner.close()
	if _, err := m.open(inner); err != nil {
		return err
	}
	if err := m.mergeDirs(ctx, inner, base); err != nil {
		return err
	}
	return removePlainDir(d.file, name)
}

func (m *merger) removeFile(ctx context.Context, d *mergeDir, name string, base fstree.FullInode) error {
	dir, err := m.open(d)
	if err != nil {
		return err
	}
	st, err := statEntry(dir, name)
	if err != nil {
		return err
	}
	if st.Mode&unix.S_IFMT != base.Format() {
		return errNewer
	}
	if !base.IsRegular() {
		if err := m.checkSpecial(ctx, st.Ino, m.base, base); err != nil {
			return err
		}
		return unlinkUnless(dir, name, func(found uint64) bool { return found != st.Ino })
	}
	if held, isHeld := m.recent.take(st.Ino); isHeld { // only a read lease shows that a program is waiting
		_ = held.Close() // nothing was written
	}
	file, err := m.share.LeaseForReading(fstree.Handle{Number: st.Ino})
	if errors.Is(err, unix.EAGAIN) {
		return errNewer
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	isUntouched, err := m.isVersion(ctx, file, m.base, base)
	if err != nil {
		return err
	}
	if !isUntouched {
		return errNewer
	}
	return unlinkUnless(dir, name, func(found uint64) bool { return found != st.Ino || file.IsAwaited() })
}
