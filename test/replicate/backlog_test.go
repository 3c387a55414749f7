package replicate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestBacklog_IsSentOldestFirst(t *testing.T) {
	for name, block := range map[string]func(a, b *meshtest.Member, task string) (unblock func()){
		"target offline": func(_, b *meshtest.Member, _ string) func() {
			b.Halt()
			return b.Start
		},
		"window closed": func(a, _ *meshtest.Member, task string) func() {
			a.Set(task, `{"window":"12:00-12:01"}`)
			return func() { a.Set(task, `{"window":""}`) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
				unblock := block(a, b, task)
				time.Sleep(30 * time.Second)
				a.EditEachMinute(1, 4)
				a.Restart()
				time.Sleep(2 * time.Minute)
				unblock()
				time.Sleep(90 * time.Second)
				b.WantVersions(a, "- 1 2 3 4")
				a.WantHolds([]string{task}, []string{task})
				meshtest.WantProtection("safe", a, b)
			})
		})
	}
}

func TestBacklog_IsThinnedByTargetPolicy(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"window":"12:00-12:01","keep_target":"3"}`)
		a.EditEachMinute(1, 8)
		meshtest.WantKept(a, b, 4, 1)
		a.Set(task, `{"window":""}`)
		time.Sleep(time.Minute)
		b.WantVersions(a, "6 7 8")
	})
}

//test:race
func TestBacklog_YieldsToLowSpace(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"window":"12:00-12:01"}`)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		a.EditEachMinute(1, 6)
		space, err := a.Fake.Space()
		a.Check(err)
		a.Fake.Resize((space.Total - space.Free) * 101 / 100)
		a.EditEachMinute(7, 7)
		meshtest.WantKept(a, b, 5, 1)
		a.WantMention("unsent snapshots are deleted")
	})
}

//test:race
func TestBacklog_OversizeSnapshotDoesNotBlockTheShare(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		meshtest.Allow(f.T, b, control.AllowPool{QuotaBytes: 256 << 10})
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		a.EditEachMinute(1, 2)
		a.Write("photos", map[string]string{"big": "small"})
		a.EditEachMinute(3, 3)
		time.Sleep(time.Minute)
		b.WantVersions(a, "- 3")
		if got := a.KeptBy("photos"); !strings.Contains(got, "not sent") {
			f.T.Errorf("the skipped snapshots are gone: %s", got)
		}
	})
}

//test:race
func TestLocalOnly_KeepsHistoryButIsNeverSafe(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		meshtest.SmallShare(a)
		task := a.AddWith(control.AddTask{
			Share: "photos", LocalOnly: true, EverySeconds: 60, KeepSourcePolicy: "last=2,daily=7",
		})
		time.Sleep(time.Second)
		a.EditEachMinute(1, 5)
		time.Sleep(2 * time.Minute)
		a.WantKeptBy("photos", "nas-a: last, daily | nas-a: last | nas-a: oldest")
		if st := a.Overview(); st.Verdict.Text != "nothing is replicated yet" || len(st.Verdict.WithoutTask) != 1 || st.Exit() != 0 {
			f.T.Errorf("verdict %+v, warnings %+v", st.Verdict, st.Warnings)
		}
		a.Check(a.RestoreAs(control.RestoreShare{Share: task, At: "150s ago", As: "old"}))
		a.WantFile("old", "diary", "4")
	})
}

func TestSchedule_Calendar(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Set(task, `{"schedule":"3,5 * * * *"}`)
		a.EditEachMinute(1, 7)
		b.WantVersions(a, "- 3 5")
		meshtest.WantProtection("safe", a, b)
		if got := a.Set(task, `{"every_seconds":120}`).Task; got.Schedule != "" || got.EverySeconds != 120 {
			f.T.Errorf("an interval did not replace the schedule: %+v", got.TaskSettings)
		}
	})
}

func TestSet_SendsAPartThatWasSnapshottedDuringItsOwnRun(t *testing.T) {
	meshtest.WithHandMadeTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		time.Sleep(time.Minute)
		b.Volume.SlowCommits(20 * time.Second)
		a.Write("photos/raw", map[string]string{"one": "2"})
		_, err := a.RunTask(a.Ctx(), control.RunTask{Task: "photos-raw-nas-b"})
		a.Check(err)
		time.Sleep(5 * time.Second)

		a.Write("photos", map[string]string{"outer": "2"})
		_, err = a.RunTask(a.Ctx(), control.RunTask{Task: "photos-nas-b"})
		a.Check(err)
		time.Sleep(2 * time.Minute)

		newest := b.NewestName(a, "photos")
		a.ReplaceDisk()
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", At: newest, As: "then"}))
		a.WantFile("then", "outer", "2")
		a.WantFile("then/raw", "one", "2")
	})
}

// The outer run finds no change while the inner run takes a snapshot of the whole set.
//
//test:full
//test:race
func TestSet_SimultaneousRunsSendTheOuterSnapshot(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
			Name: "everything", All: true, To: []string{b.Name}, Set: task.Patch{EverySeconds: new(int64(meshtest.Daily))},
		})
		a.Check(err)
		time.Sleep(time.Minute + 300*time.Millisecond)
		for i := range 20 {
			a.Write("photos/raw", map[string]string{"negative": fmt.Sprint("version ", i)})
			a.Trigger("photos-nas-b", false)
			time.Sleep(time.Minute)
			outer := b.Committed(a, "photos")
			inner := b.Committed(a, "photos/raw")
			if got, want := outer[len(outer)-1].Dir, inner[len(inner)-1].Dir; got != want {
				a.T.Fatalf("after edit %d, the newest snapshot of photos is %s and that of raw is %s", i, got, want)
			}
		}
	})
}
