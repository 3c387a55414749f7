package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

func TestProtection_DeletedReplicaIsNoticedAndSentAgain(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		meshtest.WantProtection("safe", a, b)
		a.SwitchService(false)
		b.EraseReplicas()
		f.Eventually(time.Minute, "both sides notice", func() bool { return a.Alerted("replica.missing") && b.Alerted("replica.missing") })
		meshtest.WantProtection("no_copy", a, b)
		a.SwitchService(true)
		time.Sleep(5 * time.Second)
		b.WantReplicaOf(a, "photos")
		meshtest.WantProtection("safe", a, b)
	})
}

func TestProtection_ReplicaDeletedWhileDisabled(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		meshtest.DisableTask(a, task)
		_, err := b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: "photos@nas-a"})
		b.Check(err)
		if shown := a.Shown(task); shown.Base != "" || shown.LagSeconds != nil {
			f.T.Errorf("the task still shows a copy: %+v", shown)
		}
		_, err = a.EnableTask(a.Ctx(), control.TaskRequest{Task: task})
		a.Check(err)
		time.Sleep(time.Minute)
		b.WantReplicaOf(a, "photos")
	})
}

func TestProtection_DamagedReplica(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		b.Volume.CorruptReads(meshtest.Overwrite("one"))
		b.VerifyOne(control.Verify{})
		meshtest.WantProtection("no_copy", a, b)
		_, err := b.TakeOverAs("photos@nas-a", "")
		meshtest.WantError(f.T, err, problem.CodeSnapshotDamaged, "damaged: one", "--skip-damaged")
	})
}

func TestProtection_ShelvedDiskAgesAcrossRestarts(t *testing.T) {
	meshtest.PairWithTask(t, 120, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		meshtest.WantProtection("safe", a, b)
		b.Volume.Unmount(syscall.ENOENT)
		meshtest.WantProtection("offline", a, b)
		b.Halt()
		a.Restart()
		meshtest.WantProtection("offline", a)
		time.Sleep(4 * time.Minute)
		meshtest.WantProtection("late", a)
		if reason := a.Overview().Protection[0].Reason; !strings.Contains(reason.String(), "offline, last seen 4m") {
			f.T.Errorf("the reason is %q", reason)
		}
	})
}

//test:full
func TestProtection_TargetKnowsTheSchedule(t *testing.T) {
	for name, change := range map[string]string{"disabled": "", "window": `{"window":"02:00-03:00"}`, "interval": `{"every_seconds":3600}`} {
		t.Run(name, func(t *testing.T) {
			meshtest.PairWithTask(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
				if change == "" {
					meshtest.DisableTask(a, task)
				} else {
					a.Edit(control.EditTask{Task: task, Set: []byte(change)})
				}
				time.Sleep(4 * time.Minute)
				if st := b.Overview(); st.Exit() != 0 || st.Receive[0].State == control.StateLate {
					f.T.Errorf("the replica is %s, with warnings %+v", st.Receive[0].State, st.Warnings)
				}
			})
		})
	}
}

func TestProtection_LostSourceAndRenamedPromotion(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.Halt()
		b.RemoveAs(control.RemoveAppliance{Appliance: a.Name, Lost: true})
		meshtest.WantProtection("orphaned", b)
		b.Promote("photos@nas-a")
		b.Check(b.Fake.RenameShare("photos", "pictures"))
		meshtest.WantProtection("no_copy", b)
	})
}

func TestProtection_PromotedOnTwoTargets(t *testing.T) {
	meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		meshtest.SmallShare(a)
		tasks := a.AddAll("photos", []*meshtest.Member{b, c}, meshtest.Daily)
		time.Sleep(10 * time.Second)
		meshtest.DisableTask(a, tasks[1])
		a.MustHandOver(tasks[0])
		b.Promote("photos@nas-a")
		meshtest.WantProtection("no_copy", a, b, c)
		plan, err := c.TakeOver(control.TakeOver{Shares: []string{"photos"}, DryRun: true})
		if warning := meshtest.WarningsOf(plan); !strings.Contains(warning, "already promoted on nas-b") {
			f.T.Errorf("the second failover warns %q, %v", warning, err)
		}
		c.Promote("photos@nas-a")
		meshtest.WantProtection("split split", a, b, c)
	})
}

func TestProtection_WriteToOldShareAfterFailover(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		meshtest.Allow(f.T, a, control.AllowPool{Appliance: b.Name})
		b.FailOver("photos@nas-a")
		time.Sleep(time.Minute)
		meshtest.WantProtection("safe", a, b)
		a.Write("photos", map[string]string{"late": "write"})
		meshtest.WantProtection("diverged safe", a, b)
		_, err := a.DisableTask(a.Ctx(), control.DisableTask{Task: task, Release: true})
		a.Check(err)
		meshtest.WantProtection("safe", a, b)
	})
}

