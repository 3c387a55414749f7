//go:build root

package test

import (
	"path/filepath"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
)

// useSubvolumeAsPool makes a mount of the subvolume @ the appliance's pool.
func (a *appliance) useSubvolumeAsPool() {
	a.t.Helper()
	a.mount = a.t.TempDir()
	mustRun(a.t, "mount", "--bind", a.share("@"), a.mount)
	a.t.Cleanup(func() {
		if err := syscall.Unmount(a.mount, syscall.MNT_DETACH); err != nil {
			a.t.Error(err)
		}
	})
}

func TestPoolRollback_ReplicationRecovers(t *testing.T) {
	const (
		task      = "photos-nas-b"
		toPresent = "mv @ @old; btrfs subvolume snapshot @old @"
		toEarlier = "mv @ @old; mv @earlier @"
		deleteOld = "; btrfs subvolume delete @old/.btrmesh/replicas/*/*/*Z/data"
	)
	for name, c := range map[string]struct {
		node      int
		rollback  string
		fullRuns  int
		snapshots int // in the replica at the end
	}{
		"source":                        {0, toPresent, 1, 5},
		"source to an earlier state":    {0, toEarlier, 1, 5},
		"target":                        {1, toPresent, 1, 5},
		"target to an earlier state":    {1, toEarlier, 1, 2},
		"target without the old copies": {1, toPresent + deleteOld, 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, "nas-a", "nas-b")
			a, b, victim := l.nodes[0], l.nodes[1], l.nodes[c.node]
			inTop := func(script string) { mustRun(t, "sh", "-ec", `cd "$0"; `+script, victim.pool.Path()) }
			share := a.share("photos")
			for _, node := range l.nodes {
				node.useSubvolumeAsPool()
				node.start()
			}
			pair(a, b)
			a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400", "--keep-source", "1")
			a.must("task", "run", task, "--wait")
			inTop("btrfs subvolume snapshot @ @earlier")
			for range 3 {
				fill(t, share, "before", 1<<20)
				a.must("task", "run", task, "--wait")
			}

			victim.kill(syscall.SIGTERM)
			mustRun(t, "umount", victim.mount)
			inTop(c.rollback)
			mustRun(t, "mount", "--bind", filepath.Join(victim.pool.Path(), "@"), victim.mount)
			fill(t, share, "after", 1<<20)
			victim.start()
			a.must("task", "run", task, "--wait")

			fullRuns := 0
			for _, run := range items[control.Run](a, "task", "history", task) {
				if run.Kind == "full" {
					fullRuns++
				}
			}
			held, err := filepath.Glob(filepath.Join(b.mount, ".btrmesh/replicas/nas-a/photos/*Z/data"))
			if err != nil || fullRuns != c.fullRuns || len(held) != c.snapshots {
				t.Fatalf("%d full runs and %d snapshots (%v), want %d and %d", fullRuns, len(held), err, c.fullRuns, c.snapshots)
			}
			mustRun(t, "diff", "-r", share, filepath.Join(b.mount, ".btrmesh/replicas/nas-a/photos/latest"))
			b.must("replica", "verify", "photos@nas-a")
		})
	}
}
