package replicate

import (
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/state"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestSnapshot_SharedByTasksDueTogether(t *testing.T) {
	for name, n := range map[string]int{"two": 2, "three": 3} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithFanout(t, n, 60, meshtest.SmallShare, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
				time.Sleep(5 * time.Second)
				a.WantHolds(tasks)
				a.Write("photos", map[string]string{"two": "changed"})
				time.Sleep(time.Minute)
				a.WantHolds(tasks, tasks)
				for range 3 {
					a.Churn("photos", 1)
				}
				time.Sleep(30 * time.Second)
				a.WantHolds(tasks, tasks)
				for _, m := range to {
					m.WantReplicaOf(a, "photos")
				}
			})
		})
	}
}

//test:full
func TestSnapshot_BaseSurvivesPruningByOtherTasks(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithFanout(t, 2, 60, meshtest.SmallShare, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		t := f.T
		time.Sleep(5 * time.Second)
		to[1].Halt()
		a.Churn("photos", 4)
		held := a.SnapshotsOf()
		if first := held[0]; !slices.Equal(first.Tasks, tasks[1:]) {
			t.Errorf("the base of %s is held by %q", tasks[1], first.Tasks)
		}
		own := slices.DeleteFunc(held, func(s btrfs.Snapshot) bool { return !s.HeldBy(tasks[0]) })
		if len(own) != 2 {
			t.Errorf("%s holds %d snapshots, keeps 2", tasks[0], len(own))
		}
		to[1].Start()
		time.Sleep(3 * time.Minute)
		to[1].WantReplicaOf(a, "photos")
		if got := a.SentRuns(tasks[1])[len(a.SentRuns(tasks[1]))-1].Kind; got != state.Full {
			t.Errorf("the first run is %s", got)
		}
		for _, run := range a.SentRuns(tasks[1])[:3] {
			if run.Kind == state.Full {
				t.Errorf("run %d was full", run.Number)
			}
		}
	})
}

//test:full
func TestSnapshot_CrashNeitherLosesNorLeaks(t *testing.T) {
	for _, after := range []time.Duration{
		0, 2 * time.Millisecond, 10 * time.Millisecond, 3 * time.Second, 9 * time.Second,
	} {
		t.Run(after.String(), func(t *testing.T) {
			meshtest.WithFanout(t, 2, 60, func(a *meshtest.Member) {
				a.NewBigShare("photos")
				a.Volume.Slow(512 << 10)
			}, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
				time.Sleep(after)
				a.Crash()
				a.Start()
				time.Sleep(2 * time.Minute)
				for _, m := range to {
					m.WantReplicaOf(a, "photos")
				}
				a.Churn("photos", 3)
				time.Sleep(30 * time.Second)
				for _, task := range tasks {
					own := slices.DeleteFunc(a.SnapshotsOf(), func(s btrfs.Snapshot) bool { return !s.HeldBy(task) })
					if len(own) != 2 {
						f.T.Errorf("%s holds %d snapshots, keeps 2", task, len(own))
					}
				}
			})
		})
	}
}

func TestSnapshot_FailedHoldTakesNewSnapshot(t *testing.T) {
	meshtest.WithFanout(t, 2, 60, func(a *meshtest.Member) {
		meshtest.SmallShare(a)
		a.Fake.Inject(meshtest.Fault(btrfstest.OpHoldSnapshot))
	}, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		time.Sleep(5 * time.Second)
		for i, m := range to {
			m.WantReplicaOf(a, "photos")
			a.WantHistory(tasks[i], "1 full ok")
		}
	})
}
