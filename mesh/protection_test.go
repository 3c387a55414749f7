package mesh

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// wantProtection checks the state of each share on the given members, and that the
// headline, the exit code, the alerts and doctor agree with it.
func wantProtection(want string, members ...*member) {
	for _, m := range members {
		m.t.Helper()
		time.Sleep(time.Second) // reports are reused for this long
		st := m.overview()
		var states []string
		for _, p := range st.Protection {
			states = append(states, p.State)
		}
		slices.Sort(states)
		if got := strings.Join(states, " "); got != want {
			m.t.Errorf("%s: shares are %q, want %q; warnings: %+v", m.name, got, want, st.Warnings)
		}
		atRisk := slices.ContainsFunc(states, func(s string) bool { return s != "safe" })
		minExit := map[string]int{control.Degraded: control.ExitDegraded, control.Critical: control.ExitCritical}[st.Verdict.Level]
		if text, err := m.metrics.Text(m.ctx()); err != nil || atRisk != regexp.MustCompile(`btrmesh_share_safe\{.*\} 0`).MatchString(text) {
			m.t.Errorf("%s: the metrics disagree with %q: %v", m.name, states, err)
		}
		alerts := control.Status{Warnings: m.Conditions()}
		if atRisk != (minExit != 0) || st.Exit() < minExit || alerts.Exit() < minExit || atRisk != (len(m.failedChecks("protection")) > 0) {
			m.t.Errorf("%s: %q disagrees with %+v, doctor or %+v", m.name, states, st.Verdict, st.Warnings)
		}
	}
}

// alerted reports whether the background check has raised a condition.
func (m *member) alerted(code string) bool {
	return slices.ContainsFunc(m.Conditions(), func(c control.Condition) bool { return c.Code == code })
}

func (m *member) promote(replica string) control.RestoredShare {
	m.t.Helper()
	done, err := m.PromoteReplica(m.ctx(), control.PromoteReplica{Replica: replica})
	m.check(err)
	return done
}

const daily = 24 * 3600

func TestProtection_DeletedReplicaIsNoticedAndSentAgain(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, _ string) {
		wantProtection("safe", a, b)
		a.switchService(false)
		b.eraseReplicas()
		f.eventually(time.Minute, "both sides notice", func() bool { return a.alerted("replica.missing") && b.alerted("replica.missing") })
		wantProtection("no_copy", a, b)
		a.switchService(true)
		time.Sleep(5 * time.Second)
		b.wantReplicaOf(a, "photos")
		wantProtection("safe", a, b)
	})
}

func TestProtection_ReplicaDeletedWhileDisabled(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		stop(a, task)
		_, err := b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: "photos@nas-a"})
		b.check(err)
		if shown := a.shown(task); shown.Base != "" || shown.LagSeconds != nil {
			f.t.Errorf("the task still shows a copy: %+v", shown)
		}
		_, err = a.EnableTask(a.ctx(), control.TaskRequest{Task: task})
		a.check(err)
		time.Sleep(time.Minute)
		b.wantReplicaOf(a, "photos")
	})
}

func TestProtection_DamagedReplica(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, _ string) {
		b.volume.corruptReads(overwrite("one"))
		b.verify(control.VerifyReplica{Deep: true})
		wantProtection("no_copy", a, b)
		_, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"})
		wantError(f.t, err, control.CodeSnapshotDamaged, "damaged: one", "--skip-damaged")
	})
}

func TestProtection_ShelvedDiskAgesAcrossRestarts(t *testing.T) {
	pairWithTask(t, 120, func(f *cluster, a, b *member, _ string) {
		wantProtection("safe", a, b)
		b.volume.unmount(syscall.ENOENT)
		wantProtection("offline", a, b)
		b.halt()
		a.restart()
		wantProtection("offline", a)
		time.Sleep(4 * time.Minute)
		wantProtection("late", a)
		if reason := a.overview().Protection[0].Reason; !strings.Contains(reason, "offline, last seen 4m") {
			f.t.Errorf("the reason is %q", reason)
		}
	})
}

func TestProtection_TargetKnowsTheSchedule(t *testing.T) {
	for name, change := range map[string]string{"disabled": "", "window": `{"window":"02:00-03:00"}`, "interval": `{"every_seconds":3600}`} {
		t.Run(name, func(t *testing.T) {
			pairWithTask(t, 60, func(f *cluster, a, b *member, task string) {
				if change == "" {
					stop(a, task)
				} else {
					a.edit(control.EditTask{Task: task, Set: []byte(change)})
				}
				time.Sleep(4 * time.Minute)
				if st := b.overview(); st.Exit() != 0 || st.Receive[0].State == control.StateLate {
					f.t.Errorf("the replica is %s, with warnings %+v", st.Receive[0].State, st.Warnings)
				}
			})
		})
	}
}

func TestProtection_LostSourceAndRenamedPromotion(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, _ string) {
		a.halt()
		b.removeAs(control.RemoveAppliance{Appliance: a.name, Lost: true})
		wantProtection("orphaned", b)
		b.promote("photos@nas-a")
		b.check(b.fake.RenameShare("photos", "pictures"))
		wantProtection("no_copy", b)
	})
}

