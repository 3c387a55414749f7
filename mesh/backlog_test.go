package mesh

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// editEachMinute writes the versions first to last of a file, one per minute.
func (m *member) editEachMinute(first, last int) {
	for i := first; i <= last; i++ {
		m.write("photos", map[string]string{"diary": fmt.Sprint(i)})
		time.Sleep(time.Minute)
	}
}

// wantVersions checks the file that editEachMinute wrote in each snapshot of the replica, in commit order.
func (m *member) wantVersions(source *member, want string) {
	m.t.Helper()
	var got []string
	for _, snap := range m.committed(source, "photos") {
		files, err := m.fake.FilesOf(snap.UUID)
		m.check(err)
		got = append(got, cmp.Or(files["diary"], "-"))
	}
	if strings.Join(got, " ") != want {
		m.t.Errorf("the replica has the versions %v, want %s", got, want)
	}
}

func (m *member) set(task, patch string) control.TaskChange {
	m.t.Helper()
	return m.edit(control.EditTask{Task: task, Set: []byte(patch)})
}

func TestBacklog_IsSentOldestFirst(t *testing.T) {
	for name, block := range map[string]func(a, b *member, task string) (unblock func()){
		"target offline": func(_, b *member, _ string) func() {
			b.halt()
			return b.start
		},
		"window closed": func(a, _ *member, task string) func() {
			a.set(task, `{"window":"12:00-12:01"}`)
			return func() { a.set(task, `{"window":""}`) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
				unblock := block(a, b, task)
				time.Sleep(30 * time.Second)
				a.editEachMinute(1, 4)
				a.restart()
				time.Sleep(2 * time.Minute)
				unblock()
				time.Sleep(90 * time.Second)
				b.wantVersions(a, "- 1 2 3 4")
				a.wantHolds([]string{task}, []string{task})
				wantProtection("safe", a, b)
			})
		})
	}
}

func TestBacklog_IsThinnedByTargetPolicy(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"window":"12:00-12:01","keep_target":"3"}`)
		a.editEachMinute(1, 8)
		wantKept(a, b, 4, 1)
		a.set(task, `{"window":""}`)
		time.Sleep(time.Minute)
		b.wantVersions(a, "6 7 8")
	})
}

func TestBacklog_YieldsToLowSpace(t *testing.T) {
	pairWithTask(t, 60, func(_ *cluster, a, b *member, task string) {
		a.set(task, `{"window":"12:00-12:01"}`)
		a.write("photos", map[string]string{"big": blob(1, 1<<20)})
		a.editEachMinute(1, 6)
		space, err := a.fake.Space()
		a.check(err)
		a.fake.Resize((space.Total - space.Free) * 101 / 100)
		a.editEachMinute(7, 7)
		wantKept(a, b, 5, 1)
		a.wantMention("unsent snapshots are deleted")
	})
}

func TestBacklog_OversizeSnapshotDoesNotBlockTheShare(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		allow(f.t, b, control.AllowPool{QuotaBytes: 256 << 10})
		a.write("photos", map[string]string{"big": blob(1, 1<<20)})
		a.editEachMinute(1, 2)
		a.write("photos", map[string]string{"big": "small"})
		a.editEachMinute(3, 3)
		time.Sleep(time.Minute)
		b.wantVersions(a, "- 3")
		if got := a.keptBy("photos"); !strings.Contains(got, "not sent") {
			f.t.Errorf("the skipped snapshots are gone: %s", got)
		}
	})
}

func TestLocalOnly_KeepsHistoryButIsNeverSafe(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		small(a)
		task := a.addWith(control.AddTask{
			Share: "photos", LocalOnly: true, TaskSettings: control.TaskSettings{EverySeconds: 60, KeepSourcePolicy: "last=2,daily=7"},
		})
		time.Sleep(time.Second)
		a.editEachMinute(1, 5)
		time.Sleep(2 * time.Minute)
		a.wantKeptBy("photos", "nas-a: last, daily | nas-a: last | nas-a: oldest")
		if st := a.overview(); st.Verdict.Text != "nothing is replicated yet" || len(st.Verdict.WithoutTask) != 1 || st.Exit() != 0 {
			f.t.Errorf("verdict %+v, warnings %+v", st.Verdict, st.Warnings)
		}
		a.check(a.restoreFromTask(control.RestoreTask{Task: task, Snapshot: "150s ago", As: "old"}))
		a.wantFile("old", "diary", "4")
	})
}

func TestSchedule_Calendar(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		a.set(task, `{"schedule":"3,5 * * * *"}`)
		a.editEachMinute(1, 7)
		b.wantVersions(a, "- 3 5")
		wantProtection("safe", a, b)
		if got := a.set(task, `{"every_seconds":120}`).Task; got.Schedule != "" || got.EverySeconds != 120 {
			f.t.Errorf("an interval did not replace the schedule: %+v", got.TaskSettings)
		}
	})
}
