package monitor

import (
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestStatus_DamagedCopyCanBeDismissedOnlyWhileItsTaskIsStopped(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		dismiss := control.DismissNotice{Code: "replica.damaged"}
		meshtest.DisableTask(a, task)
		b.DamageReplica("one")
		time.Sleep(time.Minute)
		for _, m := range []*meshtest.Member{a, b} {
			if len(m.HintsWith("sudo btrmesh notice dismiss replica.damaged")) == 0 {
				m.T.Errorf("no hint of %s ends the warning", m.Name)
			}
			_, err := m.DismissNotice(m.Ctx(), dismiss)
			m.Check(err)
			if st := m.Overview(); st.Exit() != problem.ExitOK {
				m.T.Errorf("the warnings of %s are %+v", m.Name, st.Warnings)
			}
		}

		a.SwitchService(false) // so that no repair starts
		_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: task})
		a.Check(err)
		time.Sleep(time.Minute)
		if got := b.ConditionsOf(dismiss.Code); len(got) != 1 || got[0].Level != control.Critical {
			b.T.Errorf("the warnings are %+v, want a critical one", got)
		}
		_, err = b.DismissNotice(b.Ctx(), dismiss)
		meshtest.WantCode(b.T, err, problem.CodeUsage)
	})
}

func TestStatus_DismissalDoesNotHideDamageAfterARepair(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		stopAndDamage := func() {
			meshtest.DisableTask(a, task)
			b.DamageReplica("one")
			time.Sleep(time.Minute)
		}
		stopAndDamage()
		_, err := b.DismissNotice(b.Ctx(), control.DismissNotice{Code: "replica.damaged"})
		b.Check(err)

		_, err = a.EnableTask(a.Ctx(), control.TaskRequest{Task: task})
		a.Check(err)
		time.Sleep(time.Minute)
		a.Trigger(task, true)
		time.Sleep(time.Minute)
		if end := b.VerifyOne(control.Verify{}); end.Error != nil {
			b.T.Fatalf("the repaired copy fails its verification: %v", end.Error)
		}

		stopAndDamage()
		if got := b.ConditionsOf("replica.damaged"); len(got) != 1 || got[0].Level != control.Critical {
			b.T.Errorf("the warnings are %+v, want a critical one", got)
		}
	})
}
