package digest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"os"
	"strconv"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/property"
)

// statBlockSize is the unit of Stat_t.Blocks, in bytes.
const statBlockSize = 512

// specialContent returns the hash of a symlink's target, or a device's number.
func specialContent(dir *os.File, name string, st *unix.Stat_t) (uint64, error) {
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFLNK:
		text := make([]byte, unix.PathMax)
		n, err := unix.Readlinkat(int(dir.Fd()), name, text)
		return xxhash.Sum64(text[:max(n, 0)]), err
	case unix.S_IFCHR, unix.S_IFBLK:
		return st.Rdev, nil
	}
	return 0, nil
}

// file sums the hashes of a file's pieces, each combined with its offset. All-zero pieces add
// nothing to the sum, so holes need not be read.
func (t *Tree) file(ctx context.Context, f *os.File, size, allocated int64, buf []byte) (uint64, error) {
	var sum uint64
	for at, err := range dataPieces(f, size, allocated) {
		var n uint64
		if err == nil {
			n, err = t.piece(ctx, f, buf, at)
		}
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sumOf(uint64(size), sum), nil
}

// dataPieces yields the offsets of the pieces of f, skipping holes. It stops after an error.
func dataPieces(f *os.File, size, allocated int64) iter.Seq2[int64, error] {
	hasHoles := allocated < size
	return func(yield func(int64, error) bool) {
		for n := int64(0); n <= (size-1)/piece; n++ {
			if hasHoles {
				data, err := unix.Seek(int(f.Fd()), n*piece, unix.SEEK_DATA)
				if errors.Is(err, unix.ENXIO) { // only a hole follows
					return
				}
				if err != nil {
					yield(0, err)
					return
				}
				n = data / piece
			}
			if !yield(n*piece, nil) {
				return
			}
		}
	}
}

// piece hashes up to len(buf) bytes at the given offset.
func (t *Tree) piece(ctx context.Context, f *os.File, buf []byte, at int64) (uint64, error) {
	n, err := f.ReadAt(buf, at)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if n == len(buf) { // a large file must not fill the cache before its job ends
		_ = unix.Fadvise(int(f.Fd()), at, int64(n), unix.FADV_DONTNEED)
	}
	t.bytes.Add(int64(n))
	if isZero(buf[:n]) {
		return 0, t.limit.WaitN(ctx, n)
	}
	return sumOf(uint64(at), xxhash.Sum64(buf[:n])), t.limit.WaitN(ctx, n)
}

func isZero(b []byte) bool { return len(b) == 0 || b[0] == 0 && bytes.Equal(b[1:], b[:len(b)-1]) }

// selinuxLabel is the attribute that the kernel adds to new files when SELinux is enabled.
const selinuxLabel = "security.selinux"

const maxXattrSize = 64 << 10 // kernel limit in bytes, for one value and for the list of names

// sumAttributes hashes an entry's extended attributes, including ACLs and capabilities. It skips
// the SELinux label and does not follow symlinks.
func sumAttributes(dir *os.File, name string) (uint64, error) {
	at := "/proc/self/fd/" + strconv.Itoa(int(dir.Fd())) + "/" + name
	names, err := readAttribute(func(b []byte) (int, error) { return unix.Llistxattr(at, b) })
	if err != nil || len(names) == 0 {
		return 0, err
	}
	var sum uint64
	for name := range bytes.SplitSeq(bytes.TrimSuffix(names, []byte{0}), []byte{0}) {
		if string(name) == selinuxLabel || property.IsAboutFlags(string(name)) {
			continue
		}
		value, err := readAttribute(func(b []byte) (int, error) { return unix.Lgetxattr(at, string(name), b) })
		if err != nil {
			return 0, err
		}
		sum += sumOf(xxhash.Sum64String(property.Canonical(string(name))), xxhash.Sum64(value))
	}
	return sum, nil
}

// readAttribute calls read with a small buffer, and retries with the maximum size on ERANGE.
func readAttribute(read func([]byte) (int, error)) ([]byte, error) {
	b := make([]byte, 256)
	n, err := read(b)
	if errors.Is(err, unix.ERANGE) {
		b = make([]byte, maxXattrSize)
		n, err = read(b)
	}
	return b[:max(n, 0)], err
}
