package replicate

import (
	"slices"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// sends returns the number of btrfs sends that m has started.
func sends(m *meshtest.Member) int { return m.Fake.Calls(btrfstest.OpSend) }

// wantTogether checks which tasks shared a stream with the newest run of task.
func wantTogether(m *meshtest.Member, task string, want ...string) {
	m.T.Helper()
	if got := m.Last(task).Together; !slices.Equal(got, want) {
		m.T.Errorf("%s was sent with %q, want %q", task, got, want)
	}
}

// withoutTask returns a copy of tasks without task.
func withoutTask(tasks []string, task string) []string {
	return slices.DeleteFunc(slices.Clone(tasks), func(t string) bool { return t == task })
}

//test:full
func TestFanout_ReadsShareOnce(t *testing.T) {
	for name, n := range map[string]int{"two": 2, "three": 3} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithFanout(t, n, 60, meshtest.ThrottledShare(256<<10), func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
				t := f.T
				time.Sleep(12 * time.Second)
				for i, m := range to {
					m.WantReplicaOf(a, "photos")
					wantTogether(a, tasks[i], withoutTask(tasks, tasks[i])...)
				}
				if got := sends(a); got != 1 {
					t.Errorf("the full snapshot was sent %d times", got)
				}
				a.Write("photos", map[string]string{"a": meshtest.Blob(3, 1<<19)})
				time.Sleep(time.Minute)
				for i, m := range to {
					m.WantReplicaOf(a, "photos")
					a.WantHistory(tasks[i], "1 full ok", "2 incremental ok")
				}
				if got := sends(a); got != 2 {
					t.Errorf("%d sends after the incremental ones, want 2", got)
				}
			})
		})
	}
}

func TestFanout_DifferentBasesUseSeparateSends(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		t := f.T
		a.NewBigShare("photos")
		first := a.Add("photos", b, 60)
		time.Sleep(5 * time.Second)
		a.Write("photos", map[string]string{"a": "changed"})
		second := a.Add("photos", c, 60)
		a.Trigger(first, false)
		time.Sleep(10 * time.Second)
		b.WantReplicaOf(a, "photos")
		c.WantReplicaOf(a, "photos")
		if a.SentRuns(first)[0].Kind == a.SentRuns(second)[0].Kind {
			t.Errorf("both are %s", a.SentRuns(first)[0].Kind)
		}
		wantTogether(a, second)
		a.Write("photos", map[string]string{"a": "changed again"})
		for _, task := range []string{first, second} {
			if _, err := a.RunTask(a.Ctx(), control.RunTask{Task: task}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos")
		c.WantReplicaOf(a, "photos")
	})
}

// withHalfSentFanout calls test halfway through sending a snapshot to n targets.
func withHalfSentFanout(t *testing.T, n int, test func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string)) {
	t.Helper()
	meshtest.WithFanout(t, n, 60, meshtest.ThrottledShare(256<<10), func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		time.Sleep(5 * time.Second)
		for _, task := range tasks {
			if got := a.Run(state.Send, task, 1).State; got != state.Sending {
				f.T.Fatalf("the run of %s is %s", task, got)
			}
		}
		test(f, a, to, tasks)
	})
}

func TestFanout_SurvivesCancelledRun(t *testing.T) {
	withHalfSentFanout(t, 3, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		if _, err := a.CancelTask(a.Ctx(), control.CancelTask{Task: tasks[0]}); err != nil {
			f.T.Fatal(err)
		}
		time.Sleep(time.Second)
		a.WantHistory(tasks[0], "1 full cancelled")
		meshtest.WantOthersSucceeded(f, a, to, tasks)
		if got := sends(a); got != 1 {
			f.T.Errorf("%d sends", got)
		}
		meshtest.WantRecovered(f.T, a, to[0])
	})
}

func TestFanout_SurvivesDisabledTask(t *testing.T) {
	meshtest.SkipIfRace(t)
	withHalfSentFanout(t, 2, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		if _, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: tasks[0]}); err != nil {
			f.T.Fatal(err)
		}
		meshtest.WantOthersSucceeded(f, a, to, tasks)
		a.Churn("photos", 3)
		time.Sleep(20 * time.Second)
		to[1].WantReplicaOf(a, "photos")
	})
}

//test:full
func TestFanout_SurvivesTargetCrash(t *testing.T) {
	meshtest.SkipIfRace(t)
	withHalfSentFanout(t, 3, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		to[0].Crash()
		time.Sleep(30 * time.Second)
		meshtest.WantOthersSucceeded(f, a, to, tasks)
		to[0].Start()
		meshtest.WantRecovered(f.T, a, to[0])
	})
}

func TestFanout_SurvivesRefusal(t *testing.T) {
	meshtest.WithFanout(t, 2, 60, func(a *meshtest.Member) {
		meshtest.ThrottledShare(256 << 10)(a)
		a.Cluster.Nodes[1].Fake.Resize(1 << 20)
	}, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		time.Sleep(3 * time.Second)
		a.WantFailure(tasks[0], problem.CodeNoSpace, "") // before the retry
		meshtest.WantOthersSucceeded(f, a, to, tasks)
		to[0].Fake.Resize(1 << 40)
		meshtest.WantRecovered(f.T, a, to[0])
	})
}

