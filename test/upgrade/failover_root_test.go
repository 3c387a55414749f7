//go:build root

package upgrade

import (
	"slices"
	"testing"

	"btrmesh/test/support/lab"
)

// protectedPair returns two appliances, of which the first protects photos and photos/raw. The named ones run the release.
func protectedPair(t *testing.T, r lab.Release, old ...string) (a, b *lab.Appliance) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a, b = l.Nodes[0], l.Nodes[1]
	a.Share("photos")
	a.MakeShares("photos/raw")
	for _, n := range l.Nodes {
		if slices.Contains(old, n.Name) {
			n.StartRelease(r)
		} else {
			n.Start()
		}
	}
	lab.Pair(a, b)
	a.Must("protect", "--yes")
	a.Must("sync")
	return a, b
}

// failBack expects the work of the stand-in at home, and the original task to continue incrementally.
func failBack(t *testing.T, a *lab.Appliance, work string) {
	t.Helper()
	a.Must("failback", "--all", "--from", "nas-b", "--yes")
	a.WantInPool("photos/new", work)
	a.WantInPool("photos/raw/new", work)
	a.Must("sync")
	for _, run := range a.Sends("photos-nas-b") {
		if run.Number > 1 && run.Kind == "full" {
			t.Errorf("run %d sent everything", run.Number)
		}
	}
}

//test:full
func TestFailover_WorksWithAReleaseOnEitherSide(t *testing.T) {
	t.Parallel()
	for _, old := range []string{"nas-a", "nas-b"} {
		t.Run(old, func(t *testing.T) {
			t.Parallel()
			a, b := protectedPair(t, lab.PreviousRelease(), old)
			for _, round := range []string{"first", "second"} {
				lab.StandIn(a, b, "echo "+round+" | tee photos/new photos/raw/new")
				failBack(t, a, round)
			}
		})
	}
}

//test:full
func TestUpgrade_ContinuesAFailover(t *testing.T) {
	t.Parallel()
	lab.ForReleasesSince(t, lab.Release829dfe29, upgradeDuringFailover)
}

func upgradeDuringFailover(t *testing.T, r lab.Release) {
	t.Helper()
	a, b := protectedPair(t, r, "nas-a", "nas-b")
	lab.StandIn(a, b, "echo first | tee photos/new photos/raw/new")
	lab.UpgradeTogether(a, b)
	a.Eventually(lab.Patience, "the stand-in is back", func() bool { return a.Pings(b) == nil })
	failBack(t, a, "first")

	lab.StandIn(a, b, "echo second | tee photos/new photos/raw/new")
	failBack(t, a, "second")
}

//test:full
func TestUpgrade_FailsBackAReversedReplica(t *testing.T) {
	t.Parallel()
	lab.ForReleasesSince(t, lab.Release07e4518, func(t *testing.T, old lab.Release) {
		t.Helper()
		l := lab.New(t, "nas-a", "nas-b")
		a, b := l.Nodes[0], l.Nodes[1]
		share := a.Share("photos")
		a.StartRelease(old)
		b.StartRelease(old)
		lab.Pair(a, b)
		a.Must("pool", "allow", "tank", b.Name)
		a.Must("task", "add", "photos", "--to", b.Name, "--pool", "tank", "--every", "3600")
		a.Must("task", "run", "photos-nas-b", "--wait")
		b.Must("replica", "promote", "photos@nas-a", "--as", "photos", "--yes")
		b.Must("replica", "reverse", "photos@nas-a", "--every", "3600")
		b.InPool("echo work >photos/new")
		lab.UpgradeTogether(a, b)
		b.Eventually(lab.Patience, "the source is back", func() bool { return b.Pings(a) == nil })
		b.Must("handover", "--all", "--to", a.Name)
		a.Must("failback", "--all", "--from", b.Name, "--yes")
		a.WantInPool("photos/new", "work")
		lab.WantIncrement(t, a, b, "photos-nas-b", share)
	})
}
