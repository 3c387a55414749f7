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

// entry digests the named entry of dir, whose path is at, using buf for reads. It returns nil for
// the stub of a nested subvolume.
func (t *Tree) entry(ctx context.Context, dir *os.File, at, name string, buf []byte) (*Entry, error) {
	e := &Entry{Name: name}
	var st unix.Stat_t
	err := unix.Fstatat(int(dir.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW)
	if err == nil && t.isStub(&st) {
		return nil, nil
	}
	if err == nil {
		err = t.aspects(ctx, dir, path.Join(at, name), e, &st, buf)
	}
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case isDamage(err):
		e.Damaged = true
	case err != nil:
		return nil, fmt.Errorf("digest %q: %w", path.Join(at, name), err)
	}
	return e, nil
}

func (t *Tree) aspects(ctx context.Context, dir *os.File, at string, e *Entry, st *unix.Stat_t, buf []byte) (err error) {
	sums := &e.Aspects
	sums[kind] = uint64(st.Mode & unix.S_IFMT)
	if sums[kind] == unix.S_IFDIR && e.Name != "." {
		return nil
	}
	sums[mode] = uint64(st.Mode &^ unix.S_IFMT)
	sums[owner] = uint64(st.Uid)<<32 | uint64(st.Gid)
	sums[changed] = sumOf(uint64(st.Mtim.Sec), uint64(st.Mtim.Nsec))
	if sums[attributes], err = sumAttributes(dir, e.Name); err != nil {
		return err
	}
	if st.Nlink > 1 && sums[kind] != unix.S_IFDIR {
		first, err := t.names.of(t.root, st.Ino)
		if err != nil {
			return err
		}
		sums[links] = xxhash.Sum64String(first)
		if first != at {
			return nil
		}
	}
	sums[content], err = t.content(ctx, dir, e.Name, st, buf)
	return err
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
