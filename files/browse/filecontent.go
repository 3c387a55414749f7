package browse

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"btrmesh/btrfs/filetree"
)

// fileContent describes a regular file, which is read only on demand. The zero value is an empty or absent file.
type fileContent struct {
	size   int64
	digest func() ([sha256.Size]byte, error)
	copyTo func(io.Writer) error
}

// content describes the file s.
func (s selection) content(ctx context.Context) fileContent {
	return fileContent{
		size:   s.root.Entry.Size,
		digest: func() ([sha256.Size]byte, error) { return s.history.digestOf(ctx, s.root) },
		copyTo: func(w io.Writer) error { return s.copyContent(ctx, w) },
	}
}

func (f fileContent) equals(other fileContent) (bool, error) {
	if f.size != other.size || f.size == 0 {
		return f.size == other.size, nil
	}
	own, err := f.digest()
	if err != nil {
		return false, err
	}
	theirs, err := other.digest()
	return own == theirs, err
}

// differsFrom reports whether the snapshot of s lacks a file at a path, or has another one there.
func (s selection) differsFrom(ctx context.Context, name string, file fileContent) (bool, error) {
	stored, exists := s.storedFile(ctx, name)
	if !exists {
		return true, nil
	}
	isSame, err := file.equals(stored.content(ctx))
	return !isSame, err
}

// head returns the first n bytes, or all of a shorter file.
func (f fileContent) head(n int) (string, error) {
	w := headWriter{limit: n}
	if err := f.copyTo(&w); err != nil && w.Len() < n {
		return "", err
	}
	return w.String(), nil
}

// headWriter keeps the bytes up to its limit, and then fails.
type headWriter struct {
	strings.Builder
	limit int
}

func (w *headWriter) Write(p []byte) (int, error) {
	n, _ := w.Builder.Write(p[:min(len(p), w.limit-w.Len())]) // it cannot fail
	if w.Len() == w.limit {
		return n, io.ErrShortWrite
	}
	return n, nil
}

// liveDir is a directory at the destination of a restore. The zero value is one that does not exist.
type liveDir struct {
	root *os.File
	tree *filetree.Tree
}

// openLiveDir opens an absolute path. The caller must close the result.
func (b *Browser) openLiveDir(name string) (liveDir, error) {
	dest, err := b.openDestination(name)
	if err != nil {
		return liveDir{}, err
	}
	defer dest.Close()
	if !dest.IsDir {
		return liveDir{}, nil
	}
	root, err := dest.OpenDir()
	if err != nil {
		return liveDir{}, dest.explain(err)
	}
	tree, err := filetree.New(root, 0)
	if err != nil {
		return liveDir{}, dest.explain(errors.Join(err, root.Close()))
	}
	return liveDir{root, tree}, nil
}

func (d liveDir) close() {
	if d.root != nil {
		_ = d.root.Close() // opened for reading
	}
}

// file returns the regular file at a path below d, if there is one.
func (d liveDir) file(ctx context.Context, name string) (file fileContent, exists bool, _ error) {
	if d.tree == nil {
		return fileContent{}, false, nil
	}
	entry, err := d.tree.Stat(name)
	isInvalidName := errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENAMETOOLONG) // for this file system
	if errors.Is(err, fs.ErrNotExist) || isInvalidName {
		return fileContent{}, false, nil
	}
	if err != nil || !entry.IsRegular() {
		return fileContent{}, false, err
	}
	return fileContent{
		size:   entry.Size,
		digest: func() ([sha256.Size]byte, error) { return digest(ctx, d.tree, name) },
		copyTo: func(w io.Writer) error { return d.tree.Send(ctx, name, filetree.Position{}, filetree.NewContent(w)) },
	}, true, nil
}

// journals returns the paths of the journals below d, without those in nested subvolumes and mounts.
func (d liveDir) journals(ctx context.Context) (names []string, _ error) {
	if d.tree == nil {
		return nil, nil
	}
	err := d.tree.Walk(ctx, filetree.Range{Dir: ".", Recursive: true}, func(item filetree.Item) error {
		if _, mayBeJournal := databaseOf(item.Path); !mayBeJournal {
			return nil
		}
		file, _, err := d.file(ctx, item.Path)
		if err != nil {
			return err
		}
		isJournal, err := file.isJournal(item.Path)
		if isJournal {
			names = append(names, item.Path)
		}
		return err
	})
	return names, err
}
