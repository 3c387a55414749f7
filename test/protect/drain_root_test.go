//go:build root

package protect

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

//test:full
func TestDrain_MovesHistoryOfTreeDespiteKill(t *testing.T) {
	t.Parallel()
	const bulk = 8 << 20
	l := lab.NewMesh(t, 3)
	a, b, c := l.Nodes[0], l.Nodes[1], l.Nodes[2]
	c.Must("pool", "allow", "tank", "nas-a")
	a.MakeShares(lab.NestedSet...)
	photos := filepath.Join(a.Pool.Path(), "photos")
	a.InPool("mkdir photos/work")
	lab.Fill(t, photos, "bulk", bulk)
	a.Must("policy", "add", "all", "--share", "tank:photos", "--to", "nas-b", "--every", "1h", "--keep-target", "last=4,daily=30")
	a.Must("sync")
	a.InPool("echo draft > photos/brief")
	a.Must("sync")
	a.InPool("rm photos/brief")
	for version := 2; version <= 5; version++ {
		lab.Mutate(t, filepath.Join(photos, "work"), uint64(version), 40)
		a.Stamp(fmt.Sprint(version), lab.NestedSet...)
		a.Must("sync")
	}
	b.Eventually(lab.Patience, "only a bin has the brief file", func() bool { return len(b.SnapshotNames("photos@nas-a")) == 5 })
	names := b.SnapshotNames("photos@nas-a")
	b.Must("snapshot", "pin", "photos@nas-a", names[2], "--note", "tax")

	drain := []string{"appliance", "drain", "nas-b", "--to", "nas-c", "--yes", "--json"}
	a.Must(drain...)
	replica := func(holder *lab.Appliance, pattern string) []string {
		found, _ := filepath.Glob(filepath.Join(holder.Pool.Path(), ".btrmesh/replicas/nas-a", pattern)) // the pattern is valid
		return found
	}
	a.Eventually(lab.Patience, "the history begins to move", func() bool { return len(replica(c, "photos/2*")) > 1 })
	a.Kill(syscall.SIGKILL)
	if moved := len(replica(c, "photos/2*")); moved == len(names) {
		t.Log("the kill came after the last snapshot of photos")
	}
	a.Start()
	a.Eventually(lab.Patience, "the drain finishes", func() bool { return lab.JSONOf[control.Drain](t, a.Must(drain...)).Complete })

	old, moved := replica(b, "*/2*/data"), replica(c, "*/2*/data")
	if len(old) != len(moved) || !slices.Equal(names, c.SnapshotNames("photos@nas-a")) {
		t.Fatalf("nas-b has %q, and nas-c has %q", old, moved)
	}
	for i := range old {
		lab.MustRun(t, "diff", "-r", "--no-dereference", "--exclude", "work", old[i], moved[i])
	}
	for _, name := range names { // the placeholder of raw has the time of its arrival, so only this folder has the same times
		folder := filepath.Join("photos", name, "data/work")
		lab.WantSame(t, replica(b, folder)[0], replica(c, folder)[0])
	}
	if latest := c.Newest("nas-a", "photos"); filepath.Base(filepath.Dir(latest)) != names[0] {
		t.Errorf("latest leads to %s, want %s", latest, names[0])
	}
	pins := lab.Items[control.Snapshot](c, "snapshot", "list", "photos@nas-a")[2].Copies[0].Pins
	if !slices.ContainsFunc(pins, func(p control.Pin) bool { return p.Note == "tax" }) {
		t.Errorf("the moved snapshot has the pins %+v", pins)
	}
	for _, holder := range []*lab.Appliance{a, c} {
		var received int64
		for _, run := range lab.Items[control.Run](holder, "history", "--limit", "100") {
			if run.Side == "receive" {
				received += run.StreamBytes
			}
		}
		if received == 0 || received > bulk*3/2 {
			t.Errorf("%s has received %d bytes for a share of %d", holder.Name, received, bulk)
		}
	}

	a.Must("appliance", "remove", "nas-b", "--yes")
	b.Kill(syscall.SIGKILL)
	a.Must("restore", "photos/brief")
	a.WantInPool("photos/brief", "draft")
	a.WantRestored("2", "restore", "photos-nas-c", "--at", names[3])
	a.Must("sync")
	c.Must("verify", "photos@nas-a")
}
