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
	"btrmesh/internal/scramble"
)

// maxPairedFiles bounds the deleted and the new files of one directory that a sample holds.
const maxPairedFiles = 100_000

// maxCachedFolders bounds each cache of a [sampledTree].
const maxCachedFolders = 4096

// inOrder yields the entries of a directory. It sorts them only for a sample, which has to be repeatable.
func (l *lossCounter) inOrder(names map[string]uint64) iter.Seq2[string, uint64] {
	if l == nil || l.request.SampleBytes == 0 {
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

// sampleRewritten adds a file with other content to the sample. name is its old one.
func (l *lossCounter) sampleRewritten(name fstree.EntryName, old, now fstree.FileInode, written int64) error {
	if l.request.SampleBytes == 0 {
		return nil
	}
	oldFile, err := l.before.describeAt(name, fstree.FullInode{FileInode: old})
	if err != nil {
		return err
	}
	newFile, err := l.after.describeByNumber(now.Number)
	if err != nil {
		return err
	}
	l.sample.Rewritten(oldFile, newFile, written)
	return nil
}

// sampleUnlinked adds a deleted file to the sample, once its folder is finished.
func (l *lossCounter) sampleUnlinked(name fstree.EntryName, old fstree.FileInode) error {
	if l.request.SampleBytes == 0 {
		return nil
	}
	file, err := l.before.describeAt(name, fstree.FullInode{FileInode: old})
	if err != nil {
		return err
	}
	if len(l.deleted[name.Dir]) < maxPairedFiles {
		l.deleted[name.Dir] = append(l.deleted[name.Dir], file)
	} else {
		l.sample.Unlinked([]scramble.File{file}, nil)
	}
	return nil
}

// finishFolder records the deleted files of an old directory together with their possible successors. Those are the files
// in newNames that did not exist before. If newNames is nil, they are in the directory that has the same path now.
func (l *lossCounter) finishFolder(
	ctx context.Context, dir uint64, newNames map[string]uint64, existed func(name string, file fstree.FileInode) (bool, error),
) (err error) {
	if l == nil || len(l.deleted[dir]) == 0 {
		return nil
	}
	deleted := l.deleted[dir]
	delete(l.deleted, dir)
	if newNames == nil {
		if newNames, err = l.namesInReplacement(dir); err != nil {
			return err
		}
	}
	var added []scramble.File
	for name, number := range l.inOrder(newNames) {
		if len(added) == maxPairedFiles {
			break
		}
		now, err := l.after.FindInode(number)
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
		file, err := l.after.describeAmong(name, now)
		if err != nil {
			return err
		}
		added = append(added, file)
	}
	l.sample.Unlinked(deleted, added)
	return nil
}

// namesInReplacement lists the directory that was created in the place of an old one, if there is any.
func (l *lossCounter) namesInReplacement(oldDir uint64) (map[string]uint64, error) {
	dir, err := l.replacementOf(oldDir)
	if err != nil || dir == 0 {
		return nil, err
	}
	return l.after.Names(dir)
}

// sampledTree describes and reads files for a sample. It implements [scramble.Reader].
type sampledTree struct {
	fstree.Tree
	top     uint64            // the directory that paths start from
	folders map[uint64]string // a cache of paths
	caches  map[string]bool   // the results of isCache
}

func newSampledTree(tree fstree.Tree, top uint64) sampledTree {
	return sampledTree{Tree: tree, top: top, folders: map[uint64]string{}, caches: map[string]bool{}}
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
	if len(t.folders) >= maxCachedFolders {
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
