package protect

import (
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/test/support/meshtest"
)

func TestDryRun_ChangesNothing(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.NewShare("music", map[string]string{"song": meshtest.Blob(1, 100_000)})
		snapshots := len(a.SnapshotsOf())
		dry := control.Dry{DryRun: true}
		add, err := a.AddTask(a.Ctx(), control.AddTask{
			Share: "music", To: "nas-b", Pool: "tank", EverySeconds: 60, Dry: dry,
		})
		if err != nil || add.Plan == nil || add.Task != nil || add.Plan.Task.Name != "music-nas-b" ||
			add.Plan.Refused != nil {
			t.Fatalf("add: %+v, %v", add, err)
		}
		if got := *add.Plan.Task.EstimateBytes; got < 100_000 || got > 110_000 {
			t.Errorf("estimate is %d bytes", got)
		}
		off, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task, Dry: dry})
		if err != nil || off.Plan == nil || off.Plan.Would.String() != "disable task photos-nas-b" {
			t.Errorf("disable: %+v, %v", off, err)
		}
		service, err := a.Service(a.Ctx(), control.SetService{On: false, Dry: dry})
		if err != nil || service.Plan == nil {
			t.Errorf("service: %+v, %v", service, err)
		}
		denied, err := b.DenyPool(b.Ctx(), control.DenyPool{Pool: "tank", Appliance: "nas-a", Dry: dry})
		if err != nil || denied.Plan == nil || denied.Replicas != 1 {
			t.Errorf("deny: %+v, %v", denied, err)
		}
		allowed, err := a.AllowPool(a.Ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b", Dry: dry})
		if err != nil || allowed.Plan == nil {
			t.Errorf("allow: %+v, %v", allowed, err)
		}
		time.Sleep(2 * time.Minute)
		a.WantHistory(task, "1 full ok")
		tasks, err := a.Tasks(a.Ctx(), control.TasksRequest{})
		if err != nil || len(tasks) != 1 || !tasks[0].Enabled || len(a.SnapshotsOf()) != snapshots {
			t.Errorf("tasks: %+v, %v, snapshots: %v", tasks, err, a.SnapshotsOf())
		}
		local, err := a.API.Pools(a.Ctx(), control.Where{})
		if err != nil || len(local) != 1 || len(local[0].ReceivesFrom) != 0 {
			t.Errorf("pools of nas-a: %+v, %v", local, err)
		}
	})
}

func TestDryRun_LeftoverSnapshotIsSweptAtStart(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		t := f.T
		time.Sleep(5 * time.Second)
		share, err := a.Fake.Share(a.Ctx(), "photos")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := a.Fake.Snapshot(a.Ctx(), share, pools.DryTask, time.Now().UTC()); err != nil {
			t.Fatal(err)
		}
		before := len(a.SnapshotsOf())
		a.Restart()
		left := a.SnapshotsOf()
		if len(left) != before-1 || left[0].HeldBy(pools.DryTask) {
			t.Errorf("%d snapshots of %d are left: %+v", len(left), before, left)
		}
	})
}

func TestDryRun_ReportsRefusal(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.NewShare("music", map[string]string{"song": meshtest.Blob(1, 1<<20)})
		b.Fake.Resize(1 << 20)
		add, err := a.AddTask(a.Ctx(), control.AddTask{
			Share: "music", To: "nas-b", Pool: "tank", EverySeconds: 60,
			DryRun: true,
		})
		if err != nil || add.Plan.Refused == nil || add.Plan.Refused.Code != problem.CodeNoSpace {
			t.Errorf("add: %+v, %v", add.Plan, err)
		}
		b.Fake.Resize(1 << 40)
	})
}

//test:race
func TestAddTask_RejectsInvalidRequests(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.NewShare("music", map[string]string{"album/song": "la"})
		good := control.AddTask{
			Share: "music", To: "nas-b", Pool: "tank", EverySeconds: 60,
		}
		for name, c := range map[string]struct {
			change func(*control.AddTask)
			code   string
		}{
			"too often":           {func(r *control.AddTask) { r.EverySeconds = 59 }, problem.CodeFrequencyTooSmall},
			"too seldom":          {func(r *control.AddTask) { r.EverySeconds = 1 << 40 }, problem.CodeUsage},
			"no such share":       {func(r *control.AddTask) { r.Share = "musik" }, problem.CodeShareNotFound},
			"a directory":         {func(r *control.AddTask) { r.Share = "music/album" }, problem.CodeNotASubvolume},
			"reserved directory":  {func(r *control.AddTask) { r.Share = ".btrmesh" }, problem.CodeUsage},
			"unknown source pool": {func(r *control.AddTask) { r.Share = "tonk:music" }, problem.CodeShareNotFound},
			"no such appliance":   {func(r *control.AddTask) { r.To = "nas-x" }, problem.CodeApplianceNotFound},
			"itself":              {func(r *control.AddTask) { r.To = "nas-a" }, problem.CodeSelfTarget},
			"unknown target pool": {func(r *control.AddTask) { r.Pool = "tonk" }, problem.CodePoolNotFound},
			"invalid retention":   {func(r *control.AddTask) { r.KeepTarget = "for=ever" }, problem.CodeUsage},
			"negative retention":  {func(r *control.AddTask) { r.KeepSource = -1 }, problem.CodeUsage},
			"invalid name":        {func(r *control.AddTask) { r.Name = "my task" }, problem.CodeBadName},
			"name in use":         {func(r *control.AddTask) { r.Name = "photos-nas-b" }, problem.CodeTaskExists},
			"duplicate task":      {func(r *control.AddTask) { r.Share = "photos" }, problem.CodeTaskExists},
		} {
			req := good
			c.change(&req)
			if _, err := a.AddTask(a.Ctx(), req); err == nil || problem.AsError(err).Code != c.code {
				t.Errorf("%s: error is %v, want %s", name, err, c.code)
			}
		}
		b.Halt()
		time.Sleep(time.Second)
		_, err := a.AddTask(a.Ctx(), good)
		meshtest.WantCode(t, err, problem.CodePeerUnreachable)
		b.Start()
	})
}
