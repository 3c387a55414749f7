package mesh

import (
	"errors"
	"slices"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// restoreFromTask restores a snapshot of a task's share and returns the operation's error.
func (m *member) restoreFromTask(req control.RestoreTask) error {
	m.t.Helper()
	var last control.Operation
	err := m.RestoreTask(m.ctx(), req, func(o control.Operation) error {
		last = o
		return nil
	})
	if err == nil && last.Error != nil {
		return last.Error
	}
	return err
}

// wantNoRestoreLeftovers checks that a restore from m left no task, snapshot or replica on either side.
func (m *member) wantNoRestoreLeftovers(to *member) {
	m.t.Helper()
	if tasks, held := m.overview().Send, m.snapshots(); len(tasks) != 0 || len(held) != 0 {
		m.t.Errorf("%s still has the tasks %+v, which hold %+v", m.name, tasks, held)
	}
	from, err := to.ShowAppliance(to.ctx(), control.ApplianceRequest{Appliance: m.name})
	if list := to.overview().Receive; err != nil || len(from.AddTasks) != 0 || len(list) != 0 {
		m.t.Errorf("the restore left a replica or task: %+v, %q, %v", list, from.AddTasks, err)
	}
}

func TestRestoreTask_FetchesSnapshotFromTarget(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		first, err := a.fake.Files("photos")
		if err != nil {
			t.Fatal(err)
		}
		old := a.snapshots()[0].Name
		a.churn("photos", 5) // the source keeps two
		for as, req := range map[string]control.RestoreTask{
			"photos-then": {Task: task, As: "photos-then", Snapshot: old},
			"photos-now":  {Task: task, As: "photos-now"},
		} {
			if err := a.restoreFromTask(req); err != nil {
				t.Fatalf("%s: %v", as, err)
			}
		}
		then, err := a.fake.Files("photos-then")
		if err != nil || len(then) != len(first) {
			t.Errorf("restored: %q, %v, want %q", then, err, first)
		}
		wantCode(t, a.restoreFromTask(control.RestoreTask{Task: task, As: "photos-then", Snapshot: old}), control.CodeShareExists)
		err = a.restoreFromTask(control.RestoreTask{Task: task, As: "x", Snapshot: "20010101T000000Z"})
		if none, ok := errors.AsType[*control.Error](err); !ok || none.Code != control.CodeSnapshotNotFound ||
			len(none.Facts) != len(b.committed(a, "photos")) || !slices.Contains(none.Facts, old) {
			t.Errorf("for an unknown snapshot: %+v", err)
		}
		a.view(func(tx *state.Tx) error {
			_, granted, err := tx.Grant(b.identity.ID(), a.fake.UUID())
			if granted {
				t.Error("nas-b may still write into the pool of nas-a")
			}
			return err
		})
		b.wantNoRestoreLeftovers(a)
		time.Sleep(2 * time.Minute)
	})
}

// The requester accepts the snapshot only while it is waiting for the restore.
func TestRestoreTask_StopsWhenRequesterRestarts(t *testing.T) {
	skipIfRace(t)
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		a.write("photos", map[string]string{"big": blob(1, 1<<20)})
		time.Sleep(time.Minute)
		old := a.snapshots()[0].Name
		a.churn("photos", 5)
		b.volume.slow(64 << 10)
		ended := make(chan error)
		go func() { ended <- a.restoreFromTask(control.RestoreTask{Task: task, As: "photos-then", Snapshot: old}) }()
		time.Sleep(5 * time.Second)
		a.restart()
		if err := <-ended; err == nil {
			t.Error("restored, though the daemon was stopped")
		}
		time.Sleep(10 * time.Minute)
		b.wantNoRestoreLeftovers(a)
		b.volume.slow(0)
		if err := a.restoreFromTask(control.RestoreTask{Task: task, As: "photos-then", Snapshot: old}); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
	})
}

// The target has only the later of two snapshots that were taken in the same second.
func TestRestoreTask_TwoSnapshotsInOneSecond(t *testing.T) {
	withUncheckedCluster(t, 3, func(f *cluster) { // b does not have the restored snapshot
		t := f.t
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(a, c)
		a.newShare("photos", map[string]string{"one": "1"})
		a.add("photos", b, 60)
		time.Sleep(300 * time.Millisecond)
		a.write("photos", map[string]string{"one": "changed"})
		task := a.add("photos", c, 60)
		time.Sleep(5 * time.Second)
		a.halt()
		a.fake = btrfstest.NewFake("tank")
		a.volume = newVolume(a.fake)
		a.start()
		time.Sleep(20 * time.Second)
		if _, err := a.AdoptPool(a.ctx(), control.AdoptPool{Pool: "tank"}); err != nil {
			t.Fatal(err)
		}
		if err := a.restoreFromTask(control.RestoreTask{Task: task, As: "photos"}); err != nil {
			t.Fatal(err)
		}
		if files, err := a.fake.Files("photos"); err != nil || files["one"] != "changed" {
			t.Errorf("restored files = %v, %v", files, err)
		}
	})
}

func TestRestoreTask_FailsBeforeFirstRun(t *testing.T) {
	withCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.newShare("photos", nil)
		a.switchService(false)
		err := a.restoreFromTask(control.RestoreTask{Task: a.add("photos", b, 60), As: "photos-then"})
		if err == nil || err.Error() != "photos-nas-b has replicated nothing yet." {
			f.t.Error(err)
		}
	})
}
