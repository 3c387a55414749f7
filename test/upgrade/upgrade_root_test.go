//go:build root

package upgrade

import (
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

//test:full
func TestRelease_ReplicatesInBothDirections(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "old", "new")
	old, current := l.Nodes[0], l.Nodes[1]
	old.StartRelease(lab.PreviousRelease())
	current.Start()
	lab.Pair(old, current)
	old.Must("pool", "allow", "tank", current.Name)

	for _, direction := range []struct{ source, target *lab.Appliance }{{old, current}, {current, old}} {
		source, target := direction.source, direction.target
		task, share := "photos-"+target.Name, source.Share("photos")
		lab.Mutate(t, share, 1, 200)
		source.Must("task", "add", "photos", "--to", target.Name, "--pool", "tank", "--every", "3600")
		source.Must("task", "run", task, "--wait")
		lab.WantEqual(source, target, task, "photos")
		lab.WantIncrement(t, source, target, task, share)
		lab.Outcomes(source, target, task, "photos@"+source.Name)
	}
}

//test:full
func TestRelease_SuppliesMissingFiles(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "new", "old")
	current, old := l.Nodes[0], l.Nodes[1]
	share := current.Share("photos")
	current.Start()
	old.StartRelease(lab.PreviousRelease())
	lab.Pair(current, old)
	current.InPool(`cd photos; mkdir -p a/b; seq 9999 | tee top a/one a/b/two; ln a/one a/link; ln -s top symlink; chown 7:8 a/b`)
	want := lab.DigestOf(t, share+"/a")
	current.Must("task", "add", "photos", "--to", "old", "--every", "1h", "--keep-source", "1")
	current.Must("sync")
	current.InPool(`rm -r photos/a photos/top photos/symlink`)
	current.Must("sync")
	current.Eventually(lab.Patience, "the source prunes", func() bool {
		all, err := current.Pool.Snapshots(t.Context())
		return err == nil && len(all) == 1
	})

	current.Must("restore", "photos")
	if diff := btrfstest.Diff(want, lab.DigestOf(t, share+"/a")); diff != "" {
		t.Error(diff)
	}
	current.InPool(`cmp photos/symlink photos/a/one`)
}

//test:full
func TestUpgrade_ResumesInterruptedRun(t *testing.T) {
	t.Parallel()
	for _, r := range lab.NewestUnlessLong(lab.Releases()) {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			sides := []string{"source", "target"}
			for first, side := range sides {
				t.Run(side, func(t *testing.T) {
					t.Parallel()
					l := lab.New(t, sides...)
					source, target := l.Nodes[0], l.Nodes[1]
					source.StartRelease(r)
					target.StartRelease(r)
					lab.Pair(source, target)

					// The limit keeps the run going well beyond its first checkpoint.
					const task = "photos-target"
					share := source.Share("photos")
					lab.Fill(t, share, "big", 256<<20)
					source.Must("task", "add", "photos", "--to", "target", "--pool", "tank", "--every", "3600",
						"--bwlimit", "16M")
					target.WaitForCheckpoint()
					if r == lab.PreviousRelease() {
						l.Nodes[first].Upgrade()
					} else {
						lab.UpgradeTogether(l.Nodes[first], l.Nodes[1-first])
					}

					var run control.Run
					source.Eventually(4*lab.Patience, "a run succeeds after the upgrade", func() bool {
						run = source.Sends(task)[0]
						return run.Result == control.ResultOK
					})
					if run.ResumedBytes == 0 {
						t.Errorf("run after the upgrade did not resume: %+v", run)
					}
					lab.WantSame(t, share, target.Newest("source", "photos"))

					l.Nodes[1-first].Upgrade()
					l.WaitUntilOnline()
					lab.WantIncrement(t, source, target, task, share)
					lab.Outcomes(source, target, task, "photos@source")
				})
			}
		})
	}
}
