package meshtest

import (
	"io/fs"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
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
		r := &Rotation{AlertMesh: m, Holder: m.A}
		if setup.Remote {
			r.Holder = m.B
		}
		r.Holder.AutoPools = setup.Found
		disks := r.Holder.AddDisks()
		r.Usb1, r.Usb2 = disks[0], disks[1]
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

// AddDisks restarts m with the mounted pools usb1 and usb2.
func (m *Member) AddDisks() [2]*Volume {
	m.Halt()
	m.USB, m.usb2 = m.Cluster.NewDisk("usb1"), m.Cluster.NewDisk("usb2")
	m.Start()
	time.Sleep(20 * time.Second)
	return [2]*Volume{m.USB, m.usb2}
}
