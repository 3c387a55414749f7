package mesh

import (
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// pairWithTask runs test on two paired nodes after the first run of a task from a to b. It skips the
// final consistency check, so the nodes need not keep a common snapshot.
func pairWithTask(t *testing.T, every int64, test func(f *cluster, a, b *member, task string)) {
	t.Helper()
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		small(a)
		task := a.add("photos", b, every)
		time.Sleep(5 * time.Second)
		test(f, a, b, task)
	})
}

// eraseReplicas deletes all replicas without the daemon's knowledge.
func (m *member) eraseReplicas() {
	m.t.Helper()
	all, err := m.fake.Replicas(m.ctx())
	m.check(err)
	for _, r := range all {
		m.check(m.fake.DeleteAll(m.ctx(), r))
	}
}

func TestRelease_KeepsLastCopy(t *testing.T) {
	for name, loseReplica := range map[string]func(a, b *member){
		"replica deleted":  func(_, b *member) { b.eraseReplicas() },
		"replica modified": func(a, b *member) { b.fake.Tamper(b.committed(a, "photos")[0].Snapshot) },
		"target offline":   func(_, b *member) { b.halt() },
		"pool unmounted":   func(_, b *member) { b.volume.unmount(syscall.ENOENT) },
	} {
		t.Run(name, func(t *testing.T) {
			pairWithTask(t, 3600, func(f *cluster, a, b *member, task string) {
				stop(a, task)
				loseReplica(a, b)
				a.fake.HideShare("photos")
				for _, dry := range []bool{true, false} {
					_, err := a.DisableTask(a.ctx(), control.DisableTask{
						Task: task, Release: true, Dry: control.Dry{DryRun: dry},
					})
					wantCode(f.t, err, control.CodeUsage)
				}
				a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "photos"}))
				a.wantFile("photos", "one", "1")
			})
		})
	}
}

func TestRelease_AllowedWhenTargetConfirmsCopy(t *testing.T) {
	pairWithTask(t, 3600, func(f *cluster, a, _ *member, task string) {
		a.fake.HideShare("photos")
		_, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task, Release: true})
		a.check(err)
		if left := a.snapshots(); len(left) != 0 {
			f.t.Errorf("snapshots were kept: %+v", left)
		}
		a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "photos"}))
		a.wantFile("photos", "one", "1")
	})
}
