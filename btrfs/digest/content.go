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

	"btrmesh/btrfs"
)

// content returns one number for what an entry holds: the data of a file, the text of
// a symbolic link, the number of a device.
func (t *Tree) content(ctx context.Context, dir *os.File, name string, st *unix.Stat_t, buf []byte) (uint64, error) {
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		return t.file(ctx, dir, name, st, buf)
	case unix.S_IFLNK:
		text := make([]byte, unix.PathMax)
		n, err := unix.Readlinkat(int(dir.Fd()), name, text)
		return xxhash.Sum64(text[:max(n, 0)]), err
	case unix.S_IFCHR, unix.S_IFBLK:
		return st.Rdev, nil
	}
	return 0, nil
}

// file sums up the pieces of a file, each with its place. Those of zeros alone count
// nothing, so that holes need not be read.
func (t *Tree) file(ctx context.Context, dir *os.File, name string, st *unix.Stat_t, buf []byte) (uint64, error) {
	if st.Size == 0 {
		return 0, nil
	}
	f, err := btrfs.OpenBeneath(dir, name, unix.O_RDONLY|unix.O_NOFOLLOW)
	if err != nil {
		return 0, err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	// Pages that are still cached from the transfer would hide damage on the disk.
	if err := unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED); err != nil {
		return 0, err
	}
	var sum uint64
	for at, err := range dataPieces(f, st) {
		var n uint64
		if err == nil {
			n, err = t.piece(ctx, f, buf, at)
		}
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sumOf(uint64(st.Size), sum), nil
}

// dataPieces yields where the pieces of a file begin that are no holes. It ends after
// an error.
func dataPieces(f *os.File, st *unix.Stat_t) iter.Seq2[int64, error] {
	hasHoles := st.Blocks*512 < st.Size
	return func(yield func(int64, error) bool) {
		for n := int64(0); n <= (st.Size-1)/piece; n++ {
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

// piece reads what buf holds, or what there is, and leaves it out of the page cache.
func (t *Tree) piece(ctx context.Context, f *os.File, buf []byte, at int64) (uint64, error) {
	n, err := f.ReadAt(buf, at)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	_ = unix.Fadvise(int(f.Fd()), at, int64(n), unix.FADV_DONTNEED)
	t.read.Add(int64(n))
	if isZero(buf[:n]) {
		return 0, t.limit.WaitN(ctx, n)
	}
	return sumOf(uint64(at), xxhash.Sum64(buf[:n])), t.limit.WaitN(ctx, n)
}

func isZero(b []byte) bool { return len(b) == 0 || b[0] == 0 && bytes.Equal(b[1:], b[:len(b)-1]) }

// label is the attribute that the kernel gives to new files where SELinux is on.
const label = "security.selinux"

const longest = 64 << 10 // bytes of a value, and of all names

// sumAttributes returns one number for all extended attributes of an entry, ACLs and
// capabilities among them. A link is not followed.
func sumAttributes(dir *os.File, name string) (uint64, error) {
	at := "/proc/self/fd/" + strconv.Itoa(int(dir.Fd())) + "/" + name
	names, err := readAttribute(func(b []byte) (int, error) { return unix.Llistxattr(at, b) })
	if err != nil || len(names) == 0 {
		return 0, err
	}
	var sum uint64
	for name := range bytes.SplitSeq(bytes.TrimSuffix(names, []byte{0}), []byte{0}) {
		if string(name) == label {
			continue
		}
		value, err := readAttribute(func(b []byte) (int, error) { return unix.Lgetxattr(at, string(name), b) })
		if err != nil {
			return 0, err
		}
		sum += sumOf(xxhash.Sum64(name), xxhash.Sum64(value))
	}
	return sum, nil
}

// readAttribute calls read with a buffer that is large enough. Most want little.
func readAttribute(read func([]byte) (int, error)) ([]byte, error) {
	b := make([]byte, 256)
	n, err := read(b)
	if errors.Is(err, unix.ERANGE) {
		b = make([]byte, longest)
		n, err = read(b)
	}
	return b[:max(n, 0)], err
}
