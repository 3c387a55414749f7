package digest

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path"
	"sync"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/btrfs/snapshot/readahead"
)

// Entry is the digest of one directory entry. A directory's metadata is in its own "." entry; its
// entry in the parent records only its name and type. Two entries match in an aspect if the
// corresponding elements of Aspects are equal.
type Entry struct {
	Name    string
	Aspects [aspects]uint64
	Damaged bool // unreadable because of a disk or file system fault
}

// Indexes of Entry.Aspects.
const (
	kind = iota
	mode
	owner
	changed
	attributes
	links // hash of a hard-linked file's first path; content is read only under that path
	content
	aspects
)

// sum hashes the entry's name and all its aspects.
func (e *Entry) sum() uint64 {
	b := append([]byte(e.Name), 0)
	for _, n := range e.Aspects {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return xxhash.Sum64(b)
}

// sumOf hashes a pair of values.
func sumOf(a, b uint64) uint64 {
	var buf [16]byte
	binary.BigEndian.PutUint64(buf[:], a)
	binary.BigEndian.PutUint64(buf[8:], b)
	return xxhash.Sum64(buf[:])
}

// plan arranges to pass the digest of the named entry of dir, whose path is at, to done. The stub of a nested
// subvolume has none.
func (r *reading) plan(ctx context.Context, dir *os.File, at, name string, done func(Entry)) error {
	e := Entry{Name: name}
	var st unix.Stat_t
	err := unix.Fstatat(int(dir.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW)
	if err == nil && r.isStub(&st) {
		return nil
	}
	var hasData bool
	if err == nil {
		hasData, err = r.aspects(dir, path.Join(at, name), &e, &st)
	}
	finish := func(err error) error {
		if err != nil && !isDamage(err) {
			return fmt.Errorf("digest %q: %w", path.Join(at, name), err)
		}
		e.Damaged = err != nil
		done(e)
		return nil
	}
	if !hasData {
		return r.then(ctx, func() error { return finish(err) })
	}
	size := st.Size
	allocated := st.Blocks * statBlockSize
	return r.add(ctx, readahead.Job[*os.File]{
		Inode: st.Ino, Ranges: []inodes.Range{{End: min(size, allocated)}},
		Open: func() (*os.File, error) { return r.openFile(at, name) },
		Do: func(open func() (*os.File, error)) error {
			file, err := open()
			if err == nil {
				e.Aspects[content], err = r.file(ctx, file, size, allocated, r.buf)
			}
			return finish(err)
		},
	})
}

// openFile opens a regular file, even if only its directory has a path of a length that the kernel accepts.
func (t *Tree) openFile(at, name string) (*os.File, error) {
	const flags = unix.O_RDONLY | unix.O_NOFOLLOW
	if joined := at + "/" + name; len(joined) < unix.PathMax {
		return btrfs.OpenBeneath(t.root, joined, flags)
	}
	dir, err := t.openDir(at)
	if err != nil {
		return nil, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	return btrfs.OpenBeneath(dir, name, flags)
}

// aspects fills e, and reports whether the data of a regular file remains to be read.
func (t *Tree) aspects(dir *os.File, at string, e *Entry, st *unix.Stat_t) (hasData bool, err error) {
	sums := &e.Aspects
	sums[kind] = uint64(st.Mode & unix.S_IFMT)
	if sums[kind] == unix.S_IFDIR && e.Name != "." {
		return false, nil
	}
	sums[mode] = uint64(st.Mode &^ unix.S_IFMT)
	sums[owner] = uint64(st.Uid)<<32 | uint64(st.Gid)
	sums[changed] = sumOf(uint64(st.Mtim.Sec), uint64(st.Mtim.Nsec))
	if sums[attributes], err = sumAttributes(dir, e.Name); err != nil {
		return false, err
	}
	if st.Nlink > 1 && sums[kind] != unix.S_IFDIR {
		first, err := t.names.of(t.root, st.Ino)
		if err != nil {
			return false, err
		}
		sums[links] = xxhash.Sum64String(first)
		if first != at {
			return false, nil
		}
	}
	if sums[kind] == unix.S_IFREG {
		return st.Size > 0, nil
	}
	sums[content], err = specialContent(dir, e.Name, st)
	return false, err
}

// maxNames is the capacity of the firstNames cache.
const maxNames = 1 << 15

// firstNames caches the first path of hard-linked files, which is needed once for every link.
type firstNames struct {
	mu    sync.Mutex
	known map[uint64]string // by inode
}

func (n *firstNames) of(root *os.File, inode uint64) (string, error) {
	n.mu.Lock()
	first, found := n.known[inode]
	n.mu.Unlock()
	if found {
		return first, nil
	}
	first, err := btrfs.FirstName(root, inode)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.known == nil || len(n.known) == maxNames {
		n.known = map[uint64]string{}
	}
	if err == nil {
		n.known[inode] = first
	}
	return first, err
}
