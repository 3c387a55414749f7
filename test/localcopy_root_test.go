//go:build root

package test

import (
	"path/filepath"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// An unpaired appliance replicates a share to a second local pool.
func TestRun_CopiesToLocalPool(t *testing.T) {
	t.Parallel()
	a := newLab(t, "nas-a").nodes[0]
	a.shelf = btrfstest.NewPool(t, btrfstest.PoolOptions{Size: poolSize, Label: "usb"}).Path()
	a.start()
	path := a.share("photos")
	mutate(t, path, 7, 200)
	a.refuses(2, "choose a different target pool", "task", "add", "photos", "--to", "nas-a", "--pool", "tank",
		"--every", "300")
	a.must("task", "add", "photos", "--to", "nas-a", "--pool", "usb", "--every", "300")
	for _, round := range []uint64{8, 9} {
		a.must("task", "run", "photos-nas-a", "--wait")
		a.wantCopied("photos")
		mutate(t, path, round, 50)
	}
	r := jsonOf[control.Status](t, a.must("status", "--json")).Receive
	if len(r) != 1 || r[0].Name != "photos@nas-a" || r[0].Pool != "usb" {
		t.Errorf("replicas are %+v", r)
	}
}

// wantCopied checks that the replica on the second pool equals the share's last sent snapshot.
func (a *appliance) wantCopied(share string) {
	a.t.Helper()
	copied, err := filepath.EvalSymlinks(filepath.Join(a.shelf, ".btrmesh/replicas", a.name, share, "latest"))
	if err != nil {
		a.t.Fatal(err)
	}
	wantSame(a.t, a.sent(share+"-"+a.name), copied)
}
