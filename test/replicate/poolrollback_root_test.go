//go:build root

package replicate

import (
	"path/filepath"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// useSubvolumeAsPool makes a mount of the subvolume @ the appliance's pool.
func useSubvolumeAsPool(a *lab.Appliance) {
	a.T.Helper()
	a.Mount = a.T.TempDir()
	lab.MustRun(a.T, "mount", "--bind", a.Share("@"), a.Mount)
	a.T.Cleanup(func() {
		if err := syscall.Unmount(a.Mount, syscall.MNT_DETACH); err != nil {
			a.T.Error(err)
		}
	})
}

//test:full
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
			l := lab.New(t, "nas-a", "nas-b")
			a, b, victim := l.Nodes[0], l.Nodes[1], l.Nodes[c.node]
			inTop := func(script string) { lab.MustRun(t, "sh", "-ec", `cd "$0"; `+script, victim.Pool.Path()) }
			share := a.Share("photos")
			for _, node := range l.Nodes {
				useSubvolumeAsPool(node)
				node.Start()
			}
			lab.Pair(a, b)
			a.Must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "86400", "--keep-source", "1")
			a.Must("task", "run", task, "--wait")
			inTop("btrfs subvolume snapshot @ @earlier")
			for range 3 {
				lab.Fill(t, share, "before", 1<<20)
				a.Must("task", "run", task, "--wait")
			}

			victim.Kill(syscall.SIGTERM)
			lab.MustRun(t, "umount", victim.Mount)
			inTop(c.rollback)
			lab.MustRun(t, "mount", "--bind", filepath.Join(victim.Pool.Path(), "@"), victim.Mount)
			lab.Fill(t, share, "after", 1<<20)
			victim.Start()
			a.Must("task", "run", task, "--wait")

			fullRuns := 0
			for _, run := range lab.Items[control.Run](a, "task", "history", task) {
				if run.Kind == "full" {
					fullRuns++
				}
			}
			held, err := filepath.Glob(filepath.Join(b.Mount, ".btrmesh/replicas/nas-a/photos/*Z/data"))
			if err != nil || fullRuns != c.fullRuns || len(held) != c.snapshots {
				t.Fatalf("%d full runs and %d snapshots (%v), want %d and %d", fullRuns, len(held), err, c.fullRuns, c.snapshots)
			}
			lab.MustRun(t, "diff", "-r", share, filepath.Join(b.Mount, ".btrmesh/replicas/nas-a/photos/latest"))
			b.Must("verify", "photos@nas-a")
		})
	}
}
