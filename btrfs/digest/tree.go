package digest

import (
	"errors"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
	"golang.org/x/time/rate"

	"btrmesh/btrfs"
)

const piece = 256 << 10 // bytes of a file read at a time

// Tree is a read-only subvolume to digest. It is safe for concurrent use.
type Tree struct {
	root  *os.File
	stubs uint64
	limit *rate.Limiter
	bytes atomic.Int64
	names firstNames
}

// New returns a Tree for the subvolume root, which must stay open while the Tree is in use. For a
// replica, stubs is the value recorded in its [btrmesh/btrfs/receive.Sidecar]. For a snapshot taken
// locally it is 0.
func New(root *os.File, stubs uint64) *Tree {
	return &Tree{root: root, stubs: stubs, limit: rate.NewLimiter(rate.Inf, piece)}
}

// SetLimit limits the rate at which file content is read. Zero means no limit.
func (t *Tree) SetLimit(bytesPerSecond int64) {
	if bytesPerSecond == 0 {
		t.limit.SetLimit(rate.Inf)
		return
	}
	t.limit.SetLimit(rate.Limit(bytesPerSecond))
}

// Read returns how many bytes of content were read so far. Holes are not read.
func (t *Tree) Read() int64 { return t.bytes.Load() }

// isStub reports whether st describes the placeholder directory of a nested subvolume.
func (t *Tree) isStub(st *unix.Stat_t) bool {
	return st.Mode&unix.S_IFMT == unix.S_IFDIR && (st.Ino == btrfs.StubInode || t.stubs != 0 && st.Ino >= t.stubs)
}

// isDamage reports whether err indicates a disk or file system fault. btrfs returns EIO for a
// checksum mismatch and EUCLEAN for corrupt metadata.
func isDamage(err error) bool { return errors.Is(err, unix.EIO) || errors.Is(err, unix.EUCLEAN) }
