//go:build root

package test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
)

func (a *appliance) wantInPool(name, want string) {
	a.t.Helper()
	if got := strings.TrimSpace(readText(a.t, filepath.Join(a.pool.Path(), name))); got != want {
		a.t.Errorf("%s on %s has %q, want %q", name, a.name, got, want)
	}
}

// standIn fails over to b while a is off, runs a script in b's pool, and hands photos back.
func standIn(a, b *appliance, script string) {
	a.t.Helper()
	a.kill(syscall.SIGTERM)
	b.must("failover", "--all", "--from", a.name, "--yes")
	b.inPool(script)
	a.start()
	b.eventually(patience, "the source is back", func() bool { return b.pings(a) == nil })
	b.must("handover", "photos", "--to", a.name)
}

func TestFailback_ByNameReturnsNestedWorkWithoutAGrant(t *testing.T) {
	t.Parallel()
	a, b, _ := twoPaired(t)
	a.makeShares("photos/raw", "photos/raw/2026")
	a.must("protect", "--yes")
	a.must("sync")
	for _, round := range []string{"first", "second"} {
		standIn(a, b, "echo "+round+" | tee photos/new photos/raw/new photos/raw/2026/new")
		a.must("failback", "photos", "--from", "nas-b", "--yes")
		a.must("replica", "restore", "photos@nas-b", "--as", round)
		for _, name := range []string{"new", "raw/new", "raw/2026/new"} {
			a.wantInPool("photos/"+name, round)
			a.wantInPool(round+"/"+name, round)
		}
		a.must("sync")
	}
}

func TestFailback_LeavesAnExcludedSubvolumeAlone(t *testing.T) {
	t.Parallel()
	a, b, _ := twoPaired(t)
	a.makeShares("photos/raw")
	a.inPool("echo only >photos/raw/old")
	a.must("protect", "--exclude", "photos/raw", "--yes")
	a.must("sync")

	standIn(a, b, "echo first >photos/new")
	a.must("failback", "photos", "--from", "nas-b", "--yes")
	a.wantInPool("photos/new", "first")
	a.wantInPool("photos/raw/old", "only")
	a.must("sync")

	standIn(a, b, "echo second | tee photos/new photos/raw/new")
	_, diag, code := a.run("failback", "photos", "--from", "nas-b", "--yes")
	if code != control.ExitFailure || !strings.Contains(diag, "sudo btrmesh failback photos --from nas-b --allow-missing") {
		t.Fatalf("the failback exits with %d, want a failure with a hint:\n%s", code, diag)
	}
	a.must("failback", "photos", "--from", "nas-b", "--yes", "--allow-missing")
	a.must("replica", "restore", "photos/raw@nas-b", "--as", "photos-raw-from-nas-b")
	a.wantInPool("photos/new", "second")
	a.wantInPool("photos/raw/old", "only")
	a.wantInPool("photos-raw-from-nas-b/new", "second")
}

func TestFailback_ChangesLockedFiles(t *testing.T) {
	t.Parallel()
	a, b, _ := twoPaired(t)
	a.inPool("cd photos; mkdir dir; echo old | tee log fixed dir/gone; chattr +a log; chattr +i fixed dir")
	a.must("protect", "--yes")
	a.must("sync")
	standIn(a, b, "cd photos; echo new >>log; echo new | tee fixed dir/added; rm dir/gone")
	a.must("failback", "photos", "--from", "nas-b", "--yes")
	wantDigest(t, "the failback", filepath.Join(a.pool.Path(), "photos"), digestOf(t, filepath.Join(b.pool.Path(), "photos")))
	a.inPool("cd photos; lsattr -l log | grep -q Append_Only; lsattr -l fixed | grep -q Immutable")
}

func TestFailback_ReturnsAPartInsideAReadOnlySnapshot(t *testing.T) {
	t.Parallel()
	a, b, _ := twoPaired(t)
	a.inPool(`cd photos; btrfs subvolume create c; echo old >c/f; btrfs subvolume snapshot c snap
		mkdir snap/lib; btrfs subvolume create snap/lib/m; btrfs property set -ts snap ro true`)
	a.must("protect", "--yes")
	a.must("sync")
	standIn(a, b, "echo new >photos/snap/lib/m/f")
	a.must("failback", "photos", "--from", "nas-b", "--yes")
	a.wantInPool("photos/snap/lib/m/f", "new")
	a.wantInPool("photos/snap/f", "old")
}

func TestFailback_ReturnsPartsThatAnEarlierReleaseDoesNotList(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	a, b := l.nodes[0], l.nodes[1]
	a.start()
	b.startRelease(release829dfe29)
	pair(a, b)
	a.makeShares("photos", "photos/raw", "photos/raw/2026")
	a.must("protect", "--yes")
	a.must("sync")
	standIn(a, b, "echo work | tee photos/new photos/raw/new photos/raw/2026/new")
	a.must("failback", "photos", "--from", "nas-b", "--yes")
	a.wantInPool("photos/raw/new", "work")
	a.wantInPool("photos/raw/2026/new", "work")
}
