//go:build root

package vault_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backup"
)

// TestWrite_ReadsOnlyWhatChanged applies one change after another, and limits the bytes that each run reads and uploads.
//
//test:full
func TestWrite_ReadsOnlyWhatChanged(t *testing.T) {
	const (
		trees   = 32 * kib // the trees, index, snapshot and lock of a small change
		oneBlob = 8 * mib  // at most
		large   = 20 * mib
	)
	f := newFixture(t, btrfstest.PoolOptions{})
	f.check(btrfstest.Fill(f.path("top/many"), 1000, 100, 3000, 1))
	f.write("top/large", 0, large)
	f.createNoCOW("database")
	f.write("database", 0, 4*mib)
	f.write("log", 0, 100)
	f.write("linked/a", 0, 100*kib)
	f.check(os.Link(f.path("linked/a"), f.path("top/many/b")))
	inPlace := func(name string, do func(*os.File) error) func() { return func() { f.keepingTimes(name, do) } }

	last := f.store(stored{}, backup.Request{})
	if last.Files != 1004 || last.Bytes != last.ReadBytes {
		t.Errorf("first run: %+v, want 1004 files, each read once", last.Result)
	}
	for _, step := range []struct {
		name           string
		change         func()
		read, uploaded int64
	}{
		{"nothing", func() {}, 0, 2 * kib},
		{"rename a directory", func() { f.check(os.Rename(f.path("top"), f.path("linked/moved"))) }, 0, trees},
		{"move a file", func() { f.check(os.Rename(f.path("linked/moved/large"), f.path("large"))) }, 0, trees},
		{"add a name", func() { f.check(os.Link(f.path("large"), f.path("linked/large"))) }, 0, trees},
		{"change a mode", func() { f.check(os.Chmod(f.path("large"), 0o600)) }, 0, trees},
		{"write through one name", func() { f.write("linked/a", 0, 10) }, 200 * kib, 100*kib + trees},
		{"write to a NoCOW file", func() { f.write("database", mib, block) }, 128 * kib, 64*kib + trees},
		{"write in place", func() { f.write("large", 10*mib, block) }, 4 * oneBlob, 2*oneBlob + trees},
		{"write there again", func() { f.write("large", 10*mib, block) }, 256 * kib, 128*kib + trees},
		{"append", func() { f.write("log", 100, 100) }, 200, trees},
		{"clone old extents", inPlace("database", func(file *os.File) error {
			return btrfs.CloneRange(file, block, file, 2*mib, block)
		}), 128 * kib, 64*kib + trees},
		{"punch a hole", inPlace("database", func(file *os.File) error { return punchHole(file, 3*mib, block) }), 64 * kib, 64*kib + trees},
		{"extend by a hole", func() { f.check(os.Truncate(f.path("database"), 5*mib)) }, 0, trees},
		{"deduplicate", inPlace("large", func(file *os.File) error { return deduplicate(file, 0, large) }), large, trees},
		{"balance", func() { f.run("btrfs", "balance", "start", "-d", "-m", f.pool.Path()) }, 0, trees},
		{"recover", func() { last = f.recoverShare(last) }, 0, 256 * kib},
		{"write after a recovery", func() { f.write("database", 0, 10) }, 128 * kib, 64*kib + trees},
	} {
		step.change()
		f.storage.takeSavedBytes()
		last = f.store(last, backup.Request{})
		if uploaded := f.storage.takeSavedBytes(); last.ReadBytes > step.read || uploaded > step.uploaded {
			t.Errorf("%s: read %d bytes and uploaded %d, want at most %d and %d", step.name, last.ReadBytes, uploaded, step.read, step.uploaded)
		}
	}
	f.wantRestores(last)

	// Without a parent, the old boundaries keep the small blobs from being uploaded again.
	hinted := f.store(stored{}, backup.Request{Hint: last.asParent()})
	reread := f.store(last, backup.Request{Reread: true})
	if hinted.Root != last.Root || reread.Root != last.Root || min(hinted.ReadBytes, reread.ReadBytes) < large {
		t.Errorf("with a hint: %+v; with Reread: %+v; want everything read, and the tree %v", hinted.Result, reread.Result, last.Root)
	}
}

// A restored copy has new inode numbers. If old nodes were kept, a new pair of links could share the number of an old pair.
func TestWrite_AfterRecoveryLinksOnlyRelatedFiles(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	addPairs := func(dir string) {
		for i := range 20 {
			name := fmt.Sprintf("%s/%d", dir, i)
			f.write(name, 0, 100)
			f.check(os.Link(f.path(name), f.path(name+"-link")))
		}
	}
	addPairs("deleted")
	addPairs("old")
	f.check(os.RemoveAll(f.path("deleted")))
	parent := f.recoverShare(f.store(stored{}, backup.Request{}))
	equals := []snapshot{parent.local, f.snapshot()} // the received copy, and a snapshot of the restored share
	addPairs("new")
	for _, local := range equals {
		parent.local = local
		last := f.store(parent, backup.Request{})
		if last.ReadBytes != 20*100 {
			t.Errorf("read %d bytes, want only the 2000 new ones", last.ReadBytes)
		}
		f.wantRestores(last)
		f.wantResticRestores(last)
	}
}

