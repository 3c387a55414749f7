package meshtest

import (
	"io/fs"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// Rotation is nas-a with the shares photos and photos/raw, and a holder of two disks, of which usb2 is away.
type Rotation struct {
	*AlertMesh
	Holder     *Member
	Usb1, Usb2 *Volume
}

// DiskSetup says where the disks are and how their pools are known.
type DiskSetup struct{ Remote, Found bool }

// WithRotation runs test for disks on the source and on another appliance, with found and configured pools.
func WithRotation(t *testing.T, test func(r *Rotation)) {
	t.Helper()
	for name, setup := range map[string]DiskSetup{"local": {Found: true}, "configured": {}, "remote": {Remote: true, Found: true}} {
		t.Run(name, func(t *testing.T) { WithDisks(t, setup, test) })
	}
}

func WithDisks(t *testing.T, setup DiskSetup, test func(r *Rotation)) {
	t.Helper()
	WithAlertMesh(t, func(m *AlertMesh) {
		r := &Rotation{AlertMesh: m, Holder: m.A, Usb1: NewVolume(m.A.Cluster.NewFake("usb1")), Usb2: NewVolume(m.A.Cluster.NewFake("usb2"))}
		if setup.Remote {
			r.Holder = m.B
		}
		r.Usb1.Scratch, r.Usb2.Scratch = m.A.Volume.Scratch, m.A.Volume.Scratch
		r.Holder.Halt()
		r.Holder.USB, r.Holder.usb2, r.Holder.AutoPools = r.Usb1, r.Usb2, setup.Found
		r.Holder.Start()
		time.Sleep(20 * time.Second)
		for _, pool := range []string{"usb1", "usb2"} {
			if setup.Remote {
				_, err := m.B.AllowPool(m.B.Ctx(), control.AllowPool{Pool: pool, Appliance: "nas-a"})
				m.B.Check(err)
			}
		}
		SmallShare(m.A)
		m.A.NewShare("photos/raw", map[string]string{"negative": "n"})
		r.Usb2.Unmount(fs.ErrNotExist)
		time.Sleep(15 * time.Second)
		m.A.MustProtect(control.SetPolicy{To: r.Targets(), Set: task.Patch{AwaySeconds: new(int64(3600))}})
		time.Sleep(time.Minute)
		test(r)
	})
}

func (r *Rotation) Targets() []string {
	return []string{r.Holder.Name + ":usb1", r.Holder.Name + ":usb2"}
}

// PlugIn mounts a disk, and waits until the simulated mount table has been read.
func (r *Rotation) PlugIn(disk *Volume) {
	disk.Unmount(nil)
	time.Sleep(11 * time.Second)
}
