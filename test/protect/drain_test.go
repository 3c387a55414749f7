package protect

import (
	"slices"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func wantDrain(m *meshtest.Member, req control.DrainAppliance, state control.DrainState, to string) {
	m.T.Helper()
	req.Appliance = "nas-b"
	drain, err := m.Drain(m.Ctx(), req)
	m.Check(err)
	isComplete := state == control.DrainMoved
	if len(drain.Shares) != 1 || drain.Shares[0].State != state || drain.Shares[0].To != to || drain.Complete != isComplete {
		m.T.Errorf("drain = %+v, want photos %s to %q", drain, state, to)
	}
}

func TestDrain_SuccessorTakesThePlaceInThePolicy(t *testing.T) {
	meshtest.WithNamedTarget(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		progress := control.DrainAppliance{DryRun: true}
		wantDrain(a, progress, control.DrainCopying, "nas-c")
		wantDrain(a, control.DrainAppliance{To: "nas-d"}, control.DrainCopying, "nas-d")
		time.Sleep(3 * time.Second) // less than the interval of the policies
		a.WantTasks("photos-nas-d")
		wantDrain(a, progress, control.DrainMoved, "nas-d")

		a.NewShare("music", nil)
		time.Sleep(time.Minute)
		a.WantTasks("music-nas-d photos-nas-d")

		f.Nodes[3].Halt()
		time.Sleep(time.Minute)
		wantDrain(a, progress, control.DrainOnlyCopy, "")
	})
}

func TestDrain_WaitsForSuccessorAndCanBeUndone(t *testing.T) {
	meshtest.WithNamedTarget(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		f.Nodes[3].Halt()
		time.Sleep(time.Minute)
		wantDrain(a, control.DrainAppliance{To: "nas-d"}, control.DrainBlocked, "")
		drain(a, f.Nodes[1], false) // keeps the choice
		a.WantTasks("photos-nas-b")

		drain(a, f.Nodes[1], true)
		wantPolicyTarget(a, "nas-b")
		for _, bad := range []control.DrainAppliance{{To: "nas-b"}, {To: "nas-a"}, {To: "none"}, {To: "nas-c", Undo: true}} {
			bad.Appliance = "nas-b"
			if _, err := a.Drain(a.Ctx(), bad); err == nil {
				a.T.Errorf("%+v was accepted", bad)
			}
		}
	})
}

func wantPolicyTarget(m *meshtest.Member, want string) {
	m.T.Helper()
	policies, err := m.Policies(m.Ctx(), control.None{})
	m.Check(err)
	if !slices.Equal(policies[0].To, []string{want}) {
		m.T.Errorf("the policy names %v, want %s", policies[0].To, want)
	}
}

func TestDrain_SendsNothingToSuccessorWithoutTrust(t *testing.T) {
	meshtest.WithNamedTarget(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		f.Nodes[3].Halt()
		time.Sleep(time.Minute)
		wantDrain(a, control.DrainAppliance{To: "nas-d"}, control.DrainBlocked, "")
		_, err := a.Trust(a.Ctx(), control.TrustAppliance{Appliance: "nas-d", Undo: true})
		a.Check(err)
		if _, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-b", To: "nas-d"}); err == nil {
			a.T.Error("a successor whose trust was withdrawn was accepted")
		}

		_, err = a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "photos-nas-b"})
		a.Check(err)
		f.Nodes[3].Start()
		time.Sleep(2 * time.Minute)
		wantPolicyTarget(a, "nas-b")
		a.WantTasks("")
	})
}

func TestDrain_DisabledPolicyKeepsItsTargetUntilItHasMoved(t *testing.T) {
	meshtest.WithNamedTarget(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		_, err := a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "everything", Enabled: new(false)})
		a.Check(err)
		_, err = a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-b", To: "nas-d"})
		a.Check(err)
		wantPolicyTarget(a, "nas-b")

		_, err = a.EditPolicy(a.Ctx(), control.SetPolicy{Name: "everything", Enabled: new(true)})
		a.Check(err)
		time.Sleep(2 * time.Minute)
		wantPolicyTarget(a, "nas-d")
		a.WantTasks("photos-nas-d")
	})
}

func TestDrain_AnotherSuccessorTakesTheUnconfirmedShares(t *testing.T) {
	meshtest.WithNamedTarget(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.SwitchService(false)
		wantDrain(a, control.DrainAppliance{To: "nas-c"}, control.DrainCopying, "nas-c")
		f.Nodes[2].Halt()
		a.SwitchService(true)
		time.Sleep(time.Minute)
		a.WantTasks("photos-nas-b photos-nas-c")

		wantDrain(a, control.DrainAppliance{To: "nas-d", DryRun: true}, control.DrainCopying, "nas-d")
		wantDrain(a, control.DrainAppliance{To: "nas-d"}, control.DrainCopying, "nas-d")
		time.Sleep(time.Minute)
		a.WantTasks("photos-nas-d")
		wantPolicyTarget(a, "nas-d")
	})
}

