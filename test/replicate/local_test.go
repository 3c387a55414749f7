package replicate

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func TestLocalTarget_Replicates(t *testing.T) {
	meshtest.WithSecondPool(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		t := f.T
		_, err := a.AddTask(a.Ctx(), control.AddTask{
			Share: "photos", To: "nas-a", Pool: "tank", EverySeconds: 60,
		})
		meshtest.WantCode(t, err, problem.CodeSelfTarget)
		task := a.AddWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", EverySeconds: 60,
		})
		time.Sleep(30 * time.Second)
		a.Write("photos", map[string]string{"two": "2"})
		time.Sleep(2 * time.Minute)
		a.WantHistory(task, "1 full ok", "2 incremental ok")
		st := a.Overview()
		if len(st.Receive) != 1 || st.Receive[0].Name != "photos@nas-a" || st.Receive[0].Pool != "usb" ||
			len(st.Warnings) != 0 {
			t.Errorf("status: %+v, %+v", st.Receive, st.Warnings)
		}
	})
}

//test:full
func TestLocalTarget_RunsWhenDiskIsMounted(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithSecondPool(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		task := a.AddWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", EverySeconds: 3600,
		})
		time.Sleep(10 * time.Second)
		a.USB.Unmount(syscall.ENOENT)
		a.Write("photos", map[string]string{"two": "2"})
		time.Sleep(3 * time.Hour)
		a.WantState(task, control.StateLate, "pool usb is not mounted")
		a.USB.Unmount(nil)
		time.Sleep(15 * time.Second)
		a.WantHistory(task, "1 full ok", "2 incremental ok")
	})
}

func TestLocalTarget_RestoresSnapshot(t *testing.T) {
	meshtest.WithSecondPool(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		task := a.AddWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", EverySeconds: 60,
		})
		time.Sleep(30 * time.Second)
		old := a.SnapshotsOf()[0].Name
		a.Churn("photos", 5)
		if err := a.RestoreAs(control.RestoreShare{Share: task, As: "photos-then", At: old}); err != nil {
			f.T.Fatal(err)
		}
		if files, err := a.Fake.Files("photos-then"); err != nil || len(files) != 1 {
			f.T.Errorf("restored: %q, %v", files, err)
		}
	})
}

func TestLocalTarget_SlowDiskIsPrunedAfterEachRun(t *testing.T) {
	meshtest.WithSecondPool(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.USB.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpFind, Every: true, Pause: time.Second})
		a.AddWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", EverySeconds: 60, KeepTarget: "last=1",
		})
		time.Sleep(20 * time.Second)
		a.Churn("photos", 4)
		if log := a.Log.String(); strings.Contains(log, "replica not pruned") {
			f.T.Error("the end of a run interrupted retention")
		}
		replica, _, err := a.USB.Fake.Find(a.Ctx(), a.ID(), "photos")
		a.Check(err)
		if got := len(replica.Snapshots); got != 1 {
			f.T.Errorf("the disk has %d snapshots, want 1", got)
		}
	})
}

func TestLocalTarget_CopiesToReplacementDiskOnceAdopted(t *testing.T) {
	meshtest.WithSecondPool(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		t := f.T
		task := a.AddWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", EverySeconds: 60,
		})
		time.Sleep(10 * time.Second)
		a.Halt()
		a.USB = f.NewDisk("usb")
		a.Start()

		plan, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "usb", DryRun: true})
		announced := control.Fact{Name: "task", Text: phrase.Sprintf("%s would send all data to it again", task)}
		if err != nil || plan.Plan == nil || !slices.Contains(plan.Plan.Facts, announced) {
			t.Errorf("plan is %+v, %v", plan.Plan, err)
		}
		time.Sleep(3 * time.Minute)
		a.WantHistory(task, "1 full ok") // the old disk may come back
		a.WantFirstHint("sudo btrmesh pool adopt usb")
		a.WantSyncFailure("sudo btrmesh pool adopt usb")

		for _, unchanged := range []bool{false, true} {
			done, err := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "usb"})
			if err != nil || done.Unchanged != unchanged {
				t.Errorf("adopted: %+v, %v", done, err)
			}
		}
		time.Sleep(10 * time.Second)
		replica, found, err := a.USB.Fake.Find(a.Ctx(), a.Identity.ID().String(), "photos")
		if err != nil || !found {
			t.Fatalf("the new disk has no replica: %v", err)
		}
		files, err := a.USB.Fake.Files(replica.Path + "/" + replica.Snapshots[0].Dir + "/data")
		if err != nil || files["one"] != "1" {
			t.Errorf("the replica holds %v, %v", files, err)
		}
		meshtest.WantProtection("safe", a)
	})
}
