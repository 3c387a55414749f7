package btrfs

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/ignore"
	"btrmesh/internal/recyclebin"
	"btrmesh/internal/scramble"
)

// LossRequest asks which files of a snapshot a later one has lost. Before is required.
type LossRequest struct {
	CountRequest

	// Ignored has the filter of each place. A file that all of them leave out cannot be lost.
	Ignored []ignore.Filter

	// SampleBytes, unless it is zero, asks to examine some of the lost files for signs of encryption, if there are at least
	// SampleFrom. It limits the file data that is read for that, in pages of 4 KiB.
	SampleBytes, SampleFrom int64

	ListsGone bool // see Losses.Gone
}

// Watches reports whether the file at a path can be lost: it is in no recycle bin, and some place keeps it. isCache reports
// whether a directory has a valid [ignore.CacheTag].
func (r LossRequest) Watches(name string, isCache func(dir string) bool) bool {
	keeps := func(f ignore.Filter) bool {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if f.HonoursTagIn(dir) && isCache(dir) {
				return false
			}
		}
		return !f.Top().At(name).IsIgnored()
	}
	return !recyclebin.Contains(name) && (len(r.Ignored) == 0 || slices.ContainsFunc(r.Ignored, keeps))
}

// Losses is the result of a [LossRequest].
type Losses struct {
	Changes

	// Lost counts the watched files whose content was deleted or rewritten, or has moved to where it is not watched.
	Lost int64
	// Sample is zero unless the files were examined. With CountRequest.Folder, its paths are relative to that folder.
	Sample scramble.Finding
	// Gone lists the lost files that were not rewritten in place, up to MaxListedFiles. It needs LossRequest.ListsGone.
	Gone []FileRef
}

// CountLosses is like [Pool.CountChanges], but also counts and samples the lost files in the same pass. It also reads a
// file that was replaced by one of its size, if that has the same modification time or is a hard link.
func (p *Pool) CountLosses(ctx context.Context, r LossRequest) (_ Losses, err error) {
	defer sys.WrapError("count losses in", r.After.String(), &err)
	after, afterInfo, err := p.OpenReadOnly(r.After)
	if err != nil {
		return Losses{}, err
	}
	defer after.Close() //nolint:errcheck // opened for reading
	before, beforeInfo, err := p.OpenReadOnly(r.Before)
	if err != nil {
		return Losses{}, err
	}
	defer before.Close() //nolint:errcheck // opened for reading

	c := counter{before: fstree.Tree{Root: before, ID: beforeInfo.ID}, after: fstree.Tree{Root: after, ID: afterInfo.ID}}
	oldTop, err := c.before.InodeAt(cmp.Or(r.Folder, "."))
	if err != nil {
		return Losses{}, err
	}
	l := &lossCounter{
		request: r, before: newSampledTree(c.before, oldTop.Number), after: newSampledTree(c.after, fstree.RootInode),
		lost: map[uint64]bool{}, sample: scramble.NewSample(), deleted: map[uint64][]scramble.File{},
	}
	c.losses = l
	if err := c.compare(ctx, r.CountRequest, beforeInfo, afterInfo); err != nil {
		return Losses{}, err
	}
	losses := Losses{Changes: c.Changes, Lost: int64(len(l.lost)), Gone: l.gone}
	if r.SampleBytes > 0 && losses.Lost >= r.SampleFrom {
		losses.Sample, err = l.sample.Examine(ctx, l.before, l.after, r.SampleBytes)
	}
	return losses, err
}

// lossCounter decides which of the changes that a [counter] finds are losses, and passes those to a sample. The methods
// that the counter calls accept a nil receiver.
type lossCounter struct {
	request       LossRequest
	before, after sampledTree
	lost          map[uint64]bool // by inode of before
	gone          []FileRef
	replaced      struct{ old, now uint64 } // the last result of replacementOf

	sample  *scramble.Sample
	deleted map[uint64][]scramble.File // by directory, until it is finished
}

// rewritten records a file with other content.
func (l *lossCounter) rewritten(ctx context.Context, old, now fstree.FileInode, written int64) error {
	if l == nil || l.lost[old.Number] {
		return nil
	}
	name, isWatched, err := l.watchedName(l.before, old.Number)
	if err != nil || !isWatched {
		return err
	}
	if now.Links > 1 && !old.IsSame(now) { // the files were matched by path
		if isSame, err := l.hasSameContent(ctx, old, now); err != nil || isSame {
			return err
		}
	}
	l.lost[old.Number] = true
	return l.sampleRewritten(name, old, now, written)
}

// unlinked records a file that lost its last name. successor has that name now, or is zero.
func (l *lossCounter) unlinked(ctx context.Context, name fstree.EntryName, old, successor fstree.FileInode) error {
	if l == nil || l.lost[old.Number] {
		return nil
	}
	isWatched, err := l.watches(l.before, name)
	if err == nil && !isWatched && old.Links > 1 {
		_, isWatched, err = l.watchedName(l.before, old.Number)
	}
	if err != nil || !isWatched {
		return err
	}
	if successor.Number == 0 {
		if successor, err = l.fileInReplacement(name); err != nil {
			return err
		}
	}
	if isSame, err := l.hasSameContent(ctx, old, successor); err != nil || isSame {
		return err
	}
	l.lost[old.Number] = true
	if l.request.ListsGone && len(l.gone) < MaxListedFiles {
		l.gone = append(l.gone, refOf(old))
	}
	return l.sampleUnlinked(name, old)
}

