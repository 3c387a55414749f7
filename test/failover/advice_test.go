package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func handOver(from, to *meshtest.Member, shares ...string) (last control.ShareOperation) {
	from.T.Helper()
	from.Check(from.HandOverShares(from.Ctx(), control.HandOverShares{Shares: shares, To: to.Name}, meshtest.LastOf(&last)))
	return from.Succeeds(last)
}

func tryFailback(home, standIn *meshtest.Member, shares ...string) (last control.ShareOperation) {
	home.T.Helper()
	home.Check(home.Failback(home.Ctx(), control.TakeOver{Shares: shares, From: standIn.Name}, meshtest.LastOf(&last)))
	return last
}

//test:full
func TestHandover_AfterAPromotionByHandSparesTheOwnShares(t *testing.T) {
	for name, protect := range map[string]func(a, b *meshtest.Member){
		"task":   func(a, b *meshtest.Member) { b.Add("music", a, 300) },
		"policy": func(_, b *meshtest.Member) { b.ProtectAll() },
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				a.Grant(b)
				b.NewShare("music", map[string]string{"song": "own"})
				protect(a, b)
				time.Sleep(time.Minute)
				a.ReplaceDisk()
				b.Promote("photos@nas-a")
				b.Write("photos/raw", map[string]string{"two": "away"})
				a.Cluster.Advance(6 * time.Minute)
				const hint = "on nas-b: sudo btrmesh handover photos --to nas-a"
				plan, err := a.RecoveryPlan(a.Ctx(), control.Recover{})
				a.Check(err)
				if !strings.Contains(strings.Join(plan.Warnings.Strings(), "\n"), hint) {
					a.T.Errorf("the recovery warns %q, want %q", plan.Warnings, hint)
				}
				a.MustRecover(control.RecoveryScope{})
				a.WantMention(hint)

				b.HandOverAll(a)
				b.WantWritable(true, "music")
				b.WantWritable(false, "photos", "photos/raw")
				a.Succeeds(a.TryFailback(b))
				a.WantFile("photos/raw", "two", "away")
				a.WantNoShare("music")
				a.Cluster.Advance(11 * time.Minute)
				a.WantQuiet()
			})
		})
	}
}

//test:full
func TestRecover_AdoptsTheDiskForAFailback(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.SwapDisk()
		b.Succeeds(b.TryFailover(a))
		b.Write("photos/raw", map[string]string{"two": "away"})
		b.HandOverAll(a)
		meshtest.WantError(a.T, a.TryFailback(b).Error, problem.CodePoolAbsent, "sudo btrmesh recover")
		meshtest.WantError(a.T, a.TryRecover(control.RecoveryScope{}).Error, problem.CodeRestoreIncomplete, "recover --yes")
		a.MustRecover(control.RecoveryScope{Adopt: true})
		a.WantNoShare("photos")
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos/raw", "two", "away")
		wantProtected(a, b)
	})
}

func TestStatus_FailsBackOnlyTheSharesOfItsWarning(t *testing.T) {
	meshtest.WithTwoTargets(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		for _, share := range []string{"docs", "music", "videos"} {
			a.NewShare(share, map[string]string{"one": "good"})
			a.Add(share, b, 86400)
		}
		a.Add("videos", c, 86400)
		a.WantSynced()
		a.Crash()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		a.Start()
		time.Sleep(3 * time.Second) // before its next run
		causes := a.Overview().Causes
		if !slices.ContainsFunc(causes, func(cause control.Cause) bool {
			return slices.Equal(cause.Shares, []string{"docs", "music"}) && cause.Hints[0].String() == "on nas-b: sudo btrmesh handover docs music --to nas-a"
		}) {
			a.T.Errorf("no cause fails back docs and music: %+v", causes)
		}
	})
}

func TestSync_OnANewDiskLeadsToTheRecovery(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.SwapDisk()
		a.Cluster.Advance(settling)
		var last control.Sync
		a.Check(a.Sync(a.Ctx(), control.SyncShares{}, func(progress control.Sync) error {
			last = progress
			return nil
		}))
		meshtest.WantError(a.T, last.Error, problem.CodeSyncIncomplete, "sudo btrmesh recover")
		b.WantMention("on nas-a: btrmesh status")
	})
}

func TestStatus_LeadsFromAPromotionToTheFailover(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, _, b *meshtest.Member) {
		const want = "sudo btrmesh failover photos --from nas-a"
		b.Promote("photos@nas-a")
		b.WantMention(want)
	})
}

//test:full
func TestFailback_TellsNamesakesApart(t *testing.T) {
	for _, name := range []string{"tank:photos", "photos"} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(f *meshtest.Cluster, a, b *meshtest.Member) {
				a.Grant(b)
				b.Halt()
				usb := f.NewFake("usb")
				b.Check(usb.CreateShare("photos"))
				b.USB = b.Cluster.NewVolume(usb)
				b.Start()
				time.Sleep(20 * time.Second)
				own := b.Add("usb:photos", a, 300)
				b.Succeeds(b.TryFailover(a))
				b.Write("photos", map[string]string{"one": "away"})
				f.Advance(6 * time.Minute)

				const hint = "on nas-b: sudo btrmesh handover tank:photos --to nas-a"
				a.WantMention(hint)
				meshtest.WantError(a.T, tryFailback(a, b, name).Error, problem.CodeNotHandedOver, hint)
				if next := handOver(b, a, "tank:photos").Next; !slices.Contains(next.Strings(), "next, on nas-a: sudo btrmesh failback tank:photos --from nas-b") {
					a.T.Errorf("the handover advises %q", next)
				}
				if back := a.Succeeds(tryFailback(a, b, name)); len(back.Shares) != 1 {
					a.T.Errorf("the failback took %+v", back.Shares)
				}
				a.WantFile("photos", "one", "away")
				b.WantSynced("usb:photos")
				b.WantState(own, control.StateOK, "")
			})
		})
	}
}

func TestFailover_ReturnedSourceWarnsBeforeItsNextRun(t *testing.T) {
	meshtest.WithPair(t, 86400, func(_ *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		time.Sleep(time.Minute)
		a.Crash()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		a.Start()
		time.Sleep(3 * time.Second)
		a.WantMention("Keep clients away")
	})
}

func TestSync_OnTheOldSourceNamesTheFailover(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		b.Succeeds(b.TryFailover(a))
		for range 2 { // the tasks stop during the first
			var last control.Sync
			err := a.Sync(a.Ctx(), control.SyncShares{}, func(progress control.Sync) error {
				last = progress
				return nil
			})
			if err != nil {
				last.Error = problem.AsError(err)
			}
			for _, want := range []string{"nas-b has taken the share over in a failover", "handover docs photos --to nas-a", "--undo", "--for-good"} {
				if last.Error == nil || !strings.Contains(last.Error.Text(), want) {
					a.T.Fatalf("the sync ended with %+v, want %q", last.Error, want)
				}
			}
			time.Sleep(time.Minute)
		}
	})
}
