package mesh

import (
	"context"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func TestRestoreTask_InterruptedRestoreDoesNotAnswerAnother(t *testing.T) {
	pairWithTask(t, 3600, func(f *cluster, a, b *member, task string) {
		for _, version := range []string{"A", "B", "C", "D"} {
			a.write("photos", map[string]string{"version": version, "big": blob(1, 128<<10)})
			a.trigger(task, false)
		}
		snapshots := b.committed(a, "photos")
		first := control.RestoreTask{Task: task, As: "then", Snapshot: snapshots[1].Dir}
		second := control.RestoreTask{Task: task, As: "then", Snapshot: snapshots[2].Dir}
		b.volume.slow(8 << 10)
		ctx, interrupt := context.WithTimeout(a.ctx(), 2*time.Second)
		defer interrupt()
		if err := a.RestoreTask(ctx, first, func(control.Operation) error { return nil }); err == nil {
			f.t.Fatal("the first restore ended before the interruption")
		}
		wantCode(f.t, a.restoreFromTask(second), "operation_running")

		_, err := a.CancelTask(a.ctx(), control.CancelTask{Task: task})
		a.check(err)
		a.check(a.restoreFromTask(second))
		a.wantFile("then", "version", "B")
	})
}

func TestRestoreTask_ReadsFromThePoolOfTheTask(t *testing.T) {
	pairWithTask(t, 3600, func(_ *cluster, a, b *member, _ string) {
		a.write("photos", map[string]string{"one": "newer"})
		task := a.addToSecondPool(b)
		a.replaceDisk()
		a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "photos"}))
		a.wantFile("photos", "one", "newer")
	})
}

// addToSecondPool gives b the pool "usb" and replicates photos to it.
func (m *member) addToSecondPool(b *member) string {
	m.t.Helper()
	b.halt()
	b.usb = newVolume(btrfstest.NewFake("usb"))
	b.start()
	time.Sleep(20 * time.Second)
	_, err := b.AllowPool(b.ctx(), control.AllowPool{Pool: "usb", Appliance: m.name})
	b.check(err)
	task := m.addWith(control.AddTask{
		Share: "photos", To: b.name, Pool: "usb", TaskSettings: control.TaskSettings{EverySeconds: 3600},
	})
	time.Sleep(5 * time.Second)
	return task
}
