package demo

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// tree lists the plain files, directories and symbolic links below a directory in
// the order of names, the directory itself first. Anything else is left out.
type tree struct {
	dir   string
	files []file
	bytes int64 // total size of the regular files
}

type file struct {
	path string // relative to tree.dir
	at   string // absolute; outside tree.dir after a graft
	info fs.FileInfo
}

// readTree lists dir until the files total limit bytes; 0 means no limit. The directory may be in use, so
// files that disappear are skipped.
func readTree(ctx context.Context, dir string, limit int64) (tree, error) {
	t := tree{}
	real, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return t, err
	}
	t.dir = real
	err = filepath.WalkDir(real, func(path string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, fs.ErrNotExist) && path != real:
			return nil
		case err != nil:
			return err
		case path == real && !info.IsDir():
			return &fs.PathError{Op: "read", Path: dir, Err: syscall.ENOTDIR}
		case info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0:
			return nil
		case info.Mode().IsRegular():
			if limit > 0 && t.bytes+info.Size() > limit {
				return fs.SkipAll
			}
			t.bytes += info.Size()
		}
		below, err := filepath.Rel(real, path)
		t.files = append(t.files, file{below, path, info})
		return err
	})
	return t, err
}

// graft puts inner in the place of the empty directory name.
func (t *tree) graft(name string, inner tree) error {
	i := slices.IndexFunc(t.files, func(f file) bool { return f.path == name })
	if i < 0 {
		return fmt.Errorf("%s has no directory %s", t.dir, name)
	}
	files := slices.Clone(inner.files)
	for n := range files {
		files[n].path = filepath.Join(name, files[n].path)
	}
	t.files = slices.Replace(t.files, i, i+1, files...)
	t.bytes += inner.bytes
	return nil
}

// copyTo copies the tree into an existing directory. Permissions are subject to the umask.
func (t tree) copyTo(ctx context.Context, dir string) error {
	for _, f := range t.files[1:] {
		from, to, mode := f.at, filepath.Join(dir, f.path), f.info.Mode()
		var err error
		var text string
		var out *os.File
		switch {
		case mode.IsDir():
			err = os.Mkdir(to, mode.Perm())
		case mode.IsRegular():
			if out, err = os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode.Perm()); err == nil {
				err = errors.Join(readTo(ctx, out, from), out.Close())
			}
		default:
			if text, err = os.Readlink(from); err == nil {
				err = os.Symlink(text, to)
			}
		}
		if err = cmp.Or(context.Cause(ctx), err); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// readTo writes the content of a file to w, until ctx ends.
func readTo(ctx context.Context, w io.Writer, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	stop := context.AfterFunc(ctx, func() { _ = f.Close() })
	defer stop()
	_, err = io.Copy(w, f)
	return err
}

// digest hashes the path, type, mode, modification time and content or link target of every entry. It shares
// no code with replication, so it is an independent check. The tree must not change during the call.
func (t tree) digest(ctx context.Context) (string, error) {
	sum := sha256.New()
	for _, f := range t.files {
		path, mode := f.at, f.info.Mode()
		sum.Write(fmt.Appendf(nil, "%q %v %d ", f.path, mode, f.info.ModTime().UnixNano()))
		var text string
		var err error
		if mode.IsRegular() {
			sum.Write(fmt.Appendf(nil, "%d ", f.info.Size()))
			err = readTo(ctx, sum, path)
		} else if mode.Type() == fs.ModeSymlink {
			text, err = os.Readlink(path)
			sum.Write(fmt.Appendf(nil, "%q", text))
		}
		if err != nil {
			return "", fmt.Errorf("digest %s: %w", t.dir, err)
		}
	}
	return hex.EncodeToString(sum.Sum(nil)[:8]), nil
}
