package mesh

import (
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// withSecondPool runs test on one unpaired appliance that has a second pool, "usb".
func withSecondPool(t *testing.T, test func(f *cluster, a *member)) {
	t.Helper()
	withUncheckedCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		a.halt()
		a.usb = newVolume(btrfstest.NewFake("usb"))
		a.start()
		a.newShare("photos", map[string]string{"one": "1"})
		test(f, a)
	})
}

func TestLocalTarget_Replicates(t *testing.T) {
	withSecondPool(t, func(f *cluster, a *member) {
		t := f.t
		_, err := a.AddTask(a.ctx(), control.AddTask{
			Share: "photos", To: "nas-a", Pool: "tank", TaskSettings: control.TaskSettings{EverySeconds: 60},
		})
		wantCode(t, err, control.CodeSelfTarget)
		task := a.addWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", TaskSettings: control.TaskSettings{EverySeconds: 60},
		})
		time.Sleep(30 * time.Second)
		a.write("photos", map[string]string{"two": "2"})
		time.Sleep(2 * time.Minute)
		a.wantHistory(task, "1 full ok", "2 incremental ok")
		st := a.overview()
		if len(st.Receive) != 1 || st.Receive[0].Name != "photos@nas-a" || st.Receive[0].Pool != "usb" ||
			len(st.Warnings) != 0 {
			t.Errorf("status: %+v, %+v", st.Receive, st.Warnings)
		}
	})
}

func TestLocalTarget_RunsWhenDiskIsMounted(t *testing.T) {
	skipIfRace(t)
	withSecondPool(t, func(f *cluster, a *member) {
		task := a.addWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", TaskSettings: control.TaskSettings{EverySeconds: 3600},
		})
		time.Sleep(10 * time.Second)
		a.usb.unmount(syscall.ENOENT)
		a.write("photos", map[string]string{"two": "2"})
		time.Sleep(3 * time.Hour)
		a.wantState(task, control.StateLate, "pool usb is not mounted")
		a.usb.unmount(nil)
		time.Sleep(15 * time.Second)
		a.wantHistory(task, "1 full ok", "2 incremental ok")
	})
}

func TestLocalTarget_RestoresSnapshot(t *testing.T) {
	withSecondPool(t, func(f *cluster, a *member) {
		task := a.addWith(control.AddTask{
			Share: "photos", To: "nas-a", Pool: "usb", TaskSettings: control.TaskSettings{EverySeconds: 60},
		})
		time.Sleep(30 * time.Second)
		old := a.snapshots()[0].Name
		a.churn("photos", 5)
		if err := a.restoreFromTask(control.RestoreTask{Task: task, As: "photos-then", Snapshot: old}); err != nil {
			f.t.Fatal(err)
		}
		if files, err := a.fake.Files("photos-then"); err != nil || len(files) != 1 {
			f.t.Errorf("restored: %q, %v", files, err)
		}
	})
}
