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
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/image"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/testtier"
)

// mount uses an image as the target while f runs. A copy of an image can be mounted only after
// the original is unmounted. A long commit interval keeps the image from changing while it is
// copied, which would make the copy inconsistent.
func (s *site) mount(t *testing.T, file string, f func()) {
	t.Helper()
	s.mountWith(t, file, "commit=300", f)
}

// mountWith is mount with options.
func (s *site) mountWith(t *testing.T, file, options string, f func()) {
	t.Helper()
	mounted, err := image.Mount(file, t.TempDir(), options)
	must(t, err)
	defer func() { must(t, mounted.Close()) }()
	s.pool, err = btrfs.OpenPool(mounted.Path())
	must(t, err)
	defer func() { must(t, s.pool.Close()) }()
	s.target = receive.NewTarget(s.pool, discard())
	s.target.SetPace(often, 0)
	f()
}

// copyImage copies an image as it is on disk now, mounted or not: as a power cut
// would leave it.
func copyImage(t *testing.T, from, to string) {
	t.Helper()
	must(t, exec.CommandContext(t.Context(), "cp", "--sparse=always", from, to).Run())
}

// outage is a site with two snapshots and a target image that holds the first.
type outage struct {
	*site
	f             format
	rng           *rand.Rand
	first, second btrfs.Snapshot
	dir           string
}

func newOutage(t *testing.T, f format) *outage {
	t.Helper()
	s := newSite(t, compressed("zstd"), btrfstest.PoolOptions{})
	o := &outage{site: s, f: f, rng: rand.New(rand.NewPCG(3, uint64(f.version))), dir: t.TempDir()}
	s.tree(t, uint64(f.version))
	o.first = s.snapshot(t)
	s.tree(t, 10+uint64(f.version))
	o.second = s.snapshot(t)
	must(t, image.Create(o.file("before"), 1<<30, "power"))
	s.mount(t, o.file("before"), func() { s.receive(t, f, o.first, btrfs.Snapshot{}) })
	return o
}

func (o *outage) file(name string) string { return filepath.Join(o.dir, name) }

//test:full
func TestResume_AfterPowerLoss(t *testing.T) {
	for _, f := range []format{formatV1, formatV2} {
		t.Run(f.name, func(t *testing.T) {
			o := newOutage(t, f)
			for i := range testtier.Choose(2, 10) {
				copyImage(t, o.file("before"), o.file("live"))
				o.mount(t, o.file("live"), func() { o.cutPower(t) })
				o.mount(t, o.file("cut"), func() { o.resume(t) })
				o.mount(t, o.file("committed"), func() { o.wantBoth(t) })
				if t.Failed() {
					t.Fatalf("at point %d", i)
				}
			}
		})
	}
}

// cutPower simulates a power failure while the second snapshot is being received.
func (o *outage) cutPower(t *testing.T) {
	t.Helper()
	spec, stream := o.rest(t, o.f, o.second, o.first)
	n := o.rng.IntN(len(stream))
	r := io.MultiReader(bytes.NewReader(stream[:n]), during(func() {
		copyImage(t, o.file("live"), o.file("cut"))
	}), failing{errCut})
	if _, err := o.target.Receive(t.Context(), spec, r); !errors.Is(err, errCut) {
		t.Errorf("a stream cut at %d of %d bytes: %v", n, len(stream), err)
	}
}

// during is a reader that calls the function and then returns io.EOF.
type during func()

func (d during) Read([]byte) (int, error) {
	d()
	return 0, io.EOF
}

// resume checks that only the first snapshot is visible and intact, finishes the second, and
// simulates another power failure.
func (o *outage) resume(t *testing.T) {
	t.Helper()
	_, err := o.target.Sweep(t.Context())
	must(t, err)
	if got := o.replica(t).Snapshots; len(got) != 1 || got[0].Problem != "" {
		t.Fatalf("visible after the power cut: %+v", got)
	}
	wantSame(t, o.at(o.first), o.latest(t))
	if !o.newest(t, o.second).At.IsZero() {
		o.wantOnlyCheckpoint(t, o.second)
	} else {
		o.wantNothingStaged(t)
	}
	o.finish(t, o.f, o.second, o.first)
	copyImage(t, o.file("cut"), o.file("committed"))
}

// wantBoth checks that both snapshots are intact.
func (o *outage) wantBoth(t *testing.T) {
	t.Helper()
	got := o.replica(t).Snapshots
	if len(got) != 2 || got[0].Problem != "" || got[1].Problem != "" {
		t.Fatalf("visible after the power cut: %+v", got)
	}
	wantSame(t, o.at(o.first), o.data(t, got[0]))
	wantSame(t, o.at(o.second), o.latest(t))
}

//test:full
func TestCommit_SurvivesPowerLoss(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	must(t, btrfstest.Fill(s.dir(), 300, 100, 20000, 1))
	must(t, btrfstest.Mutate(s.dir(), 1, 200))
	snap := s.snapshot(t)
	s.afterPowerCut(t, func() { s.receive(t, formatV1, snap, btrfs.Snapshot{}) }, func() {
		got := s.replica(t).Snapshots
		if len(got) != 1 || got[0].Problem != "" {
			t.Fatalf("after the power cut: %+v", got)
		}
		wantSame(t, s.at(snap), s.latest(t))
	})
	s.wantProgsToFail(t, snap)
}

// afterPowerCut calls do on a fresh pool, simulates a power failure, and calls inspect on the
// remounted pool.
func (s *site) afterPowerCut(t *testing.T, do, inspect func()) {
	t.Helper()
	dir := t.TempDir()
	live, cut := filepath.Join(dir, "live"), filepath.Join(dir, "cut")
	must(t, image.Create(live, 1<<30, "live"))
	s.mount(t, live, func() {
		do()
		copyImage(t, live, cut)
	})
	s.mount(t, cut, inspect)
}

// wantProgsToFail validates the simulation: within a few attempts, btrfs receive must lose
// data in the same power failure.
func (s *site) wantProgsToFail(t *testing.T, snap btrfs.Snapshot) {
	t.Helper()
	stream := s.send(t, formatV1, snap, btrfs.Snapshot{})
	want := digest(t, s.at(snap))
	for try := range 5 {
		lost := 0
		s.afterPowerCut(t, func() { receiveByProgs(t, s.pool.Path(), stream) }, func() {
			lost = s.countLost(t, want, snap.Name)
		})
		if lost > 0 {
			t.Logf("btrfs receive lost %d of %d entries in try %d", lost, want.Len(), try+1)
			return
		}
	}
	t.Error("btrfs receive lost nothing either: the power was not cut")
}

// countLost counts the entries of want that are missing or different in the named subvolume.
// It ignores the root, whose time btrfs-progs sometimes gets wrong.
func (s *site) countLost(t *testing.T, want btrfstest.Tree, name string) int {
	t.Helper()
	dir := filepath.Join(s.pool.Path(), name)
	if _, err := os.Lstat(dir); err != nil {
		return want.Len()
	}
	have := map[string]bool{}
	for line := range strings.Lines(digest(t, dir).String()) {
		have[line] = true
	}
	lost := 0
	for line := range strings.Lines(want.String()) {
		if !have[line] && !strings.HasPrefix(line, `"." `) {
			lost++
		}
	}
	return lost
}
