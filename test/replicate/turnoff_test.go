package replicate

import (
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// switches turn off, or on again, everything that a transfer from a to b depends on.
var switches = map[string]func(a, b *meshtest.Member, task string, on bool){
	"task": func(a, _ *meshtest.Member, task string, on bool) {
		if !on {
			meshtest.DisableTask(a, task)
			return
		}
		_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: task})
		a.Check(err)
	},
	"policy": func(a, _ *meshtest.Member, _ string, on bool) {
		a.MustEditPolicy(control.SetPolicy{Name: "everything", Enabled: &on})
	},
	"source": func(a, _ *meshtest.Member, _ string, on bool) { a.SwitchService(on) },
	"target": func(_, b *meshtest.Member, _ string, on bool) { b.SwitchService(on) },
}

func wantNoFailure(a *meshtest.Member, task string) {
	a.T.Helper()
	if shown := a.Shown(task); shown.Progress != nil || shown.Failure != nil || shown.State == control.StateFailed {
		a.T.Errorf("the task is %s: %s", shown.State, shown.Reason)
	}
}

func TestTurnOff_PausesTheTransferToAPool(t *testing.T) {
	for name, turn := range switches {
		t.Run(name, func(t *testing.T) {
			meshtest.WithCluster(t, 2, func(f *meshtest.Cluster) {
				const task = "photos-nas-b"
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				b.Volume.Kept.Most.Store(1 << 20)
				a.NewBigShare("photos")
				a.Volume.Slow(64 << 10)
				mostlySent := time.After(25 * time.Second)
				a.MustProtect(meshtest.HourlyTo("nas-b:tank"))
				<-mostlySent

				turn(a, b, task, false)
				time.Sleep(2 * time.Minute)
				a.WantHistory(task, "1 full paused")
				wantNoFailure(a, task)
				if got := b.Committed(a, "photos"); len(got) != 0 {
					f.T.Errorf("%d snapshots have arrived", len(got))
				}

				turn(a, b, task, true)
				meshtest.WantRecovered(f.T, a, b)
				if last := a.Last(task); last.Number != 2 || last.ResumedBytes == 0 {
					f.T.Errorf("the transfer did not resume: %+v", last)
				}
			})
		})
	}
}

func TestTurnOff_PausesTheTransferToAVault(t *testing.T) {
	for _, name := range []string{"task", "source"} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithVault(t, func(a, _ *meshtest.Member, _ meshtest.Vault) {
				const task = "photos-usb"
				a.WantSynced()
				_, err := a.LimitVault(a.Ctx(), control.LimitVault{Vault: "usb", LimitBytesPerSecond: 10 << 10})
				a.Check(err)
				a.Write("photos", map[string]string{"big": meshtest.Blob(1, 300<<10)})
				_, err = a.RunTask(a.Ctx(), control.RunTask{Task: task})
				a.Check(err)
				time.Sleep(5 * time.Second)

				switches[name](a, nil, task, false)
				time.Sleep(time.Minute)
				if last := a.Last(task); last.Result != control.ResultPaused {
					a.T.Errorf("the runs are %v", a.RunLog(task))
				}
				wantNoFailure(a, task)

				switches[name](a, nil, task, true)
				time.Sleep(time.Minute)
				if last := a.Last(task); last.Result != control.ResultOK {
					a.T.Errorf("the runs are %v", a.RunLog(task))
				}
			})
		})
	}
}

func TestServiceOff_OutlastsARestart(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		a.SwitchService(false)
		a.Write("photos", map[string]string{"two": "changed"})
		a.Restart()
		time.Sleep(3 * time.Minute)
		a.WantHistory(task, "1 full ok")
		a.WantState(task, control.StateLate, "service is off")
		_, err := a.RunTask(a.Ctx(), control.RunTask{Task: task})
		meshtest.WantCode(f.T, err, problem.CodeServiceOff)
		a.SwitchService(true)
		time.Sleep(time.Second)
		a.WantHistory(task, "1 full ok", "2 incremental ok")
		b.WantReplicaOf(a, "photos")
	})
}
