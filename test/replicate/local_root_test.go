//go:build root

package replicate

import (
	"path/filepath"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// An unpaired appliance replicates a share to a second local pool.
//
//test:full
func TestRun_CopiesToLocalPool(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	a.Shelf = btrfstest.NewPool(t, btrfstest.PoolOptions{Size: lab.PoolSize, Label: "usb"}).Path()
	a.Start()
	path := a.Share("photos")
	lab.Mutate(t, path, 7, 200)
	a.Refuses(2, "choose a different target pool", "task", "add", "photos", "--to", "nas-a", "--pool", "tank",
		"--every", "300")
	a.Must("task", "add", "photos", "--to", "nas-a", "--pool", "usb", "--every", "300")
	for _, round := range []uint64{8, 9} {
		a.Must("task", "run", "photos-nas-a", "--wait")
		wantCopied(a, "photos")
		lab.Mutate(t, path, round, 50)
	}
	r := lab.JSONOf[control.Status](t, a.Must("status", "--json")).Receive
	if len(r) != 1 || r[0].Name != "photos@nas-a" || r[0].Pool != "usb" {
		t.Errorf("replicas are %+v", r)
	}
}

// wantCopied checks that the replica on the second pool equals the share's last sent snapshot.
func wantCopied(a *lab.Appliance, share string) {
	a.T.Helper()
	copied, err := filepath.EvalSymlinks(filepath.Join(a.Shelf, ".btrmesh/replicas", a.Name, share, "latest"))
	if err != nil {
		a.T.Fatal(err)
	}
	lab.WantSame(a.T, a.Sent(share+"-"+a.Name), copied)
}
