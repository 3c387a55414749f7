package mesh

import (
	"io/fs"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func TestStatus_UnpluggedDiskIsOffline(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		a.halt()
		a.usb = newVolume(btrfstest.NewFake("usb"))
		a.autoPools = true
		a.start()
		small(a)
		name := a.addWith(control.AddTask{Share: "photos", To: a.name, Pool: "usb", TaskSettings: control.TaskSettings{EverySeconds: 86400}})
		time.Sleep(time.Minute)
		wantProtection("safe", a)

		a.usb.unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		wantProtection("offline", a)
		a.restart()
		time.Sleep(time.Minute)
		wantProtection("offline", a)
		a.wantCondition("replica.missing", false)

		_, err := a.ArchiveTask(a.ctx(), control.TaskRequest{Task: name})
		a.check(err)
		time.Sleep(2 * time.Minute)
		wantProtection("", a)
	})
}