// The parent was given the new extents after it had been stored.
func TestWrite_IgnoresModifiedParent(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	f.write("file", 0, 100*kib)
	first := f.store(stored{}, backup.Request{})
	f.keepingTimes("file", func(file *os.File) error {
		_, err := file.Write(f.randomBytes(100 * kib))
		return err
	})
	f.with(first.local.path, os.O_RDONLY, func(dir *os.File) error {
		f.check(btrfs.SetReadOnly(dir, false))
		f.run("cp", "--reflink=always", f.path("file"), first.local.path)
		f.run("touch", "-r", f.path("file"), filepath.Join(first.local.path, "file"))
		return btrfs.SetReadOnly(dir, true)
	})
	f.wantRestores(f.store(first, backup.Request{}))
}

func TestWrite_ParentInsideShare(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	f.write("snapshots/readme", 0, 10)
	first, err := f.tryStore(f.copySubvolume(f.share, f.path("snapshots/first"), true), stored{}, backup.Request{})
	f.check(err)
	f.wantRestores(f.store(first, backup.Request{}))
}

func TestWrite_SparseFileIsNotRead(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	f.write("image", 100<<30, block)
	first := f.store(stored{}, backup.Request{})
	if found := f.compare(first.local, first); first.ReadBytes != block || found.Count != 0 {
		t.Errorf("read %d bytes and found %+v, want %d and no differences", first.ReadBytes, found, block)
	}
	f.check(os.Truncate(f.path("image"), math.MaxInt64))
	if _, err := f.tryStore(f.snapshot(), first, backup.Request{}); !errors.Is(err, backup.ErrFileTooLarge) {
		t.Errorf("got %v, want ErrFileTooLarge", err)
	}
}

// The second snapshot exceeds the limit only through a rename, in a part of the tree that has not changed.
func TestWrite_PathLimit(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	deepest := "a" + strings.Repeat("/"+strings.Repeat("d", 177), 23) // 4095 bytes
	root, err := os.OpenRoot(f.share)
	f.check(err)
	f.check(errors.Join(root.MkdirAll(deepest, 0o755), root.Close()))
	first := f.store(stored{}, backup.Request{})
	restored, _ := f.receive(first)
	if found := f.compare(restored, first); found.Count != 0 {
		t.Errorf("the restored copy differs: %+v", found)
	}

	f.check(os.Rename(f.path("a"), f.path("ab")))
	for _, parent := range []stored{first, {}} {
		if _, err := f.tryStore(f.snapshot(), parent, backup.Request{}); !errors.Is(err, backup.ErrPathTooLong) {
			t.Errorf("got %v, want ErrPathTooLong", err)
		}
	}
}

func TestWrite_ReportsDamagedFile(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	text := f.randomBytes(64 * kib)
	f.check(os.WriteFile(f.path("rotten"), text, 0o644))
	f.write("sound", 0, 64*kib)
	first := f.store(stored{}, backup.Request{})
	btrfstest.Corrupt(t, f.pool, text[:64])

	if found := f.compare(first.local, first); found.Count != 0 || !slices.Equal(found.Unreadable, []string{"rotten"}) {
		t.Errorf("Compare found %+v, want only the unreadable file", found)
	}
	_, err := f.tryStore(first.local, stored{}, backup.Request{})
	damage, ok := errors.AsType[*btrfs.UnreadableError](err)
	if !ok || damage.Path != "rotten" || damage.Snapshot != first.local.uuid {
		t.Errorf("Write returned %v, want an UnreadableError for the file", err)
	}
}

func TestCompare_FindsEachKindOfDifference(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	for _, name := range []string{"byte", "deleted", "dir/same", "hole", "mode", "owner", "xattr", "zeros"} {
		f.write(name, 0, 10*kib)
	}
	f.check(os.Truncate(f.path("hole"), mib))
	f.check(os.Truncate(f.path("zeros"), mib))
	for _, pair := range []string{"p", "q"} {
		f.check(os.WriteFile(f.path(pair+"1"), []byte("equal"), 0o644))
		f.check(unix.UtimesNano(f.path(pair+"1"), []unix.Timespec{{Sec: 1}, {Sec: 1}}))
		f.check(os.Link(f.path(pair+"1"), f.path(pair+"2")))
	}
	first := f.store(stored{}, backup.Request{})

	writeAt := func(name string, data []byte, offset int64) {
		f.keepingTimes(name, func(file *os.File) error {
			_, err := file.WriteAt(data, offset)
			return err
		})
	}
	writeAt("byte", []byte("changed"), 9*kib)
	writeAt("hole", []byte("filled"), 500*kib)
	writeAt("zeros", bytes.Repeat([]byte{0}, block), 500*kib) // still equal
	f.write("added", 0, 1)
	f.check(os.Remove(f.path("deleted")))
	f.check(os.Chmod(f.path("mode"), 0o600))
	f.check(os.Chown(f.path("owner"), 1, 0))
	f.check(unix.Setxattr(f.path("xattr"), "user.note", []byte("new"), 0))
	f.check(unix.Renameat2(unix.AT_FDCWD, f.path("p2"), unix.AT_FDCWD, f.path("q1"), unix.RENAME_EXCHANGE))
	f.check(unix.UtimesNano(f.share, []unix.Timespec{{Sec: 1}, {Sec: 1}}))

	found := f.compare(f.snapshot(), first)
	want := []string{"added", "byte", "deleted", "hole", "mode", "owner", "p2", "q1", "xattr", "."}
	if !slices.Equal(found.Paths, want) || found.Count != len(want) {
		t.Errorf("found %+v, want %q", found, want)
	}
}
