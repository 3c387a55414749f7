package monitor

import (
	"io/fs"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// fillsUp makes every run fail after some data, as on a disk with little room.
var fillsUp = btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.ENOSPC, Bytes: 900 << 10, Every: true}

//test:full
func TestFailure_StaysUntilARunSucceeds(t *testing.T) {
	for name, interfere := range map[string]func(m *meshtest.AlertMesh, task string){
		"slow retry": func(*meshtest.AlertMesh, string) {},
		"restart":    func(m *meshtest.AlertMesh, _ string) { m.A.Restart() },
		"lost connection": func(m *meshtest.AlertMesh, _ string) {
			m.B.Restart()
		},
		"cancelled retry": func(m *meshtest.AlertMesh, task string) {
			_, err := m.A.CancelTask(m.A.Ctx(), control.CancelTask{Task: task})
			m.A.Check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
				a := m.A
				meshtest.SmallShare(a)
				task := a.Add("photos", m.B, 86400)
				a.WantSynced()
				m.B.Fake.Inject(fillsUp)
				a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
				a.WantSyncFailure("photos")
				m.WantAlerts(2*time.Minute, "nas-a critical task.no_space")
				m.WantAlerts(5*time.Minute, "nas-b degraded share.late", "nas-c degraded share.late")

				m.B.Volume.Slow(4 << 10)
				a.UntilRunning(task)
				a.WantState(task, control.StateSending, "")
				interfere(m, task)
				for range 6 {
					m.WantAlerts(20 * time.Second)
					a.WantCondition("task.no_space", true)
				}

				m.B.Fake.Heal()
				m.B.Volume.Slow(0)
				a.Trigger(task, false)
				m.WantAlerts(10*time.Minute, "nas-a resolved task.no_space", "nas-b resolved share.late", "nas-c resolved share.late")
				m.B.WantReplicaOf(a, "photos")
			})
		})
	}
}

//test:full
func TestFailure_StaysWhileItsDiskIsAway(t *testing.T) {
	meshtest.WithRotation(t, func(r *meshtest.Rotation) {
		r.Usb1.Fake.Inject(fillsUp)
		r.A.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		r.A.WantSyncFailure("photos")
		r.WantAlerts(2*time.Minute, "nas-a critical task.no_space")

		r.Usb1.Unmount(fs.ErrNotExist)
		r.WantAlerts(6*time.Minute, "nas-b degraded share.late", "nas-c degraded share.late")
		r.A.WantCondition("task.no_space", true)
		r.A.WantShare("photos", "late", 0)
		r.A.WantFirstHint("first plug in " + r.Holder.Name + ":usb1")

		r.Usb1.Fake.Heal()
		r.PlugIn(r.Usb1)
		r.WantAlerts(8*time.Minute, "nas-a resolved task.no_space", "nas-b resolved share.late", "nas-c resolved share.late")
	})
}

func TestFailure_RefusalEndsWhenTheTargetAccepts(t *testing.T) {
	meshtest.WithPair(t, 86400, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.WantSynced()
		meshtest.Deny(f.T, b)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
		a.WantSyncFailure("does not let")
		a.WantCondition("task.not_granted", true)

		b.Volume.Slow(16 << 10)
		b.Grant(a)
		a.UntilRunning(task)
		a.WantCondition("task.not_granted", false)
		time.Sleep(2 * time.Minute)
	})
}

//test:full
func TestAlert_OutlastsTheRenamingOfItsMember(t *testing.T) {
	meshtest.WithAlertMesh(t, func(m *meshtest.AlertMesh) {
		meshtest.SmallShare(m.A)
		task := m.A.Add("photos", m.B, 86400)
		m.A.WantSynced()
		m.B.Halt()
		m.A.RemoveFromMesh(m.B)
		m.WantAlerts(10*time.Minute, "nas-a critical task.peer_removed", "nas-c critical share.no_copy")

		successor := m.Build("nas-b", m.NewIdentity(), m.NewSocket(0, 9))
		successor.Start()
		m.Nodes = append(m.Nodes, successor)
		m.A.Admit(successor)
		m.WantAlerts(10 * time.Minute)
		if target := m.A.Shown(task).Target; target == "nas-b" {
			m.T.Errorf("the removed member is still called %s", target)
		}
	})
}
