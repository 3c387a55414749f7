//go:build root

package monitor

import (
	"strings"
	"testing"

	"btrmesh/test/support/lab"
)

// replicateDaily adds a task for photos and waits for its first run.
func replicateDaily(a *lab.Appliance, target *lab.Appliance) {
	a.T.Helper()
	a.Must("task", "add", "photos", "--to", target.Name, "--pool", "tank", "--every", "1d")
	a.Must("task", "run", "photos-"+target.Name, "--wait")
}

// wantDeletedReplicaResent deletes the only snapshot of a replica with btrfs-progs.
func wantDeletedReplicaResent(t *testing.T, source, target *lab.Appliance, observers ...*lab.Appliance) {
	t.Helper()
	lab.WantShares("safe", observers...)
	source.Must("service", "off")
	lab.MustRun(t, "btrfs", "subvolume", "delete", strings.TrimSpace(target.Must("replica", "path", "photos@"+source.Name)))
	lab.WantShares("no_copy", observers...)
	source.Must("service", "on")
	lab.WantShares("safe", observers...)
	lab.WantEqual(source, target, "photos-"+target.Name, "photos")
}

//test:full
func TestProtection_ReplicaDeletedOrModifiedOnDisk(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	replicateDaily(a, b)
	wantDeletedReplicaResent(t, a, b, a, b)
	lab.MustRun(t, "btrfs", "property", "set", "-f", "-ts", b.Newest("nas-a", "photos"), "ro", "false")
	lab.WantShares("no_copy", a, b)
}

//test:full
func TestProtection_PreviousReleaseAsPeer(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "old", "new")
	old, current := l.Nodes[0], l.Nodes[1]
	old.StartRelease(lab.PreviousRelease())
	current.Start()
	lab.Pair(current, old)
	lab.Fill(t, current.Share("photos"), "file", 1<<20)
	replicateDaily(current, old)
	wantDeletedReplicaResent(t, current, old, current)

	current.Must("pool", "allow", "tank", old.Name)
	old.Share("photos")
	replicateDaily(old, current)
	lab.WantShares("safe safe", current)
	old.Must("task", "disable", "photos-new")
	lab.WantShares("safe", current)
}

//test:full
func TestProtection_NestedSubvolume(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	lab.MustRun(t, "btrfs", "subvolume", "create", share+"/.snapshots")
	replicateDaily(a, b)
	lab.WantShares("safe", a, b)
	lab.MustRun(t, "btrfs", "subvolume", "create", share+"/raw")
	lab.WantShares("incomplete", a, b)
	a.Must("handover", "photos", "--to", "nas-b") // it gives the new subvolume a task
	lab.MustRun(t, "mv", share, share+"-renamed")
	a.Must("handover", "--undo")
	lab.Fill(t, share+"-renamed", "writable", 1<<20)
	a.RunAll()
	lab.WantShares("safe safe", a, b)
}

// snapper rolls back by making a writable snapshot the default subvolume.
//
//test:full
func TestProtection_RollbackByDefaultSubvolume(t *testing.T) {
	t.Parallel()
	a, b, share := lab.TwoPaired(t)
	replicateDaily(a, b)
	lab.MustRun(t, "btrfs", "subvolume", "snapshot", share, share+"-2")
	lab.WantShares("safe", a, b)
	lab.MustRun(t, "btrfs", "subvolume", "set-default", share+"-2")
	lab.WantShares("displaced", a, b)
}
