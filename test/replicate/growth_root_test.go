//go:build root

package replicate

import (
	"fmt"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// releasePair returns paired appliances, of which the named one runs the previous release.
func releasePair(t *testing.T, old string) (a, b *lab.Appliance, share string) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a, b = l.Nodes[0], l.Nodes[1]
	share = a.Share("photos")
	for _, node := range l.Nodes {
		if node.Name == old {
			node.StartRelease(lab.PreviousRelease())
		} else {
			node.Start()
		}
	}
	lab.Pair(a, b)
	return a, b, share
}

//test:full
func TestFirstRun_FindsBaseBehindManySnapshots(t *testing.T) {
	for name, old := range map[string]string{"current target": "", "released target": "nas-b"} {
		t.Run(name, func(t *testing.T) {
			a, b, share := releasePair(t, old)
			lab.Fill(t, share, "old", 1<<20)
			base := replicated(a, b, "photos", "base")[0]
			for i := range 130 { // three offers
				lab.MustRun(t, "btrfs", "subvolume", "snapshot", "-r", share, fmt.Sprint(base, i))
			}
			a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400")
			a.Must("task", "run", "photos-nas-b", "--wait")
			runs := lab.Items[control.Run](a, "task", "history", "photos-nas-b")
			if first := runs[len(runs)-1]; first.Kind != "incremental" || first.Result != control.ResultOK {
				t.Errorf("the first run is %s and %s: %s", first.Kind, first.Result, first.Reason)
			}
			lab.WantEqual(a, b, "photos-nas-b", "photos")
		})
	}
}

//test:full
func TestQuota_CountsDataOfPrunedStreams(t *testing.T) {
	a, b, share := lab.TwoPaired(t)
	b.Must("pool", "allow", "tank", "nas-a", "--quota", "20M")
	a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400", "--keep-target", "last=1")
	for range 8 { // 32 MiB of streams, but only 4 MiB of data
		lab.Fill(t, share, "rewritten", 4<<20)
		a.Must("task", "run", "photos-nas-b", "--wait")
	}
	for i := range 3 {
		lab.Fill(t, share, fmt.Sprint("added", i), 4<<20)
		a.Must("task", "run", "photos-nas-b", "--wait")
	}
	lab.Fill(t, share, "too much", 6<<20)
	if _, stderr, code := a.Run("task", "run", "photos-nas-b", "--wait"); code == 0 || !strings.Contains(stderr, "quota") {
		t.Errorf("a share of 22 MiB under a quota of 20 MiB: exit %d: %s", code, stderr)
	}
}
