package btrfs

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/scramble"
)

// SampleChanges compares two snapshots like [Pool.CountChanges], and examines some of the lost files for signs of encryption.
// It reads at most maxBytes of file data, in pages of 4 KiB. With r.Folder, the paths in the result are relative to that folder.
//
// A file that kept its size and modification time counts as lost unless it shares all its extents with the old version,
// because only reading both could tell.
func (p *Pool) SampleChanges(ctx context.Context, r CountRequest, maxBytes int64) (_ scramble.Finding, err error) {
	defer sys.WrapError("sample changes in", r.After.String(), &err)
	after, afterInfo, err := p.OpenReadOnly(r.After)
	if err != nil {
		return scramble.Finding{}, err
	}
	defer after.Close() //nolint:errcheck // opened for reading
	if r.Before.IsZero() {
		return scramble.Finding{IsConfined: true}, nil
	}
	before, beforeInfo, err := p.OpenReadOnly(r.Before)
	if err != nil {
		return scramble.Finding{}, err
	}
	defer before.Close() //nolint:errcheck // opened for reading

	c := counter{before: fstree.Tree{Root: before, ID: beforeInfo.ID}, after: fstree.Tree{Root: after, ID: afterInfo.ID}}
	oldTop, err := c.before.InodeAt(cmp.Or(r.Folder, "."))
	if err != nil {
		return scramble.Finding{}, err
	}
	c.sampler = &sampler{
		before: newSampledTree(c.before, oldTop.Number), after: newSampledTree(c.after, fstree.RootInode),
		sample: scramble.NewSample(), deleted: map[uint64][]scramble.File{},
	}
	if err := c.compare(ctx, r, beforeInfo, afterInfo); err != nil {
		return scramble.Finding{}, err
	}
	return c.sampler.sample.Examine(ctx, c.sampler.before, c.sampler.after, maxBytes)
}

// maxPairedFiles bounds the deleted and the new files of one directory that a sampler holds.
const maxPairedFiles = 100_000

// sampler passes the lost files that a [counter] finds to a sample. Except for rewritten, its methods accept a nil receiver.
type sampler struct {
	before, after sampledTree
	sample        *scramble.Sample
	deleted       map[uint64][]scramble.File // by directory, until it is finished
}

// inOrder yields the entries of a directory. It sorts them only for a sample, which has to be repeatable.
func (s *sampler) inOrder(names map[string]uint64) iter.Seq2[string, uint64] {
	if s == nil {
		return maps.All(names)
	}
	return func(yield func(string, uint64) bool) {
		for _, name := range slices.Sorted(maps.Keys(names)) {
			if !yield(name, names[name]) {
				return
			}
		}
	}
}

// rewritten records a file whose extents may differ.
func (s *sampler) rewritten(old, now fstree.FileInode, written int64) error {
	if old.Size == now.Size && old.Mtime.Equal(now.Mtime) {
		isShared, err := s.sharesAllData(old, now)
		if err != nil || isShared {
			return err
		}
	}
	oldFile, err := s.before.describeByNumber(old.Number)
	if err != nil {
		return err
	}
	newFile, err := s.after.describeByNumber(now.Number)
	if err != nil {
		return err
	}
	s.sample.Rewritten(oldFile, newFile, written)
	return nil
}

func (s *sampler) sharesAllData(old, now fstree.FileInode) (bool, error) {
	oldData, err := s.before.DataExtents(fstree.FullInode{FileInode: old}, old.Size)
	if err != nil {
		return false, err
	}
	newData, err := s.after.DataExtents(fstree.FullInode{FileInode: now}, now.Size)
	if err != nil {
		return false, err
	}
	unshared, _ := fstree.UnsharedRanges(oldData, newData)
	return len(unshared) == 0, nil
}

// unlinked records a file that lost its last name.
func (s *sampler) unlinked(name fstree.EntryName, old fstree.FileInode) error {
	if s == nil {
		return nil
	}
	file, err := s.before.describeAt(name, fstree.FullInode{FileInode: old})
	if err != nil {
		return err
	}
	if len(s.deleted[name.Dir]) < maxPairedFiles {
		s.deleted[name.Dir] = append(s.deleted[name.Dir], file)
	} else {
		s.sample.Unlinked([]scramble.File{file}, nil)
	}
	return nil
}