func TestDrain_CopyOnDrainedApplianceDoesNotCount(t *testing.T) {
	meshtest.WithNamedTarget(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		wantDrain(a, control.DrainAppliance{To: "nas-c"}, control.DrainCopying, "nas-c")
		f.Nodes[3].Halt()
		time.Sleep(time.Minute)
		_, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-c", To: "nas-d"})
		a.Check(err)
		wantDrain(a, control.DrainAppliance{DryRun: true}, control.DrainOnlyCopy, "")
	})
}

// withOlderCopy runs test after photos has moved from nas-b to nas-c and gained the file "newer", which
// nas-b lacks. In a second run, the clocks say that the copy on nas-b is the newer one.
func withOlderCopy(t *testing.T, test func(f *meshtest.Cluster, a *meshtest.Member)) {
	t.Helper()
	for name, skew := range map[string]time.Duration{"right clocks": 0, "clocks behind": -meshtest.TenYears} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithNamedTarget(t, func(f *meshtest.Cluster, a *meshtest.Member) {
				c := f.Nodes[2]
				wantDrain(a, control.DrainAppliance{To: "nas-c"}, control.DrainCopying, "nas-c")
				time.Sleep(time.Minute)
				a.SetClock(skew)
				c.SetClock(skew)
				a.Write("photos", map[string]string{"newer": "2"})
				time.Sleep(2 * time.Minute)
				meshtest.DisableTask(a, "photos-nas-c")
				a.SetClock(0)
				c.SetClock(0)
				test(f, a)
			})
		})
	}
}

//test:full
func TestRelease_OlderCopyOnDrainedApplianceIsNotEnough(t *testing.T) {
	withOlderCopy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		const task = "photos-nas-c"
		f.Nodes[2].EraseReplicas()
		a.Fake.HideShare("photos")

		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task, Release: true})
		meshtest.WantCode(f.T, err, problem.CodeUsage)
		purge, err := a.Purge(a.Ctx(), control.Purge{DryRun: true})
		a.Check(err)
		if len(purge.Losses) == 0 {
			f.T.Error("a purge names no loss")
		}
		a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "photos"}))
		a.WantFile("photos", "newer", "2")
	})
}

//test:full
func TestDeleteReplica_OlderCopyElsewhereDoesNotSilenceTheWarning(t *testing.T) {
	withOlderCopy(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.Fake.HideShare("photos")
		time.Sleep(time.Minute)

		for holder, isLast := range map[*meshtest.Member]bool{f.Nodes[1]: false, f.Nodes[2]: true} {
			dry := control.Dry{DryRun: true}
			would, err := holder.DeleteReplica(holder.Ctx(), control.DeleteReplica{Replica: "photos@nas-a", Dry: dry})
			holder.Check(err)
			purge, err := holder.Purge(holder.Ctx(), control.Purge{Dry: dry})
			holder.Check(err)
			if would.LastCopy != isLast || (len(purge.Losses) > 0) != isLast {
				f.T.Errorf("%s: last copy %t, losses %+v; want a warning: %t", holder.Name, would.LastCopy, purge.Losses, isLast)
			}
		}
	})
}

//test:race
func TestTotals_SurviveRestart(t *testing.T) {
	meshtest.WithNamedTarget(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.Halt()
		a.Start()
		sent, err := a.Totals(a.Ctx(), control.TotalsRequest{Range: control.RangeYear})
		a.Check(err)
		received, err := f.Nodes[1].Totals(a.Ctx(), control.TotalsRequest{Range: control.RangeYear})
		a.Check(err)
		if now := sent[11]; now.Succeeded != 1 || now.SentBytes == 0 || received[11].ReceivedBytes != now.SentBytes {
			a.T.Errorf("the source has %+v, and the target %+v", now, received[11])
		}
	})
}

func TestDrain_ExplainsACopyThatNoTaskCarries(t *testing.T) {
	meshtest.WithNamedTarget(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
		wantReason := func(want string) {
			a.T.Helper()
			drain, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-b", DryRun: true})
			a.Check(err)
			if got := drain.Shares[0]; got.Reason.String() != want || got.Hint.IsZero() != (want == "") {
				a.T.Errorf("the share is %+v, want the reason %q", got, want)
			}
		}
		wantReason("")
		a.MustEditPolicy(control.SetPolicy{Name: "everything", Exclude: []string{"photos"}})
		time.Sleep(time.Minute)
		wantDrain(a, control.DrainAppliance{DryRun: true}, control.DrainOnlyCopy, "")
		wantReason("no task copies it any more; restore it if it is deleted and protect it again, or give it up by removing nas-b")

		wantDrain(a, control.DrainAppliance{}, control.DrainOnlyCopy, "")
		a.MustEditPolicy(control.SetPolicy{Name: "everything", Exclude: []string{}, Copies: 1}) // it named only nas-b
		time.Sleep(time.Minute)
		wantDrain(a, control.DrainAppliance{DryRun: true}, control.DrainMoved, "nas-c")
	})
}
