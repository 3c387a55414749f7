//go:build root

package test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

// reconcile makes the policy everything look at the shares now.
func (a *appliance) reconcile() {
	a.t.Helper()
	a.must("policy", "enable", "everything")
}

func TestPolicy_RollbackWithRunsBetweenTheSteps(t *testing.T) {
	t.Parallel()
	l := newMesh(t, 2)
	a, b := l.nodes[0], l.nodes[1]
	at := func(name string) string { return filepath.Join(a.pool.Path(), name) }
	a.makeShares(tree...)
	if out := a.must("policy", "add", "everything", "--all", "--copies", "1", "--every", "5m"); !strings.Contains(out, "holders    nas-b") {
		t.Errorf("policy add printed:\n%s", out)
	}
	a.runAll()
	good := b.snapshotNames("photos@nas-a")[0]
	a.stamp("bad", tree...)
	a.runAll()

	a.must("task", "restore", "photos-nas-b", "--snapshot", good, "--as", "photos-restored")
	for _, move := range [][2]string{{"photos", "photos-old"}, {"photos-restored", "photos"}} {
		a.reconcile()
		if err := os.Rename(at(move[0]), at(move[1])); err != nil {
			t.Fatal(err)
		}
		a.reconcile()
		a.runAll()
	}
	mustRun(t, "btrfs", "-q", "subvolume", "delete", at("photos-old/raw/2026"), at("photos-old/raw"), at("photos-old"))
	a.reconcile()

	b.must("replica", "restore", "photos@nas-a", "--as", "check")
	b.wantSameTree("check", a)
	if got := readText(t, filepath.Join(b.pool.Path(), "check/raw/2026/version")); got != tree[2]+" 1" {
		t.Errorf("the replica has %q", got)
	}
	if replicas := items[control.Replica](b, "replica", "list"); len(replicas) != len(tree) {
		t.Errorf("nas-b holds %+v", replicas)
	}
	if !slices.Contains(b.snapshotNames("photos@nas-a"), good) {
		t.Errorf("the history has lost %s", good)
	}
	for _, r := range items[control.Replica](b, "replica", "list") {
		if strings.Contains(b.must("status"), "replica acknowledge "+r.Address) { // every file was rewritten
			b.must("replica", "acknowledge", r.Address)
		}
	}
	a.must("status", "--check")

	out := a.must("appliance", "trust", "nas-b", "--undo")
	if enabled := items[control.Task](a, "task", "list", "--enabled"); len(enabled) > 0 {
		t.Errorf("%d tasks still run after:\n%s", len(enabled), out)
	}
}
