package protect

import (
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/test/support/meshtest"
)

//test:full
func TestDisk_ReadOnlyWarnsOnceItBlocksACopy(t *testing.T) {
	for name, needCopy := range map[string]func(*meshtest.Member){
		"requested": func(a *meshtest.Member) { a.WantSyncFailure("read-only") },
		"scheduled": func(*meshtest.Member) { time.Sleep(10 * time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithDisks(t, meshtest.DiskSetup{Found: true}, func(r *meshtest.Rotation) {
				a := r.A
				r.Usb1.Remount(true)
				time.Sleep(time.Minute)
				if st := a.Overview(); st.Exit() != problem.ExitOK {
					r.T.Errorf("the copies are current, but the warnings are %+v", st.Warnings)
				}
				wantNotice(a, "pool.read_only", "remount,rw")
				needCopy(a)
				if cause := a.OnlyCause("pool.read_only", 2); cause.Hints[0].String() != "sudo mount -o remount,rw /fake/usb1" {
					r.T.Errorf("the hints are %q", cause.Hints)
				}
				wantDisks(r, "blocked away")
				a.Browse().WantText("/places", "cannot take copies")

				r.Usb1.Remount(false)
				time.Sleep(time.Minute)
				wantWell(r, "ready away")
			})
		})
	}
}

//test:full
func TestDisk_ReadOnlyOnAnotherApplianceIsBlocked(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{Remote: true, Found: true}, func(r *meshtest.Rotation) {
		r.Usb1.Remount(true)
		r.A.Write("photos", map[string]string{"note": "new"})
		r.Advance(10 * time.Minute)
		wantDisks(r, "blocked away")
		if r.A.Overview().Exit() == problem.ExitOK {
			r.T.Error("the source has no warning")
		}
	})
}
