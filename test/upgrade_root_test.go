//go:build root

package test

import (
	"path/filepath"
	"testing"

	"btrmesh/mesh/control"
)

// wantIncrement changes a share, runs its task, and expects an identical incremental copy.
func wantIncrement(t *testing.T, source, target *appliance, task, share string) {
	t.Helper()
	mutate(t, share, 2, 50)
	source.must("task", "run", task, "--wait")
	wantEqual(source, target, task, filepath.Base(share))
	if run := source.sends(task)[0]; run.Kind != "incremental" {
		t.Errorf("run of %s = %+v, want an incremental run", task, run)
	}
}

func TestRelease_ReplicatesInBothDirections(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, "old", "new")
			old, current := l.nodes[0], l.nodes[1]
			old.startRelease(r)
			current.start()
			pair(old, current)
			old.must("pool", "allow", "tank", current.name)

			for _, direction := range []struct{ source, target *appliance }{{old, current}, {current, old}} {
				source, target := direction.source, direction.target
				task, share := "photos-"+target.name, source.share("photos")
				mutate(t, share, 1, 200)
				source.must("task", "add", "photos", "--to", target.name, "--pool", "tank", "--every", "3600")
				source.must("task", "run", task, "--wait")
				wantEqual(source, target, task, "photos")
				wantIncrement(t, source, target, task, share)
				outcomes(source, target, task, "photos@"+source.name)
			}
		})
	}
}

func TestUpgrade_ResumesInterruptedRun(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			sides := []string{"source", "target"}
			for first, side := range sides {
				t.Run(side, func(t *testing.T) {
					t.Parallel()
					l := newLab(t, sides...)
					source, target := l.nodes[0], l.nodes[1]
					source.startRelease(r)
					target.startRelease(r)
					pair(source, target)

					// The limit keeps the run going well beyond its first checkpoint.
					const task = "photos-target"
					share := source.share("photos")
					fill(t, share, "big", 256<<20)
					source.must("task", "add", "photos", "--to", "target", "--pool", "tank", "--every", "3600",
						"--bwlimit", "16M")
					target.waitForCheckpoint()
					l.nodes[first].upgrade()

					var run control.Run
					source.eventually(4*patience, "a run succeeds after the upgrade", func() bool {
						run = source.sends(task)[0]
						return run.Result == control.ResultOK
					})
					if run.ResumedBytes == 0 {
						t.Errorf("run after the upgrade did not resume: %+v", run)
					}
					wantSame(t, share, target.newest("source", "photos"))

					l.nodes[1-first].upgrade()
					l.waitUntilOnline()
					wantIncrement(t, source, target, task, share)
					outcomes(source, target, task, "photos@source")
				})
			}
		})
	}
}
