package restore

import (
	"encoding/json"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// reinstall gives a target a new system, after it has been off for two hours.
func reinstall(a, b *meshtest.Member) {
	b.Halt()
	meshtest.Pause(2*time.Hour, a)
	b.Reinstall()
	time.Sleep(time.Minute)
}

func TestReplace_ReinstalledTargetKeepsTasksAndHistory(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		meshtest.Allow(t, b, control.AllowPool{QuotaBytes: 1 << 30, MinKeepSeconds: 86400})
		_, err := a.SetLimit(a.Ctx(), control.SetLimit{Appliance: "nas-b", LimitBytesPerSecond: 5 << 20})
		a.Check(err)
		a.SetKeep("docs-nas-b", 3, "last=500")
		first := b.NewestName(a, "docs")
		time.Sleep(time.Minute)
		a.Write("docs", map[string]string{"letter": "the second draft"})
		a.WantSynced()

		reinstall(a, b)
		if len(a.HintsWith("sudo btrmesh appliance replace nas-b")) == 0 {
			t.Errorf("no hint names the command: %+v", a.Overview().Warnings)
		}
		b.SucceedItself(a)

		wantIncremental(a, b, "photos-nas-b")
		a.WantTasks("docs-nas-b photos-nas-b photos-raw-nas-b")
		wantStored(a, "docs/letter", first, "good")
		time.Sleep(2 * time.Minute)
		a.WantQuiet()
		b.WantQuiet()
		pools, err := b.LocalPools(b.Ctx())
		b.Check(err)
		if g := pools[0].ReceivesFrom[0]; g.QuotaBytes == nil || *g.QuotaBytes != 1<<30 || g.MinKeepSeconds == nil || *g.MinKeepSeconds != 86400 {
			t.Errorf("the grant is %+v", g)
		}
		successor, err := a.ShowAppliance(a.Ctx(), control.ApplianceRequest{Appliance: "nas-b"})
		a.Check(err)
		if limit := successor.LimitBytesPerSecond; limit == nil || *limit != 5<<20 {
			t.Errorf("the limit is %v", limit)
		}
	})
}

//test:full
func TestReplace_BothDirectionsContinue(t *testing.T) {
	for _, disk := range []string{"kept", "new"} {
		t.Run(disk, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				a.Grant(b)
				b.NewShare("music", map[string]string{"song": "good"})
				b.ProtectAll()
				time.Sleep(2 * time.Minute)
				if disk == "new" {
					b.SwapDisk()
				}
				reinstall(a, b)
				b.SucceedItself(a)

				b.WantFile("music", "song", "good")
				b.Write("music", map[string]string{"later": "new"})
				b.WantSynced()
				a.WantFile(a.NewestPath("music@nas-b"), "later", "new")
				a.WantSynced()
				b.WantFile(b.NewestPath("photos/raw@nas-a"), "two", "good")
				a.WantTasks("docs-nas-b photos-nas-b photos-raw-nas-b")
				time.Sleep(2 * time.Minute)
				a.WantQuiet()
				b.WantQuiet()
			})
		})
	}
}

//test:full
func TestReplace_RevivesTheTasksThatAPolicyArchivedMeanwhile(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		meshtest.SmallShare(a)
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("nas-b", "usb"))
		a.WantSynced()
		_, err := a.EditTask(a.Ctx(), control.EditTask{Task: "photos-nas-b", Set: json.RawMessage(`{"every_seconds": 600}`)})
		a.Check(err)

		reinstall(a, b)
		b.SucceedItself(a)
		wantIncremental(a, b, "photos-nas-b")
		tasks, err := a.Tasks(a.Ctx(), control.TasksRequest{Enabled: true})
		a.Check(err)
		if len(tasks) != 2 || tasks[0].EverySeconds != 600 {
			t.Errorf("the tasks are %+v", tasks)
		}
		time.Sleep(2 * time.Minute)
		a.WantQuiet()
	})
}

func TestRecover_GrantsNothingToAMemberThatWasNotNamed(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		_, err := b.DenyPool(b.Ctx(), control.DenyPool{Pool: "tank", Appliance: "nas-a"})
		b.Check(err)
		b.MustRecover(everything)
		a.Write("docs", map[string]string{"later": "new"})
		a.WantSyncFailure("tank")
	})
}
