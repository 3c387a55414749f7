package mesh

import (
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// withNamedTarget runs test on four appliances, of which the first has a policy that names the second.
func withNamedTarget(t *testing.T, test func(f *cluster, a *member)) {
	t.Helper()
	withUncheckedCluster(t, 4, func(f *cluster) {
		a := f.nodes[0]
		for _, m := range f.nodes[1:] {
			pairNodes(a, m)
		}
		time.Sleep(10 * time.Second)
		small(a)
		_, err := a.AddPolicy(a.ctx(), control.SetPolicy{
			Name: "everything", All: true, To: []string{"nas-b"}, Set: task.Patch{EverySeconds: new(int64(60))},
		})
		a.check(err)
		time.Sleep(5 * time.Second)
		test(f, a)
	})
}

func (m *member) wantDrain(req control.DrainAppliance, state control.DrainState, to string) {
	m.t.Helper()
	req.Appliance = "nas-b"
	drain, err := m.Drain(m.ctx(), req)
	m.check(err)
	isComplete := state == control.DrainMoved
	if len(drain.Shares) != 1 || drain.Shares[0].State != state || drain.Shares[0].To != to || drain.Complete != isComplete {
		m.t.Errorf("drain = %+v, want photos %s to %q", drain, state, to)
	}
}

func TestDrain_SuccessorTakesThePlaceInThePolicy(t *testing.T) {
	withNamedTarget(t, func(f *cluster, a *member) {
		progress := control.DrainAppliance{Dry: control.Dry{DryRun: true}}
		a.wantDrain(progress, control.DrainCopying, "nas-c")
		a.wantDrain(control.DrainAppliance{To: "nas-d"}, control.DrainCopying, "nas-d")
		time.Sleep(3 * time.Second) // less than the interval of the policies
		a.wantTasks("photos-nas-d")
		a.wantDrain(progress, control.DrainMoved, "nas-d")

		a.newShare("music", nil)
		time.Sleep(time.Minute)
		a.wantTasks("music-nas-d photos-nas-d")

		f.nodes[3].halt()
		time.Sleep(time.Minute)
		a.wantDrain(progress, control.DrainOnlyCopy, "")
	})
}

func TestDrain_WaitsForSuccessorAndCanBeUndone(t *testing.T) {
	withNamedTarget(t, func(f *cluster, a *member) {
		f.nodes[3].halt()
		time.Sleep(time.Minute)
		a.wantDrain(control.DrainAppliance{To: "nas-d"}, control.DrainBlocked, "")
		a.drain(f.nodes[1], false) // keeps the choice
		a.wantTasks("photos-nas-b")

		a.drain(f.nodes[1], true)
		a.wantPolicyTarget("nas-b")
		for _, bad := range []control.DrainAppliance{{To: "nas-b"}, {To: "nas-a"}, {To: "none"}, {To: "nas-c", Undo: true}} {
			bad.Appliance = "nas-b"
			if _, err := a.Drain(a.ctx(), bad); err == nil {
				a.t.Errorf("%+v was accepted", bad)
			}
		}
	})
}

func (m *member) wantPolicyTarget(want string) {
	m.t.Helper()
	policies, err := m.Policies(m.ctx(), control.None{})
	m.check(err)
	if !slices.Equal(policies[0].To, []string{want}) {
		m.t.Errorf("the policy names %v, want %s", policies[0].To, want)
	}
}

func TestDrain_SendsNothingToSuccessorWithoutTrust(t *testing.T) {
	withNamedTarget(t, func(f *cluster, a *member) {
		f.nodes[3].halt()
		time.Sleep(time.Minute)
		a.wantDrain(control.DrainAppliance{To: "nas-d"}, control.DrainBlocked, "")
		_, err := a.Trust(a.ctx(), control.TrustAppliance{Appliance: "nas-d", Undo: true})
		a.check(err)
		if _, err := a.Drain(a.ctx(), control.DrainAppliance{Appliance: "nas-b", To: "nas-d"}); err == nil {
			a.t.Error("a successor whose trust was withdrawn was accepted")
		}

		_, err = a.ArchiveTask(a.ctx(), control.TaskRequest{Task: "photos-nas-b"})
		a.check(err)
		f.nodes[3].start()
		time.Sleep(2 * time.Minute)
		a.wantPolicyTarget("nas-b")
		a.wantTasks("")
	})
}

func TestDrain_DisabledPolicyKeepsItsTargetUntilItHasMoved(t *testing.T) {
	withNamedTarget(t, func(_ *cluster, a *member) {
		_, err := a.EditPolicy(a.ctx(), control.SetPolicy{Name: "everything", Enabled: new(false)})
		a.check(err)
		_, err = a.Drain(a.ctx(), control.DrainAppliance{Appliance: "nas-b", To: "nas-d"})
		a.check(err)
		a.wantPolicyTarget("nas-b")

		_, err = a.EditPolicy(a.ctx(), control.SetPolicy{Name: "everything", Enabled: new(true)})
		a.check(err)
		time.Sleep(2 * time.Minute)
		a.wantPolicyTarget("nas-d")
		a.wantTasks("photos-nas-d")
	})
}

func TestDrain_AnotherSuccessorTakesTheUnconfirmedShares(t *testing.T) {
	withNamedTarget(t, func(f *cluster, a *member) {
		a.switchService(false)
		a.wantDrain(control.DrainAppliance{To: "nas-c"}, control.DrainCopying, "nas-c")
		f.nodes[2].halt()
		a.switchService(true)
		time.Sleep(time.Minute)
		a.wantTasks("photos-nas-b photos-nas-c")

		a.wantDrain(control.DrainAppliance{To: "nas-d", Dry: control.Dry{DryRun: true}}, control.DrainCopying, "nas-d")
		a.wantDrain(control.DrainAppliance{To: "nas-d"}, control.DrainCopying, "nas-d")
		time.Sleep(time.Minute)
		a.wantTasks("photos-nas-d")
		a.wantPolicyTarget("nas-d")
	})
}

func TestDrain_CopyOnDrainedApplianceDoesNotCount(t *testing.T) {
	withNamedTarget(t, func(f *cluster, a *member) {
		a.wantDrain(control.DrainAppliance{To: "nas-c"}, control.DrainCopying, "nas-c")
		f.nodes[3].halt()
		time.Sleep(time.Minute)
		_, err := a.Drain(a.ctx(), control.DrainAppliance{Appliance: "nas-c", To: "nas-d"})
		a.check(err)
		a.wantDrain(control.DrainAppliance{Dry: control.Dry{DryRun: true}}, control.DrainOnlyCopy, "")
	})
}

// withOlderCopy runs test after photos has moved from nas-b to nas-c and gained the file "newer", which
// nas-b lacks. In a second run, the clocks say that the copy on nas-b is the newer one.
func withOlderCopy(t *testing.T, test func(f *cluster, a *member)) {
	t.Helper()
	for name, skew := range map[string]time.Duration{"right clocks": 0, "clocks behind": -tenYears} {
		t.Run(name, func(t *testing.T) {
			withNamedTarget(t, func(f *cluster, a *member) {
				c := f.nodes[2]
				a.wantDrain(control.DrainAppliance{To: "nas-c"}, control.DrainCopying, "nas-c")
				time.Sleep(time.Minute)
				a.setClock(skew)
				c.setClock(skew)
				a.write("photos", map[string]string{"newer": "2"})
				time.Sleep(2 * time.Minute)
				stop(a, "photos-nas-c")
				a.setClock(0)
				c.setClock(0)
				test(f, a)
			})
		})
	}
}

func TestRelease_OlderCopyOnDrainedApplianceIsNotEnough(t *testing.T) {
	withOlderCopy(t, func(f *cluster, a *member) {
		const task = "photos-nas-c"
		f.nodes[2].eraseReplicas()
		a.fake.HideShare("photos")

		_, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task, Release: true})
		wantCode(f.t, err, control.CodeUsage)
		purge, err := a.Purge(a.ctx(), control.Purge{Dry: control.Dry{DryRun: true}})
		a.check(err)
		if len(purge.Losses) == 0 {
			f.t.Error("a purge names no loss")
		}
		a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "photos"}))
		a.wantFile("photos", "newer", "2")
	})
}

