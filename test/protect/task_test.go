package protect

import (
	"slices"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func TestAddTask_AcceptsAnyShareName(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		tasks := map[string]string{
			"a b": "a-b-nas-b", "Müller": "Muller-nas-b", "x/y": "x-y-nas-b", "a:b": "a-b-nas-b-2", "-rf": "rf-nas-b",
			"$(x)'": "x-nas-b",
		}
		shares := []string{"a b", "a:b", "Müller", "x/y", "-rf", "$(x)'"}
		for _, share := range shares {
			a.NewShare(share, map[string]string{"name": share})
			if got := a.Add(share, b, 60); got != tasks[share] {
				f.T.Errorf("the task of %q is called %s, want %s", share, got, tasks[share])
			}
		}
		time.Sleep(10 * time.Second)
		for _, share := range shares {
			b.WantReplicaOf(a, share)
		}
		for given, want := range map[string]string{
			"tank:a:b": "a:b", "x/y/": "x/y", "./-rf": "-rf", a.Fake.Path() + "/x/y": "x/y",
		} {
			if _, s, err := a.FindShare(a.Ctx(), given); err != nil || s.Name != want {
				f.T.Errorf("%s is %q (%v)", given, s.Name, err)
			}
		}
		_, _, err := a.FindShare(a.Ctx(), "caf\uFFFD")
		meshtest.WantCode(f.T, err, problem.CodeUsage)
	})
}

// The first replica keeps its name, and the second is prefixed with its source pool.
func TestAddTask_SameShareNameInTwoPools(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		t, a, b := f.T, f.Nodes[0], f.Nodes[1]
		a.Halt()
		a.USB = a.Cluster.NewDisk("old disk")
		a.Start()
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"in": "tank"})
		a.Add("photos", b, 60)
		if err := a.USB.Fake.CreateShare("photos"); err != nil {
			t.Fatal(err)
		}
		_, _, err := a.FindShare(a.Ctx(), "photos")
		meshtest.WantCode(t, err, problem.CodeAmbiguous)
		for share, want := range map[string]string{"tank:photos": "", "old disk:photos": "photos-nas-b-2"} {
			added, err := a.AddTask(a.Ctx(), control.AddTask{
				Share: share, To: "nas-b", Pool: "tank", EverySeconds: 60,
			})
			if want == "" {
				meshtest.WantCode(t, err, problem.CodeTaskExists)
			} else if err != nil || added.Task.Name != want {
				t.Errorf("%s: %+v, %v", share, added.Task, err)
			}
		}
		time.Sleep(130 * time.Second) // between two runs
		replicas, err := b.Replicas(b.Ctx(), control.Where{})
		var names []string
		for _, r := range replicas {
			names = append(names, r.Name)
		}
		if want := []string{"old disk:photos@nas-a", "photos@nas-a"}; err != nil || !slices.Equal(names, want) {
			t.Errorf("replicas are %q (%v), want %q", names, err, want)
		}
	})
}

func TestRenameTask_KeepsHistoryAndParent(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		before := a.RunLog(task)
		_, err := a.RenameTask(a.Ctx(), control.RenameTask{Task: task, Name: ".hidden"})
		meshtest.WantCode(f.T, err, problem.CodeBadName)
		_, err = a.RenameTask(a.Ctx(), control.RenameTask{Task: task, Name: "offsite"})
		a.Check(err)
		a.WantHistory("offsite", before...)
		a.WantHolds([]string{"offsite"})
		a.EditEachMinute(1, 1)
		a.WantLastRun("offsite", "incremental", 2)
		b.WantVersions(a, "- 1")
	})
}

func TestArchiveTask_HidesItAndBlocksNothing(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: task})
		a.Check(err)
		a.EditEachMinute(1, 4)
		for _, m := range f.Nodes {
			if st := m.Overview(); len(st.Send)+len(st.MeshTasks)+len(st.Warnings) > 0 {
				f.T.Errorf("%s shows %+v", m.Name, st)
			}
		}
		a.AddWith(control.AddTask{Share: "photos", To: "nas-b:tank", Name: task, EverySeconds: 60})
		time.Sleep(10 * time.Second)
		a.WantLastRun(task, "incremental", 2)
		a.WantLastRun(task+"-archived", "full", 1)
		b.WantVersions(a, "- 4")
		meshtest.WantProtection("safe", a, b)
		_, err = a.EnableTask(a.Ctx(), control.TaskRequest{Task: task + "-archived"})
		meshtest.WantCode(f.T, err, problem.CodeTaskExists)
	})
}

func TestAddTask_VerifiesByDefault(t *testing.T) {
	meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		a.NewShare("music", nil)
		a.Request(control.Change, "POST", "/v1/tasks", `{"share":"music","to":"NAS-B","every_seconds":60,"verify_every_seconds":0}`)
		if byDefault, off := a.Shown(task).VerifyEverySeconds, a.Shown("music").VerifyEverySeconds; byDefault != 30*86400 || off != 0 {
			f.T.Errorf("intervals %d and %d", byDefault, off)
		}
	})
}

func TestAddTask_DryRunWritesNothing(t *testing.T) {
	meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		meshtest.SmallShare(a)
		owner := a.Volume.Owner
		change, err := a.AddTask(a.Ctx(), control.AddTask{
			Share: "photos", To: "nas-b", EverySeconds: 60, DryRun: true,
		})
		a.Check(err)
		if taken := a.Fake.Calls(btrfstest.OpSnapshot); taken > 0 || a.Volume.Owner != owner || change.Plan.Task.EstimateBytes == nil {
			f.T.Errorf("%d snapshots, owner %q, preview %+v", taken, a.Volume.Owner, change.Plan.Task)
		}
	})
}