// finishFolder records the deleted files of an old directory together with their possible successors. Those are the files
// in newNames that did not exist before. If newNames is nil, they are in the directory that has the same path now.
func (s *sampler) finishFolder(
	ctx context.Context, dir uint64, newNames map[string]uint64, existed func(name string, file fstree.FileInode) (bool, error),
) (err error) {
	if s == nil || len(s.deleted[dir]) == 0 {
		return nil
	}
	deleted := s.deleted[dir]
	delete(s.deleted, dir)
	if newNames == nil {
		if newNames, err = s.namesInReplacement(dir, deleted[0].Folder); err != nil {
			return err
		}
	}
	var added []scramble.File
	for name, number := range s.inOrder(newNames) {
		if len(added) == maxPairedFiles {
			break
		}
		now, err := s.after.FindInode(number)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		isOld, err := existed(name, now.FileInode)
		if err != nil {
			return err
		}
		if isOld || !now.IsRegular() {
			continue
		}
		file, err := s.after.describeAmong(name, now)
		if err != nil {
			return err
		}
		added = append(added, file)
	}
	s.sample.Unlinked(deleted, added)
	return nil
}

// namesInReplacement lists the directory that was created in the place of an old one, if there is any.
func (s *sampler) namesInReplacement(oldDir uint64, folder string) (map[string]uint64, error) {
	now, err := s.after.InodeAt(cmp.Or(folder, "."))
	if err != nil || !now.IsDir() || now.Number == oldDir {
		return nil, err
	}
	return s.after.Names(now.Number)
}

// sampledTree describes and reads files for a sample. It implements [scramble.Reader].
type sampledTree struct {
	fstree.Tree
	top     uint64            // the directory that paths start from
	folders map[uint64]string // a cache of paths
}

func newSampledTree(tree fstree.Tree, top uint64) sampledTree {
	return sampledTree{Tree: tree, top: top, folders: map[uint64]string{}}
}

// describeByNumber describes a file under one of its names.
func (t sampledTree) describeByNumber(number uint64) (scramble.File, error) {
	file, err := t.NeedInode(number)
	if err != nil {
		return scramble.File{}, err
	}
	return t.describeAmong("", file)
}

// describeAmong describes a file under the given name if it has that one, or else under its first.
func (t sampledTree) describeAmong(name string, file fstree.FullInode) (scramble.File, error) {
	names, err := t.NamesOf(file.Number)
	if err != nil {
		return scramble.File{}, err
	}
	if len(names) == 0 {
		return scramble.File{}, fstree.ErrShortItem
	}
	i := slices.IndexFunc(names, func(n fstree.EntryName) bool { return n.Name == name })
	return t.describeAt(names[max(i, 0)], file)
}

func (t sampledTree) describeAt(name fstree.EntryName, file fstree.FullInode) (scramble.File, error) {
	folder, err := t.folderOf(name.Dir)
	return scramble.File{ID: file.Number, Folder: folder, Name: name.Name, Size: int64(file.Size), Modified: file.Mtime, Owner: file.UID}, err
}

func (t sampledTree) folderOf(dir uint64) (string, error) {
	const maxCached = 4096
	if folder, ok := t.folders[dir]; ok || dir == t.top || dir == fstree.RootInode {
		return folder, nil
	}
	name, err := t.NameOf(dir)
	if err != nil {
		return "", err
	}
	parent, err := t.folderOf(name.Dir)
	if err != nil {
		return "", err
	}
	if len(t.folders) >= maxCached {
		clear(t.folders)
	}
	t.folders[dir] = path.Join(parent, name.Name)
	return t.folders[dir], nil
}

func (t sampledTree) ReadHead(file scramble.File, head []byte) error {
	opened, err := t.OpenHandle(fstree.Handle{Number: file.ID}, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer opened.Close() //nolint:errcheck // opened for reading
	if err := unix.Fadvise(int(opened.Fd()), 0, 0, unix.FADV_RANDOM); err != nil {
		return err
	}
	_, err = opened.ReadAt(head, 0)
	return err
}
