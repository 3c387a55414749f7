package replicate

import (
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func wantIncrementalRun(m *meshtest.Member, task string, target *meshtest.Member) {
	m.T.Helper()
	m.Write("photos", map[string]string{"one": "changed"})
	m.Trigger(task, false)
	if last := m.Last(task); last.Kind != "incremental" || last.Result != control.ResultOK {
		m.T.Errorf("the history is %q, want an incremental run last", m.RunLog(task))
	}
	target.WantFile(target.NewestPath("photos@nas-a"), "one", "changed")
}

func TestFullRun_IncrementalRunsContinueWhenItDoesNotFit(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, 256<<10)})
		a.Trigger(task, false)
		meshtest.Allow(f.T, b, control.AllowPool{QuotaBytes: 400 << 10})
		a.Trigger(task, true)
		a.WantFailure(task, problem.CodeQuotaExceeded, "")
		wantIncrementalRun(a, task, b)
	})
}

func TestFullRun_PendingRequestCanBeWithdrawn(t *testing.T) {
	for name, withdraw := range map[string]func(a *meshtest.Member, task string){
		"cancel": func(a *meshtest.Member, task string) {
			_, err := a.CancelTask(a.Ctx(), control.CancelTask{Task: task})
			a.Check(err)
		},
		"disable": func(a *meshtest.Member, task string) {
			meshtest.DisableTask(a, task)
			_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: task})
			a.Check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
				b.SwitchService(false)
				a.Trigger(task, true)
				withdraw(a, task)
				b.SwitchService(true)
				wantIncrementalRun(a, task, b)
			})
		})
	}
}

func TestFullRun_CancelledTransferIsNotResumed(t *testing.T) {
	meshtest.PairWithTask(t, 3600, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Write("photos", map[string]string{"a": meshtest.Blob(1, 1<<20), "b": meshtest.Blob(2, 1<<20)})
		a.Trigger(task, false)
		checkpointed(b)
		b.Volume.Slow(128 << 10)
		a.Trigger(task, true)
		time.Sleep(10 * time.Second)
		_, err := a.CancelTask(a.Ctx(), control.CancelTask{Task: task})
		a.Check(err)
		b.Volume.Slow(0)
		time.Sleep(5 * time.Second)
		wantIncrementalRun(a, task, b)
	})
}
