package mesh

import (
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func (m *member) wantLastRun(task, kind string, number uint64) {
	m.t.Helper()
	if last := m.last(task); last.Kind != kind || last.Number != number || last.Result != control.ResultOK {
		m.t.Errorf("history of %s: %v", task, m.history(task))
	}
}

func TestRenameTask_KeepsHistoryAndParent(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		before := a.history(task)
		_, err := a.RenameTask(a.ctx(), control.RenameTask{Task: task, Name: ".hidden"})
		wantCode(f.t, err, control.CodeBadName)
		_, err = a.RenameTask(a.ctx(), control.RenameTask{Task: task, Name: "offsite"})
		a.check(err)
		a.wantHistory("offsite", before...)
		a.wantHolds([]string{"offsite"})
		a.editEachMinute(1, 1)
		a.wantLastRun("offsite", "incremental", 2)
		b.wantVersions(a, "- 1")
	})
}

func TestArchiveTask_HidesItAndBlocksNothing(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
		_, err := a.ArchiveTask(a.ctx(), control.TaskRequest{Task: task})
		a.check(err)
		a.editEachMinute(1, 4)
		for _, m := range f.nodes {
			if st := m.overview(); len(st.Send)+len(st.MeshTasks)+len(st.Warnings) > 0 {
				f.t.Errorf("%s shows %+v", m.name, st)
			}
		}
		a.addWith(control.AddTask{Share: "photos", To: "nas-b:tank", Name: task, TaskSettings: control.TaskSettings{EverySeconds: 60}})
		time.Sleep(10 * time.Second)
		a.wantLastRun(task, "incremental", 2)
		a.wantLastRun(task+"-archived", "full", 1)
		b.wantVersions(a, "- 4")
		wantProtection("safe", a, b)
		_, err = a.EnableTask(a.ctx(), control.TaskRequest{Task: task + "-archived"})
		wantCode(f.t, err, control.CodeTaskExists)
	})
}

func TestAddTask_VerifiesByDefault(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, _ *member, task string) {
		a.newShare("music", nil)
		a.request(control.Change, "POST", "/v1/tasks", `{"share":"music","to":"NAS-B","every_seconds":60,"verify_every_seconds":0}`)
		if byDefault, off := a.shown(task).VerifyEverySeconds, a.shown("music").VerifyEverySeconds; byDefault != 30*86400 || off != 0 {
			f.t.Errorf("intervals %d and %d", byDefault, off)
		}
	})
}

func TestAddTask_DryRunWritesNothing(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		small(a)
		owner := a.volume.owner
		change, err := a.AddTask(a.ctx(), control.AddTask{
			Share: "photos", To: "nas-b", TaskSettings: control.TaskSettings{EverySeconds: 60}, Dry: control.Dry{DryRun: true},
		})
		a.check(err)
		if taken := a.fake.Calls(btrfstest.OpSnapshot); taken > 0 || a.volume.owner != owner || change.Plan.Task.EstimateBytes == nil {
			f.t.Errorf("%d snapshots, owner %q, preview %+v", taken, a.volume.owner, change.Plan.Task)
		}
	})
}
