//go:build root

package failover

import (
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

// Only on real btrfs does a failback without changes leave the sequence of a share as it was.
//
//test:full
func TestTidy_DeletesLeftoversThatEqualTheLiveShare(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.MakeShares("docs", "docs/scans")
	a.InPool("echo old | tee docs/letter docs/scans/page photos/one")
	a.Must("protect", "--yes")
	a.Must("sync")
	a.Must("pool", "allow", "tank", "nas-b")
	for _, round := range []string{"first", "second"} {
		b.Must("failover", "--all", "--from", "nas-a", "--yes")
		b.InPool("echo " + round + " >docs/letter")
		b.Must("handover", "--all", "--to", "nas-a", "--yes")
		a.Must("failback", "--all", "--from", "nas-b", "--yes")
		a.Must("sync")
		for _, m := range []*lab.Appliance{a, b} {
			if out := m.Must("tidy", "--dry-run"); strings.Contains(out, "may have files") {
				t.Errorf("after the %s failback, %s says:\n%s", round, m.Name, out)
			}
		}
	}
	b.Must("tidy", "--yes")
	b.InPool("test ! -e photos; test ! -e docs")
	a.WantInPool("docs/letter", "second")
	a.WantInPool("docs/scans/page", "old")
}
