//go:build root

package upgrade

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// The share is idle, so the two holders have different snapshots of one state. Only the source can tell that.
//
//test:full
func TestDrain_CompletesBetweenHoldersOfPreviousRelease(t *testing.T) {
	t.Parallel()
	old := lab.PreviousRelease()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	a.Start()
	b.StartRelease(old)
	c.StartRelease(old)
	lab.Pair(a, b)
	lab.Pair(a, c)
	l.WaitUntilOnline()
	a.MakeShares("photos")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	a.RunAll()
	a.Eventually(lab.Patience, "the drain completes", func() bool {
		drain := lab.JSONOf[control.Drain](t, a.Must("appliance", "drain", "nas-b", "--to", "nas-c", "--yes", "--json"))
		return len(drain.Shares) == 1 && drain.Shares[0].State == control.DrainMoved
	})
}

//test:long
func TestDrain_HistoryWaitsForTheUpgradeOfTheNewHolder(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b", "nas-c")
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	a.Start()
	b.StartRelease(lab.PreviousRelease())
	c.StartRelease(lab.PreviousRelease())
	lab.Pair(a, b)
	lab.Pair(a, c)
	l.WaitUntilOnline()
	a.MakeShares("photos")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600")
	for _, version := range []string{"1", "2", "3"} {
		a.Stamp(version, "photos")
		a.Must("sync")
	}
	drain := []string{"appliance", "drain", "nas-b", "--to", "nas-c", "--yes"}
	a.Eventually(lab.Patience, "the drain names the obstacle and the period", func() bool {
		said := a.Must(drain...)
		return strings.Contains(said, "nas-c runs a release that") && strings.Contains(said, "only nas-b has")
	})
	c.Upgrade()
	a.Eventually(lab.Patience, "the drain finishes", func() bool { return strings.Contains(a.Must(drain...), "is finished") })
	if old, moved := b.SnapshotNames("photos@nas-a"), c.SnapshotNames("photos@nas-a"); !slices.Equal(old, moved) {
		t.Errorf("nas-b has %q, and nas-c has %q", old, moved)
	}
}
