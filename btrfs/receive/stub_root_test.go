//go:build root

package receive_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
)

// subvolume creates a non-empty nested subvolume in the share.
func (s *site) subvolume(t *testing.T, path string) {
	t.Helper()
	dir, err := os.Open(filepath.Dir(filepath.Join(s.dir(), path)))
	must(t, err)
	defer func() { must(t, dir.Close()) }()
	must(t, btrfs.CreateSubvolume(dir, filepath.Base(path)))
	must(t, os.WriteFile(filepath.Join(s.dir(), path, "inside"), []byte("x"), 0o600))
}

// wantStubs checks that the replica matches the source and has empty directories at the given
// placeholders for nested subvolumes. It ignores their times, which the kernel synthesizes.
func wantStubs(t *testing.T, source, replica string, stubs ...string) {
	t.Helper()
	for _, path := range stubs {
		var shown, made unix.Stat_t
		must(t, unix.Lstat(filepath.Join(source, path), &shown))
		must(t, unix.Lstat(filepath.Join(replica, path), &made))
		if shown.Ino != btrfs.StubInode || made.Mode != shown.Mode || made.Uid != shown.Uid || made.Gid != shown.Gid {
			t.Errorf("%s: the replica has %o of %d:%d, the snapshot inode %d, %o of %d:%d",
				path, made.Mode, made.Uid, made.Gid, shown.Ino, shown.Mode, shown.Uid, shown.Gid)
		}
	}
	diff := btrfstest.Diff(digest(t, source), digest(t, replica))
	for line := range strings.Lines(diff) {
		known := false
		for _, path := range stubs {
			known = known || strings.Contains(line, `"`+path+`" d`)
		}
		if !known {
			t.Errorf("replica differs from its source:\n%s", diff)
			return
		}
	}
}

func TestReceive_NamesResemblingTemporaries(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	must(t, os.Mkdir(filepath.Join(s.dir(), "o9999-7-0"), 0o700))
	must(t, os.MkdirAll(filepath.Join(s.dir(), "o9999-7-1/full"), 0o700))
	must(t, os.WriteFile(filepath.Join(s.dir(), "o9999-7-2"), []byte("x"), 0o600))
	snap := s.snapshot(t)
	wantStubs(t, s.at(snap), s.data(t, s.receive(t, formatV1, snap, btrfs.Snapshot{})))
}

func TestReceive_NestedSubvolumesBecomeDirectories(t *testing.T) {
	for _, f := range []format{formatV1, formatV2} {
		t.Run(f.name, func(t *testing.T) {
			s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
			at := func(path string) string { return filepath.Join(s.dir(), path) }
			var parent btrfs.Snapshot
			send := func(stubs ...string) {
				t.Helper()
				snap := s.snapshot(t)
				wantStubs(t, s.at(snap), s.data(t, s.receive(t, f, snap, parent)), stubs...)
				parent = snap
			}
			must(t, os.MkdirAll(at("a/b"), 0o750))
			must(t, os.Chown(at("a"), 1000, 1000))
			must(t, os.MkdirAll(at("d/e"), 0o750))
			must(t, os.WriteFile(at("d/e/file"), []byte("x"), 0o600))
			s.subvolume(t, "a/stays")
			s.subvolume(t, "a/becomes a file")
			s.subvolume(t, "a/becomes a directory")
			s.subvolume(t, "a/goes")
			s.subvolume(t, "a/b/goes with its directory")
			send("a/stays", "a/becomes a file", "a/becomes a directory", "a/goes", "a/b/goes with its directory")

			must(t, os.RemoveAll(at("d"))) // as in `rm -r d && btrfs subvolume create d`
			s.subvolume(t, "d")
			for _, gone := range []string{
				"a/becomes a file", "a/becomes a directory", "a/goes", "a/b/goes with its directory",
			} {
				must(t, os.RemoveAll(at(gone)))
			}
			must(t, os.WriteFile(at("a/becomes a file"), []byte("x"), 0o600))
			must(t, os.Mkdir(at("a/becomes a directory"), 0o700))
			must(t, os.WriteFile(at("a/becomes a directory/file"), []byte("x"), 0o600))
			must(t, os.Remove(at("a/b")))
			send("a/stays", "d")

			must(t, os.Rename(at("a"), at("c")))
			must(t, os.Rename(at("d"), at("c/d")))
			send("c/stays", "c/d")
			send("c/stays", "c/d")
			must(t, os.RemoveAll(at("c")))
			send()
		})
	}
}

func TestRemoveStubs_BoundsOpenFiles(t *testing.T) {
	pool := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	dir, err := os.Open(pool.Path())
	must(t, err)
	defer func() { must(t, dir.Close()) }()
	take := func(o receive.Options, all ...command) *receive.Applied {
		t.Helper()
		e := sendstream.NewEncoder(1)
		for _, c := range append(all, command{Type: sendstream.CmdEnd}) {
			must(t, e.Append(&c))
		}
		applied, err := receive.Apply(t.Context(), dir,
			sendstream.NewReader(bytes.NewReader(e.Bytes()), sendstream.Limits{}), o)
		must(t, err)
		return applied
	}
	all := []command{{Type: sendstream.CmdSubvol, Path: []byte("x"), UUID: claimed, CTransID: claimedCTransID}}
	for i := range 2 * receive.MaxDirs {
		all = append(all, command{Type: sendstream.CmdMkdir, Path: fmt.Appendf(nil, "%d", i), Ino: 300 + uint64(i)})
	}
	for i := range 2 * receive.MaxDirs {
		all = append(all, command{Type: sendstream.CmdMkdir, Path: fmt.Appendf(nil, "%d/inside", i), Ino: btrfs.StubInode})
	}
	parent := take(receive.Options{Name: "parent"}, all...)
	defer func() { must(t, parent.Root.Close()) }()

	var was unix.Rlimit
	must(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &was))
	must(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: receive.MaxDirs + 100, Max: was.Max}))
	defer func() { must(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &was)) }()
	next := take(receive.Options{
		Name: "next", Stubs: parent.Stubs, Parent: parent.Root,
	}, command{
		Type: sendstream.CmdSnapshot, Path: []byte("x"), UUID: [16]byte{2}, CTransID: 9,
		CloneUUID: claimed, CloneCTransID: claimedCTransID,
	})
	defer func() { must(t, next.Root.Close()) }()
	if left, err := filepath.Glob(filepath.Join(pool.Path(), "next/*/inside")); err != nil || len(left) != 0 {
		t.Errorf("%d are left (%v)", len(left), err)
	}
}
