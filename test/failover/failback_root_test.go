//go:build root

package failover

import (
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
)

//test:full
func TestFailback_ByNameReturnsNestedWorkWithoutAGrant(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.MakeShares("photos/raw", "photos/raw/2026")
	a.Must("protect", "--yes")
	a.Must("sync")
	for _, round := range []string{"first", "second"} {
		lab.StandIn(a, b, "echo "+round+" | tee photos/new photos/raw/new photos/raw/2026/new")
		a.Must("failback", "photos", "--from", "nas-b", "--yes")
		a.Must("restore", "photos@nas-b", "--as", round)
		for _, name := range []string{"new", "raw/new", "raw/2026/new"} {
			a.WantInPool("photos/"+name, round)
			a.WantInPool(round+"/"+name, round)
		}
		a.Must("sync")
	}
}

//test:full
func TestFailback_LeavesAnExcludedSubvolumeAlone(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.MakeShares("photos/raw")
	a.InPool("echo only >photos/raw/old")
	a.Must("protect", "--exclude", "photos/raw", "--yes")
	a.Must("sync")

	lab.StandIn(a, b, "echo first >photos/new")
	a.Must("failback", "photos", "--from", "nas-b", "--yes")
	a.WantInPool("photos/new", "first")
	a.WantInPool("photos/raw/old", "only")
	a.Must("sync")

	lab.StandIn(a, b, "echo second | tee photos/new photos/raw/new")
	_, diag, code := a.Run("failback", "photos", "--from", "nas-b", "--yes")
	if code != problem.ExitFailure || !strings.Contains(diag, "sudo btrmesh failback photos --from nas-b --allow-missing") {
		t.Fatalf("the failback exits with %d, want a failure with a hint:\n%s", code, diag)
	}
	a.Must("failback", "photos", "--from", "nas-b", "--yes", "--allow-missing")
	a.Must("restore", "photos/raw@nas-b", "--as", "photos-raw-from-nas-b")
	a.WantInPool("photos/new", "second")
	a.WantInPool("photos/raw/old", "only")
	a.WantInPool("photos-raw-from-nas-b/new", "second")
}

//test:full
func TestFailback_ChangesLockedFiles(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool("cd photos; mkdir dir; echo old | tee log fixed dir/gone; chattr +a log; chattr +i fixed dir")
	a.Must("protect", "--yes")
	a.Must("sync")
	lab.StandIn(a, b, `cd photos; echo new >>log; chattr -i fixed dir; echo new | tee fixed dir/added; rm dir/gone
		chattr +i fixed dir`)
	a.Must("failback", "photos", "--from", "nas-b", "--yes")
	lab.WantDigest(t, "the failback", filepath.Join(a.Pool.Path(), "photos"), lab.DigestOf(t, filepath.Join(b.Pool.Path(), "photos")))
	a.InPool("cd photos; lsattr -l log | grep -q Append_Only; lsattr -l fixed | grep -q Immutable")
}

//test:full
func TestFailback_ReturnsAPartInsideAReadOnlySnapshot(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.InPool(`cd photos; btrfs subvolume create c; echo old >c/f; btrfs subvolume snapshot c snap
		mkdir snap/lib; btrfs subvolume create snap/lib/m; btrfs property set -ts snap ro true`)
	a.Must("protect", "--yes")
	a.Must("sync")
	lab.StandIn(a, b, "echo new >photos/snap/lib/m/f")
	a.Must("failback", "photos", "--from", "nas-b", "--yes")
	a.WantInPool("photos/snap/lib/m/f", "new")
	a.WantInPool("photos/snap/f", "old")
}

//test:full
func TestFailback_ReturnsPartsThatAnEarlierReleaseDoesNotList(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	a.StartRelease(lab.Release829dfe29)
	b.StartRelease(lab.Release829dfe29)
	lab.Pair(a, b)
	a.MakeShares("photos", "photos/raw", "photos/raw/2026")
	a.Must("protect", "--yes")
	a.Must("sync")
	lab.StandIn(a, b, "echo work | tee photos/new photos/raw/new photos/raw/2026/new")
	lab.UpgradeTogether(a, b)
	l.WaitUntilOnline()
	a.Must("failback", "photos", "--from", "nas-b", "--yes")
	a.WantInPool("photos/raw/new", "work")
	a.WantInPool("photos/raw/2026/new", "work")
}
