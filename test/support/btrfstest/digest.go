package btrfstest

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// maxPrintedValue is the size in bytes above which an extended attribute is printed as its SHA-256.
const maxPrintedValue = 64

// Digest reads the tree at dir and returns one line per path, with dir itself as ".". A line holds
// the quoted path, type, mode, owner and nanosecond mtime. Depending on the type, it adds the size
// and SHA-256 of the content, the symlink target or the device number. Hard links are identified by
// their first path. Extended attributes of all namespaces are included, and with them ACLs and
// capabilities.
//
// Digest omits atime and ctime, which a stream cannot preserve, the size and link count of
// directories, and inode flags, which the kernel does not send. It needs root to read trusted
// attributes and protected files. The tree must not change during the call. Paths of 4096 bytes or
// more fail with ENAMETOOLONG.
func Digest(dir string) (Tree, error) { return digest(&walker{root: dir}) }

// DigestSparse is like Digest but also records each file's data ranges (SEEK_DATA), so that holes
// differ from zeros. Use it only for full sends: incremental version 1 streams do not preserve all
// holes.
func DigestSparse(dir string) (Tree, error) { return digest(&walker{root: dir, sparse: true}) }

func digest(w *walker) (Tree, error) {
	w.first = map[inode]string{}
	if err := filepath.WalkDir(w.root, w.visit); err != nil {
		return Tree{}, fmt.Errorf("digest %s: %w", w.root, err)
	}
	return w.tree, nil
}

type inode struct{ device, number uint64 }

// walker collects the lines of one tree.
type walker struct {
	root   string
	sparse bool
	first  map[inode]string // first path of each hard-linked file
	tree   Tree
}

func (w *walker) visit(path string, _ fs.DirEntry, err error) error {
	if err != nil {
		return err
	}
	rel, err := filepath.Rel(w.root, path)
	if err != nil {
		return err
	}
	var st unix.Stat_t
	if err := unix.Lstat(path, &st); err != nil {
		return &fs.PathError{Op: "lstat", Path: path, Err: err}
	}
	line := fmt.Sprintf("%q %s%04o %d:%d %d.%09d%s", rel, kind(st.Mode), st.Mode&0o7777,
		st.Uid, st.Gid, st.Mtim.Sec, st.Mtim.Nsec, w.link(rel, &st))
	content, err := w.content(path, &st)
	if err != nil {
		return err
	}
	attributes, err := attributes(path)
	if err != nil {
		return err
	}
	w.tree.entries = append(w.tree.entries, entry{path: rel, line: line + content + attributes})
	return nil
}

// kind is the letter ls(1) prints for a type of file.
func kind(mode uint32) string {
	switch mode & unix.S_IFMT {
	case unix.S_IFREG:
		return "-"
	case unix.S_IFDIR:
		return "d"
	case unix.S_IFLNK:
		return "l"
	case unix.S_IFCHR:
		return "c"
	case unix.S_IFBLK:
		return "b"
	case unix.S_IFIFO:
		return "p"
	case unix.S_IFSOCK:
		return "s"
	}
	return "?"
}

// link returns the link count and first path of a hard-linked file, and "" for other files.
func (w *walker) link(rel string, st *unix.Stat_t) string {
	if st.Nlink < 2 || st.Mode&unix.S_IFMT == unix.S_IFDIR {
		return ""
	}
	number := inode{st.Dev, st.Ino}
	if _, found := w.first[number]; !found {
		w.first[number] = rel
	}
	return fmt.Sprintf(" links=%d/%q", st.Nlink, w.first[number])
}

func (w *walker) content(path string, st *unix.Stat_t) (string, error) {
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		return w.data(path, st.Size)
	case unix.S_IFLNK:
		text, err := os.Readlink(path)
		return fmt.Sprintf(" -> %q", text), err
	case unix.S_IFCHR, unix.S_IFBLK:
		return fmt.Sprintf(" rdev=%d:%d", unix.Major(st.Rdev), unix.Minor(st.Rdev)), nil
	}
	return "", nil
}

func (w *walker) data(path string, size int64) (text string, err error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", fmt.Errorf("read: %w", err)
	}
	text = fmt.Sprintf(" size=%d sha256=%x", size, h.Sum(nil))
	if !w.sparse {
		return text, nil
	}
	ranges, err := dataRanges(f, size)
	return fmt.Sprintf("%s data=%v", text, ranges), err
}

// dataRanges returns the [start, end) ranges of f that are not holes; see lseek(2).
func dataRanges(f *os.File, size int64) ([][2]int64, error) {
	var ranges [][2]int64
	for end := int64(0); end < size; {
		start, err := f.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) { // a hole to the end of the file
			return ranges, nil
		}
		if err != nil {
			return nil, err
		}
		if end, err = f.Seek(start, unix.SEEK_HOLE); err != nil {
			return nil, err
		}
		ranges = append(ranges, [2]int64{start, end})
	}
	return ranges, nil
}

// attributes lists the extended attributes of path itself, sorted by name.
func attributes(path string) (string, error) {
	names, err := attributeNames(path)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, name := range names {
		value, err := attribute(path, name)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&b, " %q=%s", name, printable(value))
	}
	return b.String(), nil
}

// printable is value in hex, or its hash when it is long.
func printable(value []byte) string {
	if len(value) > maxPrintedValue {
		return fmt.Sprintf("%d:sha256:%x", len(value), sha256.Sum256(value))
	}
	return fmt.Sprintf("%x", value)
}

func attributeNames(path string) ([]string, error) {
	size, err := unix.Llistxattr(path, nil)
	if err != nil || size == 0 {
		return nil, attributeError("llistxattr", path, err)
	}
	list := make([]byte, size)
	if size, err = unix.Llistxattr(path, list); err != nil {
		return nil, attributeError("llistxattr", path, err)
	}
	var names []string
	for name := range bytes.SplitSeq(bytes.TrimSuffix(list[:size], []byte{0}), []byte{0}) {
		names = append(names, string(name))
	}
	slices.Sort(names)
	return names, nil
}

func attribute(path, name string) ([]byte, error) {
	size, err := unix.Lgetxattr(path, name, nil)
	if err != nil || size == 0 {
		return nil, attributeError("lgetxattr "+name, path, err)
	}
	value := make([]byte, size)
	size, err = unix.Lgetxattr(path, name, value)
	return value[:max(size, 0)], attributeError("lgetxattr "+name, path, err)
}

// attributeError is like pathError but ignores a lack of extended attribute support.
func attributeError(op, path string, err error) error {
	if err == nil || errors.Is(err, unix.EOPNOTSUPP) {
		return nil
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}
