package failover

import (
	"errors"
	"io/fs"
	"sync"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// startHandover begins a handover. It calls between after the runs that precede it.
func startHandover(m *meshtest.Member, task string, between func()) {
	m.T.Helper()
	t, err := state.Read(m.Store, func(tx *state.Tx) (state.Task, error) { return tx.NamedTask(task) })
	m.Check(err)
	planned, err := m.Daemon.Services.Tasks.HandOver(m.Ctx(), t, true, nil)
	m.Check(err)
	last := append([]state.Task{t}, planned.Nested...)[len(planned.Nested)].Name
	once := sync.OnceFunc(between)
	_, err = m.Daemon.Services.Tasks.HandOver(m.Ctx(), t, false, func(name string, number uint64) error {
		run, err := m.RunAt(name, number)
		if name == last && run.Result.Final() {
			once()
		}
		return err
	})
	m.Check(err)
}

func TestHandover_SendsLastChangesAndCanBeUndone(t *testing.T) {
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		startHandover(a, task, func() { a.Write("photos", map[string]string{"last": "word"}) })
		time.Sleep(10 * time.Second)
		if err := a.Fake.WriteFile("photos", "lost", nil); !errors.Is(err, syscall.EROFS) {
			t.Errorf("the share can be written to: %v", err)
		}
		a.WantHistory(task, "1 full ok", "2 unchanged", "3 incremental ok")
		b.WantReplicaOf(a, "photos")
		if shown := a.Shown(task); shown.Enabled || shown.HandedOverAt.IsZero() {
			t.Errorf("the task is %+v", shown)
		}
		_, err := a.RunTask(a.Ctx(), control.RunTask{Task: task})
		meshtest.WantCode(t, err, problem.CodeShareHandedOver)
		_, err = a.EnableTask(a.Ctx(), control.TaskRequest{Task: task})
		meshtest.WantCode(t, err, problem.CodeShareHandedOver)

		if _, err := a.UndoHandover("photos"); err != nil {
			t.Fatal(err)
		}
		a.Write("photos", map[string]string{"and": "on"})
		a.Trigger(task, false)
		b.WantReplicaOf(a, "photos")
		if again, err := a.UndoHandover("photos"); err != nil || !again.Shares[0].Unchanged {
			t.Errorf("the repeated undo ended with %+v, %v", again.Shares, err)
		}
	})
}

// The share stays handed over after an interruption, and the next run completes the handover.
//
//test:full
func TestHandover_CompletesAfterInterruption(t *testing.T) {
	for name, cut := range map[string]func(a, b *meshtest.Member){
		"the source crashes":    func(a, _ *meshtest.Member) { a.Crash(); a.Start() },
		"the target crashes":    func(_, b *meshtest.Member) { b.Crash(); b.Start() },
		"the target has faults": func(_, b *meshtest.Member) { b.Fake.Inject(meshtest.Fault(btrfstest.OpReceive)) },
		"the snapshot fails":    func(a, _ *meshtest.Member) { a.Fake.Inject(meshtest.Fault(btrfstest.OpSnapshot)) },
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
				time.Sleep(5 * time.Second)
				startHandover(a, task, func() { a.Write("photos", map[string]string{"last": "word"}) })
				cut(a, b)
				f.Advance(20 * time.Minute)
				if shown := a.Shown(task); shown.Enabled {
					f.T.Errorf("the task is still enabled: %+v", shown)
				}
				b.WantReplicaOf(a, "photos")
			})
		})
	}
}

func TestHandover_BacksOffAfterFailure(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		startHandover(a, task, func() {
			a.Write("photos", map[string]string{"last": "word"})
			b.Volume.Unmount(syscall.ENOENT)
		})
		f.Advance(10 * time.Minute)
		if runs := len(a.RunLog(task)); runs > 20 {
			f.T.Errorf("%d runs in 10 minutes", runs)
		}
		b.Volume.Unmount(nil)
		f.Advance(10 * time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestHandover_UnchangedShare(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		f.Advance(5 * time.Minute)
		a.MustHandOver(task)
		if shown := a.Shown(task); shown.Enabled {
			f.T.Errorf("the task is still enabled: %+v", shown)
		}
	})
}

func TestTakeBack_DuringHandover(t *testing.T) {
	meshtest.SkipIfRace(t)
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		t := f.T
		time.Sleep(5 * time.Second)
		a.Volume.Slow(1 << 10)
		startHandover(a, task, func() { a.Write("photos", map[string]string{"last": meshtest.Blob(1, 1<<20)}) })
		time.Sleep(10 * time.Second)
		if _, err := a.UndoHandover("photos"); err != nil {
			t.Fatal(err)
		}
		a.Volume.Slow(0)
		a.Write("photos", map[string]string{"and": "on"})
		f.Advance(5 * time.Minute)
		a.Write("photos", map[string]string{"and": "on and on"})
		time.Sleep(2 * time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestUndoHandover_StopsOneThatIsStillSending(t *testing.T) {
	meshtest.SkipIfRace(t)
	for name, shares := range map[string][]string{"all": nil, "named": {"photos"}} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithPair(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
				time.Sleep(5 * time.Second)
				a.Write("photos", map[string]string{"big": meshtest.Blob(1, 1<<20)})
				a.Volume.Slow(1 << 10)
				ended := make(chan error)
				go func() {
					_, err := a.HandOver(b.Name, "photos")
					ended <- err
				}()
				time.Sleep(10 * time.Second)
				undone, err := a.UndoHandover(shares...)
				if err != nil || len(undone.Shares) != 1 || undone.Shares[0].Unchanged {
					f.T.Errorf("the undo returns %+v, %v", undone.Shares, err)
				}
				a.Volume.Slow(0)
				meshtest.WantCode(f.T, <-ended, problem.CodeNotHandedOver)
				time.Sleep(time.Minute)
				a.Write("photos", map[string]string{"still": "writable"})
			})
		})
	}
}

func TestHandover_RejectsSecondTargetAndRelay(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.NewShare("photos", map[string]string{"one": "1"})
		first := a.Add("photos", b, 60)
		a.Add("photos", c, 60)
		time.Sleep(5 * time.Second)
		if _, err := c.AllowPool(c.Ctx(), control.AllowPool{Pool: "tank", Appliance: "nas-b"}); err != nil {
			f.T.Fatal(err)
		}
		b.Add("photos@nas-a", c, 60)
		a.MustHandOver(first)
		_, err := a.HandOver(c.Name, "photos")
		meshtest.WantCode(f.T, err, problem.CodeShareHandedOver)
		_, err = b.HandOver(c.Name, "photos@nas-a")
		meshtest.WantCode(f.T, err, problem.CodeShareNotFound)
	})
}

func TestHandover_FailsWhileItsDiskIsUnplugged(t *testing.T) {
	meshtest.WithPair(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		time.Sleep(5 * time.Second)
		b.Volume.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		if _, err := a.HandOver("nas-b:tank", "photos"); err == nil {
			a.T.Error("the handover succeeded")
		}
		a.Write("photos", map[string]string{"still": "writable"})
		_, err := a.HandOver("nas-b:other", "photos")
		meshtest.WantError(a.T, err, problem.CodeTaskNotFound, "nas-b:other")
		b.Volume.Unmount(nil)
		time.Sleep(20 * time.Second)
	})
}
