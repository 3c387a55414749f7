package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func (m *member) wantIncrementalRun(task string, target *member) {
	m.t.Helper()
	m.write("photos", map[string]string{"one": "changed"})
	m.trigger(task, false)
	if last := m.last(task); last.Kind != "incremental" || last.Result != control.ResultOK {
		m.t.Errorf("the history is %q, want an incremental run last", m.history(task))
	}
	target.wantFile(target.newestPath("photos@nas-a"), "one", "changed")
}

func TestFullRun_IncrementalRunsContinueWhenItDoesNotFit(t *testing.T) {
	pairWithTask(t, 3600, func(f *cluster, a, b *member, task string) {
		a.write("photos", map[string]string{"big": blob(1, 256<<10)})
		a.trigger(task, false)
		allow(f.t, b, control.AllowPool{QuotaBytes: 400 << 10})
		a.trigger(task, true)
		a.wantFailure(task, control.CodeQuotaExceeded, "")
		a.wantIncrementalRun(task, b)
	})
}

func TestFullRun_PendingRequestCanBeWithdrawn(t *testing.T) {
	for name, withdraw := range map[string]func(a *member, task string){
		"cancel": func(a *member, task string) {
			_, err := a.CancelTask(a.ctx(), control.CancelTask{Task: task})
			a.check(err)
		},
		"disable": func(a *member, task string) {
			stop(a, task)
			_, err := a.EnableTask(a.ctx(), control.TaskRequest{Task: task})
			a.check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			pairWithTask(t, 3600, func(_ *cluster, a, b *member, task string) {
				b.switchService(false)
				a.trigger(task, true)
				withdraw(a, task)
				b.switchService(true)
				a.wantIncrementalRun(task, b)
			})
		})
	}
}

func TestFullRun_CancelledTransferIsNotResumed(t *testing.T) {
	pairWithTask(t, 3600, func(_ *cluster, a, b *member, task string) {
		a.write("photos", map[string]string{"a": blob(1, 1<<20), "b": blob(2, 1<<20)})
		a.trigger(task, false)
		checkpointed(b)
		b.volume.slow(128 << 10)
		a.trigger(task, true)
		time.Sleep(10 * time.Second)
		_, err := a.CancelTask(a.ctx(), control.CancelTask{Task: task})
		a.check(err)
		b.volume.slow(0)
		time.Sleep(5 * time.Second)
		a.wantIncrementalRun(task, b)
	})
}
