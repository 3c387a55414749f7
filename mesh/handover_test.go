package mesh

import (
	"errors"
	"sync"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/state"
)

// handOver starts the handover of a task's share and waits ten seconds.
func (m *member) handOver(task string) {
	m.t.Helper()
	if _, err := m.HandOver(m.ctx(), control.TaskRequest{Task: task}); err != nil {
		m.t.Fatal(err)
	}
	time.Sleep(10 * time.Second)
}

// startHandover begins a handover. It calls between after the runs that precede it.
func (m *member) startHandover(task string, between func()) {
	m.t.Helper()
	t, err := state.Read(m.store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(task) })
	m.check(err)
	planned, err := m.services.Tasks.HandOver(m.ctx(), t, true, nil)
	m.check(err)
	last := append([]state.Task{t}, planned.Nested...)[len(planned.Nested)].Name
	once := sync.OnceFunc(between)
	_, err = m.services.Tasks.HandOver(m.ctx(), t, false, func(name string, number uint64) error {
		run, err := m.RunAt(name, number)
		if name == last && run.Result.Final() {
			once()
		}
		return err
	})
	m.check(err)
}

func TestHandover_SendsLastChangesAndCanBeUndone(t *testing.T) {
	withPair(t, 3600, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.startHandover(task, func() { a.write("photos", map[string]string{"last": "word"}) })
		time.Sleep(10 * time.Second)
		if err := a.fake.WriteFile("photos", "lost", nil); !errors.Is(err, syscall.EROFS) {
			t.Errorf("the share can be written to: %v", err)
		}
		a.wantHistory(task, "1 full ok", "2 unchanged", "3 incremental ok")
		b.wantReplicaOf(a, "photos")
		if shown := a.shown(task); shown.Enabled || shown.HandedOverAt.IsZero() {
			t.Errorf("the task is %+v", shown)
		}
		_, err := a.RunTask(a.ctx(), control.RunTask{Task: task})
		wantCode(t, err, control.CodeShareHandedOver)
		_, err = a.EnableTask(a.ctx(), control.TaskRequest{Task: task})
		wantCode(t, err, control.CodeShareHandedOver)

		if _, err := a.TakeBack(a.ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		a.write("photos", map[string]string{"and": "on"})
		a.trigger(task, false)
		b.wantReplicaOf(a, "photos")
		_, err = a.TakeBack(a.ctx(), control.TaskRequest{Task: task})
		wantCode(t, err, control.CodeNotHandedOver)
	})
}

// The share stays handed over after an interruption, and the next run completes the handover.
func TestHandover_CompletesAfterInterruption(t *testing.T) {
	for name, cut := range map[string]func(a, b *member){
		"the source crashes":    func(a, _ *member) { a.crash(); a.start() },
		"the target crashes":    func(_, b *member) { b.crash(); b.start() },
		"the target has faults": func(_, b *member) { b.fake.Inject(fault(btrfstest.OpReceive)) },
		"the snapshot fails":    func(a, _ *member) { a.fake.Inject(fault(btrfstest.OpSnapshot)) },
	} {
		t.Run(name, func(t *testing.T) {
			withPair(t, 3600, func(f *cluster, a, b *member, task string) {
				time.Sleep(5 * time.Second)
				a.startHandover(task, func() { a.write("photos", map[string]string{"last": "word"}) })
				cut(a, b)
				time.Sleep(20 * time.Minute)
				if shown := a.shown(task); shown.Enabled {
					f.t.Errorf("the task is still enabled: %+v", shown)
				}
				b.wantReplicaOf(a, "photos")
			})
		})
	}
}

func TestHandover_BacksOffAfterFailure(t *testing.T) {
	skipIfRace(t)
	withPair(t, 3600, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		a.startHandover(task, func() {
			a.write("photos", map[string]string{"last": "word"})
			b.volume.unmount(syscall.ENOENT)
		})
		time.Sleep(10 * time.Minute)
		if runs := len(a.history(task)); runs > 20 {
			f.t.Errorf("%d runs in 10 minutes", runs)
		}
		b.volume.unmount(nil)
		time.Sleep(10 * time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestHandover_UnchangedShare(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, _ *member, task string) {
		time.Sleep(5 * time.Minute)
		a.handOver(task)
		if shown := a.shown(task); shown.Enabled {
			f.t.Errorf("the task is still enabled: %+v", shown)
		}
	})
}

func TestTakeBack_DuringHandover(t *testing.T) {
	skipIfRace(t)
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		t := f.t
		time.Sleep(5 * time.Second)
		a.volume.slow(1 << 10)
		a.startHandover(task, func() { a.write("photos", map[string]string{"last": blob(1, 1<<20)}) })
		time.Sleep(10 * time.Second)
		if _, err := a.TakeBack(a.ctx(), control.TaskRequest{Task: task}); err != nil {
			t.Fatal(err)
		}
		a.volume.slow(0)
		a.write("photos", map[string]string{"and": "on"})
		time.Sleep(5 * time.Minute)
		a.write("photos", map[string]string{"and": "on and on"})
		time.Sleep(2 * time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestHandover_RejectsSecondTargetAndRelay(t *testing.T) {
	withTwoTargets(t, func(f *cluster, a, b, c *member) {
		a.newShare("photos", map[string]string{"one": "1"})
		first, second := a.add("photos", b, 60), a.add("photos", c, 60)
		time.Sleep(5 * time.Second)
		if _, err := c.AllowPool(c.ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			f.t.Fatal(err)
		}
		relay := b.add("photos@nas-a", c, 60)
		a.handOver(first)
		_, err := a.HandOver(a.ctx(), control.TaskRequest{Task: second})
		wantCode(f.t, err, control.CodeShareHandedOver)
		_, err = b.HandOver(b.ctx(), control.TaskRequest{Task: relay})
		wantCode(f.t, err, control.CodeUsage)
	})
}