// moved records an inode that has lost a name, and still has another. successor is the inode that has the name now, or 0.
func (l *lossCounter) moved(ctx context.Context, name fstree.EntryName, old fstree.FileInode, successor uint64) error {
	if l == nil || (!old.IsRegular() && !old.IsDir()) {
		return nil
	}
	if wasWatched, err := l.watches(l.before, name); err != nil || !wasWatched {
		return err
	}
	if _, isWatched, err := l.watchedName(l.after, old.Number); err != nil || isWatched {
		return err
	}
	if old.IsDir() {
		return l.movedAside(ctx, old.Number)
	}
	now, err := l.after.FileInode(successor)
	if err != nil {
		return err
	}
	return l.unlinked(ctx, name, old, now)
}

// movedAside records the files of a directory that is no longer watched. The counter finds those that were deleted from it.
func (l *lossCounter) movedAside(ctx context.Context, dir uint64) error {
	names, err := l.before.Names(dir)
	if err != nil {
		return err
	}
	for name, number := range l.inOrder(names) {
		old, err := l.before.FileInode(number)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		exists, err := l.after.FileInode(number)
		if err == nil && old.IsSame(exists) {
			err = l.moved(ctx, fstree.EntryName{Dir: dir, Name: name}, old, 0)
		}
		if err != nil {
			return err
		}
	}
	return l.finishFolder(ctx, dir, nil, l.hasInodeOf)
}

// hasInodeOf reports whether the old tree has a version of a new file.
func (l *lossCounter) hasInodeOf(_ string, file fstree.FileInode) (bool, error) {
	old, err := l.before.FileInode(file.Number)
	return old.IsSame(file), err
}

// hasSameContent reports whether another file has the content of an old one, as after a restore or the removal of duplicates.
func (l *lossCounter) hasSameContent(ctx context.Context, old, now fstree.FileInode) (bool, error) {
	mayBeSame := now.IsRegular() && old.Size == now.Size && (now.Links > 1 || old.Mtime.Equal(now.Mtime))
	if !mayBeSame {
		return false, nil
	}
	return sameContent(ctx, l.before.Tree, l.after.Tree, old, now)
}

// fileInReplacement returns the inode with an old name in the directory that has replaced its own, or zero.
func (l *lossCounter) fileInReplacement(name fstree.EntryName) (fstree.FileInode, error) {
	dir, err := l.replacementOf(name.Dir)
	if err != nil || dir == 0 {
		return fstree.FileInode{}, err
	}
	number, err := l.after.Lookup(dir, name.Name)
	if err != nil {
		return fstree.FileInode{}, err
	}
	return l.after.FileInode(number)
}

// replacementOf returns the directory that was created in the place of an old one, or 0.
func (l *lossCounter) replacementOf(oldDir uint64) (uint64, error) {
	if l.replaced.old == oldDir {
		return l.replaced.now, nil
	}
	folder, err := l.before.folderOf(oldDir)
	if err != nil {
		return 0, err
	}
	now, err := l.after.InodeAt(cmp.Or(folder, "."))
	if err != nil {
		return 0, err
	}
	old, err := l.before.FileInode(oldDir)
	if err != nil {
		return 0, err
	}
	l.replaced.old = oldDir
	l.replaced.now = 0
	if now.IsDir() && !now.IsSame(old) {
		l.replaced.now = now.Number
	}
	return l.replaced.now, nil
}

// watchedName returns a name under which an inode is watched.
func (l *lossCounter) watchedName(t sampledTree, number uint64) (_ fstree.EntryName, found bool, _ error) {
	names, err := t.NamesOf(number)
	if err != nil {
		return fstree.EntryName{}, false, err
	}
	for _, name := range names {
		if isWatched, err := l.watches(t, name); err != nil || isWatched {
			return name, isWatched, err
		}
	}
	return fstree.EntryName{}, false, nil
}

func (l *lossCounter) watches(t sampledTree, name fstree.EntryName) (bool, error) {
	folder, err := t.folderOf(name.Dir)
	if err != nil {
		return false, err
	}
	isWatched := l.request.Watches(path.Join(folder, name.Name), func(dir string) bool {
		isCache, tagErr := t.isCache(dir)
		err = cmp.Or(err, tagErr)
		return isCache
	})
	return isWatched, err
}

// isCache reports whether the directory at a path has a valid tag.
func (t sampledTree) isCache(dir string) (bool, error) {
	if isCache, isKnown := t.caches[dir]; isKnown {
		return isCache, nil
	}
	tag, err := t.InodeAt(path.Join(dir, ignore.CacheTag))
	if err != nil {
		return false, err
	}
	head := make([]byte, len(ignore.CacheSignature))
	if tag.IsRegular() {
		err = t.ReadHead(scramble.File{ID: tag.Number}, head)
	}
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, unix.EIO) {
		return false, err
	}
	if len(t.caches) >= maxCachedFolders {
		clear(t.caches)
	}
	t.caches[dir] = string(head) == ignore.CacheSignature
	return t.caches[dir], nil
}
