//go:build root

package digest_test

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/digest"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

// pair is a share on one pool and its replica on another.
type pair struct {
	*testing.T
	from, to *btrfs.Pool
	share    btrfs.Share
	last     btrfs.Snapshot
	run      uint64
	version  uint32 // send stream version; 0 selects the newest
}

func newPair(t *testing.T) *pair {
	t.Helper()
	p := &pair{
		T: t, from: btrfstest.NewPool(t, btrfstest.PoolOptions{}),
		to: btrfstest.NewPool(t, btrfstest.PoolOptions{Mount: "compress=zstd"}),
	}
	dir, err := os.Open(p.from.Path())
	must(t, err)
	defer func() { must(t, dir.Close()) }()
	must(t, btrfs.CreateSubvolume(dir, "photos"))
	p.share, err = p.from.Share(t.Context(), "photos")
	must(t, err)
	return p
}

// path returns the absolute path of name in the share.
func (p *pair) path(name string) string { return filepath.Join(p.from.Path(), "photos", name) }

// replicate takes a snapshot and sends the changes since the previous one. It returns the trees and
// paths of both copies.
func (p *pair) replicate() (source, replica *digest.Tree, sourceAt, replicaAt string) {
	p.Helper()
	p.run++
	snap, err := p.from.Snapshot(p.Context(), p.share, "task", time.Date(2030, 1, 1, 0, int(p.run), 0, 0, time.UTC))
	must(p, err)
	var stream bytes.Buffer
	_, err = btrfstest.Send(p.Context(), p.from, &stream,
		btrfs.SendRequest{Snapshot: snap.UUID, Parent: p.last.UUID, Version: p.version, Nested: true})
	must(p, err)
	target := receive.NewTarget(p.to, slog.New(slog.DiscardHandler))
	got, err := target.Receive(p.Context(), receive.Spec{
		Source: "7QK4D2MAAAAAAAAAAAAAAAAAAAAAAAAA", SourceName: "nas-a", Share: "photos", ShareUUID: p.share.UUID,
		Task: "task", Run: p.run,
		Snapshot: snap.UUID, CTransID: snap.CTransID, Taken: snap.Time, Parent: p.last.UUID,
	}, &stream)
	must(p, err)
	p.last = snap
	found, _, err := target.Find(p.Context(), "7QK4D2MAAAAAAAAAAAAAAAAAAAAAAAAA", "photos")
	must(p, err)
	sourceAt, replicaAt = filepath.Join(p.from.Path(), snap.Path()), filepath.Join(found.Path, got.Dir, "data")
	return open(p, sourceAt, 0), open(p, replicaAt, got.Stubs), sourceAt, replicaAt
}

// differences compares two copies page by page, as two machines would.
func differences(tb testing.TB, here, there *digest.Tree) []string {
	tb.Helper()
	theirs := map[string]digest.Directory{}
	for _, d := range all(tb, there, ".") {
		theirs[d.Path] = d
	}
	var found []string
	for _, d := range all(tb, here, ".") {
		other, exists := theirs[d.Path]
		if !exists || !d.Damaged && d == other {
			continue
		}
		const maxEntries = 3
		for from, more := "", true; more; more = from != "" {
			ours, err := here.Entries(tb.Context(), d.Path, from, maxEntries)
			must(tb, err)
			others, err := there.Entries(tb.Context(), d.Path, from, maxEntries)
			must(tb, err)
			ours, others, from = digest.Common(ours, others, maxEntries)
			for _, difference := range digest.Compare(d.Path, ours, others) {
				found = append(found, difference.String())
			}
		}
	}
	slices.Sort(found)
	return found
}

func wantDifferences(tb testing.TB, here, there *digest.Tree, want ...string) {
	tb.Helper()
	if diff := cmp.Diff(want, differences(tb, here, there)); diff != "" {
		tb.Errorf("differences (-want +got):\n%s", diff)
	}
}

//test:full
func TestTree_ReplicaMatchesSource(t *testing.T) {
	p := newPair(t)
	for round := range uint64(6) {
		must(t, btrfstest.Mutate(p.path(""), 900+round, 400))
		source, replica, _, _ := p.replicate()
		if found := differences(t, replica, source); len(found) > 0 {
			t.Fatalf("snapshot %d: %d differences: %.20q", round, len(found), found)
		}
	}
}

func TestTree_IgnoresNestedSubvolumes(t *testing.T) {
	p := newPair(t)
	must(t, os.Mkdir(p.path("dir"), 0o755))
	for _, at := range []string{"", "dir"} {
		dir, err := os.Open(p.path(at))
		must(t, err)
		must(t, btrfs.CreateSubvolume(dir, "inside"))
		must(t, dir.Close())
	}
	source, replica, _, replicaAt := p.replicate()
	wantDifferences(t, replica, source)
	if diff := cmp.Diff(all(t, source, "."), all(t, replica, ".")); diff != "" {
		t.Errorf("directories (-source +replica):\n%s", diff)
	}
	if _, err := os.Stat(replicaAt + "/dir/inside"); err != nil {
		t.Error("test setup: the replica has no stub for the nested subvolume:", err)
	}
}

func TestTree_HolesEqualZeros(t *testing.T) {
	p := newPair(t)
	p.version = 1
	must(t, os.WriteFile(p.path("file"), bytes.Repeat([]byte("x"), 4<<20), 0o600))
	p.replicate()
	file, err := os.OpenFile(p.path("file"), os.O_RDWR, 0)
	must(t, err)
	must(t, unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 100_000, 3<<20))
	must(t, file.Close())
	source, replica, _, _ := p.replicate()
	wantDifferences(t, replica, source)
	if source.Read() >= replica.Read() {
		t.Errorf("hole not skipped: read %d bytes of the source, %d of the replica", source.Read(), replica.Read())
	}
}