func TestDeleteReplica_OlderCopyElsewhereDoesNotSilenceTheWarning(t *testing.T) {
	withOlderCopy(t, func(f *cluster, a *member) {
		a.fake.HideShare("photos")
		time.Sleep(time.Minute)

		for holder, isLast := range map[*member]bool{f.nodes[1]: false, f.nodes[2]: true} {
			dry := control.Dry{DryRun: true}
			would, err := holder.DeleteReplica(holder.ctx(), control.DeleteReplica{Replica: "photos@nas-a", Dry: dry})
			holder.check(err)
			purge, err := holder.Purge(holder.ctx(), control.Purge{Dry: dry})
			holder.check(err)
			if would.LastCopy != isLast || (len(purge.Losses) > 0) != isLast {
				f.t.Errorf("%s: last copy %t, losses %+v; want a warning: %t", holder.name, would.LastCopy, purge.Losses, isLast)
			}
		}
	})
}

func TestTotals_SurviveRestart(t *testing.T) {
	withNamedTarget(t, func(f *cluster, a *member) {
		a.halt()
		a.start()
		sent, err := a.Totals(a.ctx(), control.TotalsRequest{Range: control.RangeYear})
		a.check(err)
		received, err := f.nodes[1].Totals(a.ctx(), control.TotalsRequest{Range: control.RangeYear})
		a.check(err)
		if now := sent[11]; now.Succeeded != 1 || now.SentBytes == 0 || received[11].ReceivedBytes != now.SentBytes {
			a.t.Errorf("the source has %+v, and the target %+v", now, received[11])
		}
	})
}
