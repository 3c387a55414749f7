//go:build root

package tree

import (
	"flag"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

var rounds = flag.Int("rounds", 4, "the number of random incremental streams, at most 120")

// site is a pool with one share, which also receives the streams.
type site struct {
	pool   *btrfs.Pool
	target *receive.Target
	share  string // its directory
	now    time.Time
}

func newSite(t *testing.T) *site {
	t.Helper()
	pool := btrfstest.NewPool(t, btrfstest.PoolOptions{})
	s := &site{pool: pool, target: receive.NewTarget(pool, slog.New(slog.DiscardHandler)), share: filepath.Join(pool.Path(), "share")}
	s.now = time.Now()
	shell(t, pool.Path(), "btrfs subvolume create share")
	return s
}

func shell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (s *site) snapshot(t *testing.T) (snap btrfs.Snapshot, dir string) {
	t.Helper()
	share, err := s.pool.Share(t.Context(), "share")
	must(t, err)
	s.now = s.now.Add(time.Minute)
	snap, err = s.pool.Snapshot(t.Context(), share, "task", s.now)
	must(t, err)
	return snap, filepath.Join(s.pool.Path(), snap.Path())
}

func (s *site) dirOf(t *testing.T, got receive.Received) string {
	t.Helper()
	root, err := s.pool.OpenUUID(got.UUID)
	must(t, err)
	t.Cleanup(func() { must(t, root.Close()) })
	return filepath.Join("/proc/self/fd", strconv.Itoa(int(root.Fd()))) + "/."
}

func wantSameTree(t *testing.T, digest func(string) (btrfstest.Tree, error), wantDir, gotDir string) {
	t.Helper()
	want, err := digest(wantDir)
	must(t, err)
	got, err := digest(gotDir)
	must(t, err)
	if diff := btrfstest.Diff(want, got); diff != "" {
		t.Fatalf("the trees differ:\n%s", diff)
	}
}

// fillUnusual adds the files that restic cannot restore exactly.
func fillUnusual(t *testing.T, dir string) {
	t.Helper()
	shell(t, dir, `touch future past; touch -d @316516204800.5 future; touch -d @-70000000000.25 past
		ln -s "$(printf 'a\377')" raw; ln -P raw raw2; ln fifo a/fifo`)
	must(t, syscall.Mknod(filepath.Join(dir, "socket"), syscall.S_IFSOCK|0o600, 0))
	must(t, syscall.Setxattr(filepath.Join(dir, "future"), "user.\xff", []byte{0}, 0))
}

// fillPrivileged adds devices, and a file with another owner, a capability and the set-user-ID bit.
func fillPrivileged(t *testing.T, dir string) {
	t.Helper()
	shell(t, dir, "mknod block b 259 70000; mknod char c 1 3; echo x >ping; chown 1000:1001 ping .; chmod 4755 ping")
	capability := append([]byte{1, 0, 0, 2, 0, 0x20}, make([]byte, 14)...)
	must(t, syscall.Setxattr(filepath.Join(dir, "ping"), "security.capability", capability, 0))
	must(t, syscall.Setxattr(filepath.Join(dir, "ping"), "user.empty", nil, 0))
}

func TestWriteStream_RestoresExactly(t *testing.T) {
	s := newSite(t)
	m := newMemory()
	fillSample(t, s.share)
	fillPrivileged(t, s.share)
	fillUnusual(t, s.share)
	must(t, btrfstest.MutateRoot(s.share, 1))
	must(t, btrfstest.Mutate(s.share, 1, 300))
	_, dir := s.snapshot(t)
	tree := m.open(t, storeDir(t, m, dir))
	wantSameTree(t, btrfstest.DigestSparse, dir, s.dirOf(t, receiveStream(t, s.target, tree, nthHead(1))))
}

// Each round goes forward in the replica, and back from the newest local snapshot as a rollback does.
//
//test:full
func TestWriteStream_RandomIncrements(t *testing.T) {
	s := newSite(t)
	m := newMemory()
	fillSample(t, s.share)
	fillPrivileged(t, s.share)
	_, oldDir := s.snapshot(t)
	old := m.open(t, storeDir(t, m, oldDir))
	receiveStream(t, s.target, old, nthHead(1))
	shell(t, s.share, "mv z moved; chown 7 ping") // z has one name of a linked file
	for round := 1; round <= *rounds; round++ {
		if round > 1 {
			must(t, btrfstest.Mutate(s.share, uint64(round), 80))
		}
		if round == 3 {
			must(t, btrfstest.MutateRoot(s.share, 3))
		}
		snap, dir := s.snapshot(t)
		now := m.open(t, storeDir(t, m, dir))
		forward := receiveStream(t, s.target, now, nthHead(2*round+1).from(old, nthHead(2*round-1).Snapshot))
		wantSameTree(t, btrfstest.DigestSparse, dir, s.dirOf(t, forward))
		back := receiveStream(t, s.target, old, nthHead(2*round).from(now, snap.Origin), snap)
		wantSameTree(t, btrfstest.DigestSparse, oldDir, s.dirOf(t, back))
		old = now
		oldDir = dir
	}
}

func TestWriteStream_NestedSubvolumes(t *testing.T) {
	s := newSite(t)
	m := newMemory()
	wantCopy := func(dir string, received receive.Received) {
		t.Helper()
		var want, got recording
		must(t, openLocal(t, dir, 0).Send(t.Context(), ".", filetree.Position{}, &want))
		must(t, openLocal(t, s.dirOf(t, received), received.Stubs).Send(t.Context(), ".", filetree.Position{}, &got))
		if len(want.stubs) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v\nwant %+v", got, want)
		}
		for _, stub := range want.stubs {
			info, err := os.Stat(filepath.Join(s.dirOf(t, received), stub))
			if err != nil || info.Mode() != os.ModeDir|0o755 {
				t.Errorf("%s: %v, %v", stub, info, err)
			}
		}
	}
	shell(t, s.share, "mkdir a z; echo x >z/file; for name in a/stays a/goes a/dir b; do btrfs subvolume create $name; done")
	_, firstDir := s.snapshot(t)
	first := m.open(t, storeDir(t, m, firstDir))
	wantCopy(firstDir, receiveStream(t, s.target, first, nthHead(1)))

	shell(t, s.share, "rmdir a/goes a/dir b; mkdir a/dir; touch a/dir/file b; rm -r z; btrfs subvolume create z")
	snap, secondDir := s.snapshot(t)
	second := m.open(t, storeDir(t, m, secondDir))
	wantCopy(secondDir, receiveStream(t, s.target, second, nthHead(2).from(first, nthHead(1).Snapshot)))
	wantCopy(firstDir, receiveStream(t, s.target, first, nthHead(3).from(second, snap.Origin), snap))
}

func TestWriteStream_ClonesTheBlobsOfTheBase(t *testing.T) {
	s := newSite(t)
	m := newMemory()
	a, b, c := strings.Repeat("abc", 7000), strings.Repeat("defgh", 3000), strings.Repeat("ijklmno", 2000)
	base := m.open(t, m.dir(t, "", m.file("image", a, b, c, "end")))
	receiveStream(t, s.target, base, nthHead(1))
	for i, blobs := range [][]string{
		{a, strings.ToUpper(b), c, "end"},
		{"inserted", a, b, c, "end"},
		{a, b, c, "end", "appended"},
		{c, c, "new", a},
	} {
		m.dataLoads = 0
		changed := m.open(t, m.dir(t, "", m.file("image", blobs...)))
		got := receiveStream(t, s.target, changed, nthHead(2+i).from(base, nthHead(1).Snapshot))
		content, err := os.ReadFile(s.dirOf(t, got) + "/image")
		must(t, err)
		if string(content) != strings.Join(blobs, "") || m.dataLoads != 1 {
			t.Errorf("version %d has other bytes, or loaded %d blobs instead of 1", i, m.dataLoads)
		}
	}
}
