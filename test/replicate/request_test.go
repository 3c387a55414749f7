package replicate

import (
	"context"
	"slices"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// requestTree requests a run of photos-nas-b and returns the runs of its nested subvolumes.
func requestTree(m *meshtest.Member) []control.RunStarted {
	m.T.Helper()
	started, err := m.RunTask(m.Ctx(), control.RunTask{Task: "photos-nas-b"})
	m.Check(err)
	if len(started.Nested) == 0 {
		m.T.Fatal("the answer lists no nested runs")
	}
	return started.Nested
}

func followRun(m *meshtest.Member, r control.RunStarted) error {
	ctx, cancel := context.WithTimeout(m.Ctx(), time.Minute)
	defer cancel()
	return m.FollowRun(ctx, control.FollowRun{Task: r.Task, Run: r.Run}, func(control.Run) error { return nil })
}

//test:full
func TestRunTask_ListsTheRunsOfNestedSubvolumes(t *testing.T) {
	for name, byPolicy := range map[string]bool{"policy": true, "tasks": false} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithTree(t, byPolicy, func(_ *meshtest.Cluster, a, b, _ *meshtest.Member) {
				a.WriteTree("2")
				for _, r := range requestTree(a) {
					a.Check(followRun(a, r))
				}
				b.WantFile(b.NewestPath("photos/raw@nas-a"), "version", "/raw2")
				b.WantFile(b.NewestPath("photos/raw/2026@nas-a"), "version", "/raw/20262")
			})
		})
	}
}

func TestRunTask_LeavesOutDeletedSubvolume(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, _, _ *meshtest.Member) {
		a.DeleteShares("photos/raw/2026")
		var names []string
		for _, r := range requestTree(a) {
			names = append(names, r.Task)
		}
		if !slices.Equal(names, []string{"photos-raw-nas-b"}) {
			f.T.Errorf("the nested runs are %q", names)
		}
	})
}

func TestFollowRun_EndsIfTheTaskIsDisabledBeforeItStarts(t *testing.T) {
	meshtest.WithTree(t, false, func(_ *meshtest.Cluster, a, _, _ *meshtest.Member) {
		a.Set("photos-raw-nas-b", `{"window":"22:00-23:00"}`)
		queued := requestTree(a)[0]
		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: queued.Task})
		a.Check(err)
		meshtest.WantCode(a.T, followRun(a, queued), problem.CodeTaskDisabled)
	})
}

// The scheduler registers a run just before it reads the run's number.
func TestRunTask_WhileRunHasNoNumber(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		record := state.Run{
			Side: state.Send, State: state.Planned,
			Task: task,
		}
		starting := runs.New(a.Store, a.Engine.Log, record, func(error) {})
		if !a.Engine.Runs.Add(starting) {
			f.T.Fatal("the first run has not ended")
		}
		defer a.Engine.Runs.Remove(starting)

		if started, err := a.RunTask(a.Ctx(), control.RunTask{Task: task}); err != nil || started.Run != 2 {
			f.T.Errorf("requested run %d, want 2: %v", started.Run, err)
		}
		if cancelled, err := a.CancelTask(a.Ctx(), control.CancelTask{Task: task}); err != nil || cancelled.Run != 2 {
			f.T.Errorf("cancelled run %d, want 2: %v", cancelled.Run, err)
		}
	})
}

func TestRun_FulfilsRequestFromBeforeClockWasSetBack(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		meshtest.SmallShare(a)
		name := a.Add("photos", b, 3600)
		time.Sleep(10 * time.Second)

		a.Write("photos", map[string]string{"one": "newer"})
		a.Update(func(tx *state.Tx) error {
			return tx.ChangeTask(name, func(t *state.Task) { t.RunRequested = time.Now().AddDate(2, 0, 0) })
		})
		before := a.Fake.Calls(btrfstest.OpGeneration)
		a.Set(name, `{"keep_target":"9"}`) // wakes the scheduler
		time.Sleep(2 * time.Second)

		b.WantFile(b.NewestPath("photos@nas-a"), "one", "newer")
		if checks := a.Fake.Calls(btrfstest.OpGeneration) - before; checks > 10 {
			f.T.Errorf("the share was checked %d times in two seconds; the task runs in a loop", checks)
		}
	})
}
