//go:build root

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// releasePair returns paired appliances, of which the named one runs release 07e4518.
func releasePair(t *testing.T, old string) (a, b *appliance, share string) {
	t.Helper()
	l := newLab(t, "nas-a", "nas-b")
	a, b = l.nodes[0], l.nodes[1]
	share = a.share("photos")
	for _, node := range l.nodes {
		if node.name == old {
			node.startRelease(release07e4518)
		} else {
			node.start()
		}
	}
	pair(a, b)
	return a, b, share
}

func TestFirstRun_FindsBaseBehindManySnapshots(t *testing.T) {
	for name, old := range map[string]string{"current target": "", "released target": "nas-b"} {
		t.Run(name, func(t *testing.T) {
			a, b, share := releasePair(t, old)
			fill(t, share, "old", 1<<20)
			base := a.replicated(b, "photos", "base")[0]
			for i := range 130 { // three offers
				mustRun(t, "btrfs", "subvolume", "snapshot", "-r", share, fmt.Sprint(base, i))
			}
			a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400")
			a.must("task", "run", "photos-nas-b", "--wait")
			runs := items[control.Run](a, "task", "history", "photos-nas-b")
			if first := runs[len(runs)-1]; first.Kind != "incremental" || first.Result != control.ResultOK {
				t.Errorf("the first run is %s and %s: %s", first.Kind, first.Result, first.Reason)
			}
			wantEqual(a, b, "photos-nas-b", "photos")
		})
	}
}

func TestVerify_PagesThroughReleasedSource(t *testing.T) {
	a, b, share := releasePair(t, "nas-a")
	for i := range 5000 {
		if err := os.WriteFile(filepath.Join(share, fmt.Sprint("file", i)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const text = "on the second page "
	if err := os.WriteFile(filepath.Join(share, "last"), []byte(strings.Repeat(text, 1000)), 0o600); err != nil {
		t.Fatal(err)
	}
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400")
	a.must("task", "run", "photos-nas-b", "--wait")
	btrfstest.Corrupt(t, b.pool, []byte(text))
	b.refuses(1, "last: cannot be read on the target", "replica", "verify", "photos@nas-a", "--deep")
}

func TestQuota_CountsDataOfPrunedStreams(t *testing.T) {
	a, b, share := twoPaired(t)
	b.must("pool", "allow", "tank", "nas-a", "--quota", "20M")
	a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400", "--keep-target", "last=1")
	for range 8 { // 32 MiB of streams, but only 4 MiB of data
		fill(t, share, "rewritten", 4<<20)
		a.must("task", "run", "photos-nas-b", "--wait")
	}
	for i := range 3 {
		fill(t, share, fmt.Sprint("added", i), 4<<20)
		a.must("task", "run", "photos-nas-b", "--wait")
	}
	fill(t, share, "too much", 6<<20)
	if _, stderr, code := a.run("task", "run", "photos-nas-b", "--wait"); code == 0 || !strings.Contains(stderr, "quota") {
		t.Errorf("a share of 22 MiB under a quota of 20 MiB: exit %d: %s", code, stderr)
	}
}
