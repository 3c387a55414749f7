package protect

import (
	"io/fs"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestDisk_MountedWithSubvolIsNotAway(t *testing.T) {
	for name, setup := range map[string]meshtest.DiskSetup{"found": {Found: true}, "configured": {}} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithDisks(t, setup, func(r *meshtest.Rotation) {
				a, disk := r.A, r.Usb1
				a.WantSynced()
				disk.Unmount(fs.ErrNotExist)
				time.Sleep(time.Minute)
				disk.MountSubvolume(true)
				r.PlugIn(disk)
				a.Write("photos", map[string]string{"note": "meanwhile"})
				time.Sleep(2 * time.Minute)

				path := disk.Fake.Path()
				trouble := "only a subvolume of its disk is mounted at " + path
				remount := "sudo umount " + path + " && sudo mount -o subvolid=5 UUID=" + disk.Fake.UUID().String() + " " + path
				a.WantSyncFailure(trouble)
				a.WantSyncFailure(remount)
				warnings := a.Overview().Warnings
				if len(warnings) != 1 || !strings.Contains(warnings[0].Text.String(), trouble) || warnings[0].Hints[0].String() != remount {
					r.T.Errorf("the warnings are %+v", warnings)
				}
				_, err := a.RecoveryPlan(a.Ctx(), control.Recover{Scope: &control.RecoveryScope{Disk: path}})
				meshtest.WantError(r.T, err, problem.CodeReplicaNotFound, remount)

				disk.MountSubvolume(false)
				time.Sleep(2 * time.Minute)
				a.WantSynced()
				wantOnDisk(r, disk, "meanwhile")
				wantOneFullRun(a, "photos-usb1")
				wantWell(r, "ready away")
			})
		})
	}
}