func TestProtection_ShareMovedAsideAndRecreated(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Check(a.Fake.RenameShare("photos", "old"))
		meshtest.WantProtection("safe", a, b)
		a.NewShare("photos", nil)
		meshtest.WantProtection("displaced", a, b)
		a.Trigger(task, false)
		meshtest.WantProtection("displaced", a, b)
		a.Add("photos", b, meshtest.Daily)
		meshtest.WantProtection("safe safe", a, b)
	})
}

func TestProtection_MemberReachableOnlyThroughAnother(t *testing.T) {
	meshtest.WithMesh(t, 3, func(f *meshtest.Cluster) {
		b, c := f.Nodes[1], f.Nodes[2]
		f.Cut(b, c)
		time.Sleep(3 * time.Minute)
		if !b.Alerted("appliance.unreachable") && !b.Alerted("appliance.offline") {
			f.T.Errorf("the conditions are %+v", b.Conditions())
		}
		f.DropPackets(nil)
		f.Eventually(3*time.Minute, "the warning ends", func() bool { return len(b.Conditions()) == 0 })
	})
}

func TestRetention_UnrelatedShareKeepsEarlierHistory(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.Edit(control.EditTask{Task: task, Set: []byte(`{"keep_target":"last=1"}`)})
		old := b.Committed(a, "photos")[0].Dir
		a.Fake.HideShare("photos")
		a.NewShare("photos", nil)
		meshtest.WantProtection("deleted", a, b)
		for i := range 4 {
			a.Write("photos", map[string]string{"new": fmt.Sprint(i)})
			a.Trigger(task, i == 0)
		}
		if n := len(b.Committed(a, "photos")); n != 2 {
			f.T.Errorf("the replica has %d snapshots, want one of each share", n)
		}
		a.Check(a.RestoreAs(control.RestoreShare{Share: task, At: old, As: "old"}))
		a.WantFile("old", "one", "1")
	})
}

func TestReplica_SameNameInTwoPools(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		a.Write("photos", map[string]string{"one": "newer"})
		a.AddToSecondPool(b)
		b.Check(b.RestoreAs(control.RestoreShare{Share: "photos", As: "best"}))
		if shares, err := b.Shares(b.Ctx(), control.Where{}); err != nil || len(shares) != 1 || shares[0].Pool != "usb" {
			f.T.Errorf("the restore made %+v, %v; want a share in the pool with the newer snapshot", shares, err)
		}
		_, err := b.LocateSnapshot(b.Ctx(), control.LocateSnapshot{Replica: "photos@nas-a"})
		meshtest.WantCode(f.T, err, problem.CodeAmbiguous)
		if choices := problem.AsError(err).Facts; !slices.Equal(phrase.Strings(choices), []string{"photos@nas-a:tank", "photos@nas-a:usb"}) {
			f.T.Errorf("the choices are %q", choices)
		}
		_, err = b.TryRestore(control.RestoreShare{Share: "photos@nas-a:tank", As: "x"})
		b.Check(err)
		b.WantFile("x", "one", "1")
		b.WantReceived("photos@nas-a:usb", "1 full ok")
	})
}

func TestWait_ShowsTheFailureOfTheOtherSide(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EIO, Every: true})
		a.Write("photos", map[string]string{"one": "changed"})
		a.Trigger(task, false)
		ctx, cancel := context.WithTimeout(a.Ctx(), 2*time.Second)
		defer cancel()
		var last control.Run
		a.Check(a.FollowRun(ctx, control.FollowRun{Task: task, Run: 2}, func(r control.Run) error { last = r; return nil }))
		if !strings.Contains(last.Reason.String(), syscall.EIO.Error()) {
			f.T.Errorf("the run ended with %+v", last)
		}

		a.ReplaceDisk()
		b.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSend, Err: syscall.EIO, Every: true})
		start := time.Now()
		err := a.RestoreAs(control.RestoreShare{Share: task, As: "photos"})
		if err == nil || !strings.Contains(err.Error(), syscall.EIO.Error()) || time.Since(start) > 5*time.Second {
			f.T.Errorf("the restore ended after %s of virtual time with %v", time.Since(start), err)
		}
	})
}

func TestProtection_ResentReplicaIsUnverifiedAndLogged(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		verified := func() bool { return !b.Overview().Receive[0].VerifiedAt.IsZero() }
		b.VerifyOne(control.Verify{})
		a.Trigger(task, false)
		time.Sleep(5 * time.Second)
		if !verified() {
			f.T.Error("an unchanged run cleared the verification")
		}
		b.EraseReplicas()
		time.Sleep(time.Minute)
		if verified() {
			f.T.Error("the new copy is shown as verified")
		}
		if events := eventTypes(a, control.EventsRequest{}); !slices.Contains(events, "replica.missing") {
			f.T.Errorf("events = %q, want replica.missing among them", events)
		}
	})
}