func TestFanout_SurvivesTargetRemoval(t *testing.T) {
	withHalfSentFanout(t, 2, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		a.Remove(to[0])
		meshtest.WantOthersSucceeded(f, a, to, tasks)
	})
}

func TestFanout_OfflineTargetCausesNoDelay(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithCluster(t, 3, func(f *meshtest.Cluster) {
		a, to := f.Nodes[0], f.Nodes[1:]
		for _, m := range to {
			meshtest.PairNodes(a, m)
		}
		meshtest.SmallShare(a)
		tasks := a.AddAll("photos", to, 60)
		time.Sleep(5 * time.Second)
		to[0].Halt()
		time.Sleep(30 * time.Second)
		a.Write("photos", map[string]string{"one": "changed"})
		time.Sleep(2 * time.Minute)
		for _, run := range a.SentRuns(tasks[1]) {
			if took := run.Ended.Sub(run.Started); took > 3*time.Second {
				f.T.Errorf("run %d of %s took %s", run.Number, tasks[1], took)
			}
		}
		to[1].WantReplicaOf(a, "photos")
		to[0].Start()
		time.Sleep(time.Minute)
		to[0].WantReplicaOf(a, "photos")
	})
}

//test:full
func TestFanout_RecoversFromSourceCrash(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithFanout(t, 2, 60, func(a *meshtest.Member) {
		meshtest.ThrottledShare(256 << 10)(a)
		for _, m := range a.Cluster.Nodes {
			checkpointed(m)
		}
	}, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		time.Sleep(5 * time.Second)
		a.Crash()
		a.Start()
		time.Sleep(time.Minute)
		for _, m := range to {
			meshtest.WantRecovered(f.T, a, m)
		}
		time.Sleep(time.Minute)
		a.WantHolds(tasks)
	})
}

func TestFanout_LaterTaskSendsSeparately(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		meshtest.ThrottledShare(256 << 10)(a)
		first := a.Add("photos", b, 60)
		time.Sleep(3 * time.Second)
		second := a.Add("photos", c, 60)
		time.Sleep(15 * time.Second)
		a.WantHistory(first, "1 full ok")
		a.WantHistory(second, "1 full ok")
		wantTogether(a, first)
		wantTogether(a, second)
		b.WantReplicaOf(a, "photos")
		c.WantReplicaOf(a, "photos")
	})
}

//test:full
func TestFanout_SurvivesLongTargetOutage(t *testing.T) {
	meshtest.SkipIfRace(t)
	withHalfSentFanout(t, 3, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		f.Cut(a, to[0])
		a.Volume.Slow(0)
		a.Churn("photos", 10)
		for i, m := range to[1:] {
			m.WantReplicaOf(a, "photos")
			for _, r := range a.SentRuns(tasks[i+1]) {
				if took := r.Ended.Sub(r.Started); r.State != state.Done || r.Number > 1 && took > 3*time.Second {
					f.T.Errorf("run %d of %s is %s after %s", r.Number, tasks[i+1], r.State, took)
				}
			}
			if got := len(a.SentRuns(tasks[i+1])); got < 10 {
				f.T.Errorf("%d runs of %s", got, tasks[i+1])
			}
		}
		f.DropPackets(nil)
		time.Sleep(2 * time.Minute)
		to[0].WantReplicaOf(a, "photos")
		if got := a.Last(tasks[0]).Result; got != control.ResultOK && got != control.ResultUnchanged {
			f.T.Errorf("runs of %s: %q", tasks[0], a.RunLog(tasks[0]))
		}
	})
}

// The share is larger than the buffer that a feed keeps for a slow session.
//
//test:full
func TestFanout_SlowTargetContinuesSeparately(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithFanout(t, 2, 600, func(a *meshtest.Member) {
		a.NewShare("photos", map[string]string{"a": meshtest.Blob(1, 96<<20)})
		a.Volume.Slow(24 << 20)
		a.Cluster.Nodes[2].Volume.Slow(512 << 10)
	}, func(f *meshtest.Cluster, a *meshtest.Member, to []*meshtest.Member, tasks []string) {
		t := f.T
		time.Sleep(20 * time.Second)
		to[0].WantReplicaOf(a, "photos")
		a.WantHistory(tasks[0], "1 full ok")
		time.Sleep(5 * time.Minute)
		to[1].WantReplicaOf(a, "photos")
		a.WantHistory(tasks[1], "1 full paused", "2 full ok")
		to[1].WantReceived("photos@nas-a", "1 full paused", "2 full ok")
		if got := a.Fake.Calls(btrfstest.OpSend); got != 2 {
			t.Errorf("%d sends", got)
		}
	})
}