func TestProtection_PromotedOnTwoTargets(t *testing.T) {
	withTwoTargets(t, func(f *cluster, a, b, c *member) {
		small(a)
		tasks := a.addAll("photos", []*member{b, c}, daily)
		time.Sleep(10 * time.Second)
		stop(a, tasks[1])
		a.handOver(tasks[0])
		b.promote("photos@nas-a")
		wantProtection("no_copy", a, b, c)
		if warning := c.promote("photos@nas-a").Warning; !strings.Contains(warning, "already promoted on nas-b") {
			f.t.Errorf("the second promotion warns %q", warning)
		}
		wantProtection("split split", a, b, c)
	})
}

func TestProtection_WriteToOldShareAfterFailover(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		allow(f.t, a, control.AllowPool{Appliance: b.name})
		b.failOver("photos@nas-a")
		time.Sleep(time.Minute)
		wantProtection("safe", a, b)
		a.write("photos", map[string]string{"late": "write"})
		wantProtection("diverged safe", a, b)
		_, err := a.DisableTask(a.ctx(), control.DisableTask{Task: task, Release: true})
		a.check(err)
		wantProtection("safe", a, b)
	})
}

func TestProtection_ShareMovedAsideAndRecreated(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		a.check(a.fake.RenameShare("photos", "old"))
		wantProtection("safe", a, b)
		a.newShare("photos", nil)
		wantProtection("displaced", a, b)
		a.trigger(task, false)
		wantProtection("displaced", a, b)
		a.add("photos", b, daily)
		wantProtection("safe safe", a, b)
	})
}

func TestProtection_MemberReachableOnlyThroughAnother(t *testing.T) {
	withMesh(t, 3, func(f *cluster) {
		b, c := f.nodes[1], f.nodes[2]
		f.cut(b, c)
		time.Sleep(3 * time.Minute)
		if !b.alerted("appliance.unreachable") && !b.alerted("appliance.offline") {
			f.t.Errorf("the conditions are %+v", b.Conditions())
		}
		f.dropPackets(nil)
		f.eventually(3*time.Minute, "the warning ends", func() bool { return len(b.Conditions()) == 0 })
	})
}

func TestRetention_UnrelatedShareKeepsEarlierHistory(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		a.edit(control.EditTask{Task: task, Set: []byte(`{"keep_target":"last=1"}`)})
		old := b.committed(a, "photos")[0].Dir
		a.fake.HideShare("photos")
		a.newShare("photos", nil)
		wantProtection("deleted", a, b)
		for i := range 4 {
			a.write("photos", map[string]string{"new": fmt.Sprint(i)})
			a.trigger(task, i == 0)
		}
		if n := len(b.committed(a, "photos")); n != 2 {
			f.t.Errorf("the replica has %d snapshots, want one of each share", n)
		}
		a.check(a.restoreFromTask(control.RestoreTask{Task: task, Snapshot: old, As: "old"}))
		a.wantFile("old", "one", "1")
	})
}

func TestReplica_SameNameInTwoPools(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, _ string) {
		a.write("photos", map[string]string{"one": "newer"})
		a.addToSecondPool(b)
		_, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "photos@nas-a", As: "x"})
		wantCode(f.t, err, control.CodeAmbiguous)
		if choices := control.AsError(err).Facts; !slices.Equal(choices, []string{"photos@nas-a:tank", "photos@nas-a:usb"}) {
			f.t.Errorf("the choices are %q", choices)
		}
		_, err = b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "photos@nas-a:tank", As: "x"})
		b.check(err)
		b.wantFile("x", "one", "1")
		b.wantReceived("photos@nas-a:usb", "1 full ok")
	})
}

func TestWait_ShowsTheFailureOfTheOtherSide(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		b.fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EIO, Every: true})
		a.write("photos", map[string]string{"one": "changed"})
		a.trigger(task, false)
		ctx, cancel := context.WithTimeout(a.ctx(), 2*time.Second)
		defer cancel()
		var last control.Run
		a.check(a.FollowRun(ctx, control.FollowRun{Task: task, Run: 2}, func(r control.Run) error { last = r; return nil }))
		if !strings.Contains(last.Reason, syscall.EIO.Error()) {
			f.t.Errorf("the run ended with %+v", last)
		}

		a.replaceDisk()
		b.fake.Inject(btrfstest.Fault{Op: btrfstest.OpSend, Err: syscall.EIO, Every: true})
		start := time.Now()
		err := a.restoreFromTask(control.RestoreTask{Task: task, As: "photos"})
		if err == nil || !strings.Contains(err.Error(), syscall.EIO.Error()) || time.Since(start) > 5*time.Second {
			f.t.Errorf("the restore ended after %s of virtual time with %v", time.Since(start), err)
		}
	})
}

// onlyPending reports whether all warnings are about shares that wait for their first copy.
func onlyPending(warnings []control.Condition) bool {
	return !slices.ContainsFunc(warnings, func(c control.Condition) bool { return c.Code != "share.pending" })
}

func TestProtection_ResentReplicaIsUnverifiedAndLogged(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		verified := func() bool { return !b.overview().Receive[0].VerifiedAt.IsZero() }
		b.verify(control.VerifyReplica{Deep: true})
		a.trigger(task, false)
		time.Sleep(5 * time.Second)
		if !verified() {
			f.t.Error("an unchanged run cleared the verification")
		}
		b.eraseReplicas()
		time.Sleep(time.Minute)
		if verified() {
			f.t.Error("the new copy is shown as verified")
		}
		if events := a.eventTypes(control.EventsRequest{}); !slices.Contains(events, "replica.missing") {
			f.t.Errorf("events = %q, want replica.missing among them", events)
		}
	})
}
