//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/image"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

// faultyDisk is an image on a size-limited tmpfs. Its metadata is preallocated, so only data
// writes fail when the tmpfs is full.
type faultyDisk struct{ dir string }

func newFaultyDisk(t *testing.T) faultyDisk {
	t.Helper()
	b := faultyDisk{t.TempDir()}
	must(t, unix.Mount("tmpfs", b.dir, "tmpfs", 0, "size=2g"))
	t.Cleanup(func() { must(t, unix.Unmount(b.dir, unix.MNT_DETACH)) })
	must(t, image.Create(b.file(), 1<<30, "brittle"))
	mounted, err := image.Mount(b.file(), t.TempDir(), "nodiscard") // mounting grows the file system
	must(t, err)
	must(t, mounted.Close())
	b.reserve(t)
	return b
}

func (b faultyDisk) file() string { return filepath.Join(b.dir, "image") }

var (
	metadataChunk = regexp.MustCompile(`length (\d+) owner 2 stripe_len \d+ type (?:METADATA|SYSTEM)\S*\n.*\n.*\n((?:\t\t\tstripe .*\n|\t\t\tdev_uuid .*\n)+)`)
	chunkStripe   = regexp.MustCompile(`stripe \d+ devid 1 offset (\d+)`)
)

// reserve preallocates the metadata chunks and the first superblocks.
func (b faultyDisk) reserve(t *testing.T) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "btrfs", "inspect-internal", "dump-tree", "-t", "chunk", b.file()).Output()
	must(t, err)
	file, err := os.OpenFile(b.file(), os.O_RDWR, 0)
	must(t, err)
	defer func() { must(t, file.Close()) }()
	take := func(offset, length int64) { must(t, unix.Fallocate(int(file.Fd()), 0, offset, length)) }
	take(0, 1<<20)
	take(64<<20, 1<<20)
	stripes := 0
	for _, chunk := range metadataChunk.FindAllSubmatch(out, -1) {
		length, err := strconv.ParseInt(string(chunk[1]), 10, 64)
		must(t, err)
		for _, stripe := range chunkStripe.FindAllSubmatch(chunk[2], -1) {
			offset, err := strconv.ParseInt(string(stripe[1]), 10, 64)
			must(t, err)
			take(offset, length)
			stripes++
		}
	}
	if stripes < 2 {
		t.Fatalf("%d stripes of metadata in %s", stripes, out)
	}
}

// failWrites shrinks the tmpfs to its current usage so that data writes fail. It retries if a
// concurrent write increases the usage.
func (b faultyDisk) failWrites(t *testing.T) {
	t.Helper()
	for {
		var st unix.Statfs_t
		must(t, unix.Statfs(b.dir, &st))
		err := b.resize(int64(st.Blocks-st.Bfree) * st.Bsize)
		if !errors.Is(err, unix.EINVAL) {
			must(t, err)
			return
		}
	}
}

func (b faultyDisk) allowWrites(t *testing.T) {
	t.Helper()
	must(t, b.resize(2<<30))
}

func (b faultyDisk) resize(bytes int64) error {
	return unix.Mount("tmpfs", b.dir, "tmpfs", unix.MS_REMOUNT, "size="+strconv.FormatInt(bytes, 10))
}

// onFaultyDisk runs test for plain and encoded writes, with a snapshot to receive and a target
// on a faultyDisk.
func onFaultyDisk(t *testing.T, test func(t *testing.T, s *site, b faultyDisk, f format, snap btrfs.Snapshot)) {
	t.Helper()
	for _, c := range []struct {
		f    format
		fill func(dir string) error
	}{
		{formatV1, func(dir string) error { return btrfstest.Fill(dir, 60, 100<<10, 200<<10, 1) }},
		{formatV2, fillWithText},
	} {
		t.Run(c.f.name, func(t *testing.T) {
			s := newSite(t, compressed("zstd"), btrfstest.PoolOptions{})
			must(t, c.fill(s.dir()))
			snap := s.snapshot(t)
			b := newFaultyDisk(t)
			s.mountWith(t, b.file(), "nodiscard", func() { test(t, s, b, c.f, snap) })
		})
	}
}

//test:full
func TestReceive_WriteErrorPreventsCommit(t *testing.T) {
	onFaultyDisk(t, func(t *testing.T, s *site, b faultyDisk, f format, snap btrfs.Snapshot) {
		t.Helper()
		s.target.SetPace(1<<40, 0)
		spec, stream := s.rest(t, f, snap, btrfs.Snapshot{})
		b.failWrites(t)
		_, err := s.target.Receive(t.Context(), spec, bytes.NewReader(stream))
		b.allowWrites(t)
		if !isDiskError(err) {
			t.Errorf("%v, want ENOSPC or EIO", err)
		}
		s.wantEmpty(t)
		_ = s.pool.SyncFS() // consume late write errors, which would otherwise fail the next run
		s.finish(t, f, snap, btrfs.Snapshot{})
		wantSame(t, s.at(snap), s.latest(t))
	})
}

// A kill closes the descriptors that would report the write error.
//
//test:full
func TestCheckpoint_NotTakenAfterWriteError(t *testing.T) {
	onFaultyDisk(t, func(t *testing.T, s *site, b faultyDisk, f format, snap btrfs.Snapshot) {
		t.Helper()
		s.failWritesHalfway(t, b, f, snap)
		s.target = receive.NewTarget(s.pool, discard())
		_, err := s.target.Sweep(t.Context())
		must(t, err)
		if got := s.finish(t, f, snap, btrfs.Snapshot{}); got.ResumedBytes == 0 {
			t.Error("the earlier checkpoint was lost")
		}
		wantSame(t, s.at(snap), s.latest(t))
	})
}

func isDiskError(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EIO) }

// failWritesHalfway receives snap with data writes failing from the middle of the stream, and
// simulates a kill at the end. It then consumes the write error, so that the next run cannot
// see it.
func (s *site) failWritesHalfway(t *testing.T, b faultyDisk, f format, snap btrfs.Snapshot) {
	t.Helper()
	spec, stream := s.rest(t, f, snap, btrfs.Snapshot{})
	half := len(stream) / 2
	err := s.target.Abandon(t.Context(), spec, io.MultiReader(bytes.NewReader(stream[:half]),
		during(func() { b.failWrites(t) }), bytes.NewReader(stream[half:]), failing{errCut}))
	b.allowWrites(t)
	if !isDiskError(err) {
		t.Errorf("%v, want ENOSPC or EIO", err)
	}
	_ = s.pool.SyncFS() // consume any unreported write error
	if c := s.newest(t, snap); c.At.Bytes > int64(half) {
		t.Errorf("checkpoint at %d, the disk failed at %d", c.At.Bytes, half)
	}
}

// fillWithText makes files of extents that compress to several sectors.
func fillWithText(dir string) error {
	rng := rand.New(rand.NewPCG(1, 1))
	for i := range 60 {
		var text []byte
		for range 25000 {
			text = strconv.AppendUint(text, rng.Uint64N(1<<20), 10)
		}
		if err := os.WriteFile(filepath.Join(dir, "text"+strconv.Itoa(i)), text, 0o600); err != nil {
			return err
		}
	}
	return nil
}
