package restore

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

//test:long
func TestRollback_KeepsWorkInAPartWithItsOwnSchedule(t *testing.T) {
	for _, way := range []string{"to a time", "before the alarm", "before the alarms of both"} {
		t.Run(way, func(t *testing.T) {
			meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
				a, b := f.Nodes[0], f.Nodes[1]
				meshtest.PairNodes(a, b)
				a.NewShare("photos", meshtest.NumberedFiles(0, 50, "good"))
				a.NewShare("photos/raw", meshtest.NumberedFiles(0, 50, "good"))
				a.AddWith(control.AddTask{Share: "photos/raw", To: b.Name, EverySeconds: 300})
				outer := a.AddWith(control.AddTask{Share: "photos", To: b.Name, EverySeconds: 86400})
				time.Sleep(11 * time.Minute)
				a.Write("photos/raw", map[string]string{"two": "honest work"})
				time.Sleep(11 * time.Minute)
				req := control.Rollback{Shares: []string{"photos"}, BeforeAlarm: true}
				if way == "to a time" {
					req = control.Rollback{Shares: req.Shares, To: time.Now().Format(time.RFC3339)}
				}
				time.Sleep(time.Minute)
				if way == "before the alarms of both" { // the attack reaches the part first
					a.Write("photos/raw", meshtest.NumberedFiles(0, 50, "encrypted"))
					time.Sleep(11 * time.Minute)
				}
				a.Write("photos", meshtest.NumberedFiles(0, 50, "encrypted"))
				a.Write("photos/raw", map[string]string{"two": "encrypted"})
				a.Trigger(outer, false)
				time.Sleep(11 * time.Minute)

				a.Succeeds(a.TryRollback(req))
				a.WantFile("photos", "7", "good")
				a.WantFile("photos/raw", "7", "good")
				a.WantFile("photos/raw", "two", "honest work")
			})
		})
	}
}

func TestFailover_SourceReportsItsWritableShare(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Crash()
		b.Succeeds(b.TryFailover(a))
		a.Start()
		a.Cluster.Advance(11 * time.Minute)
		if notes := a.ConditionsOf("share.taken_over"); len(notes) != 1 || notes[0].Subject != "tank:photos" {
			a.T.Errorf("nas-a reports %+v, want a note about photos", notes)
		}
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		time.Sleep(time.Minute)
		a.WantQuiet()
	})
}

// stopTwice leaves photos half restored, with a pinned snapshot of that state as its newest.
func stopTwice(a *meshtest.Member) {
	a.T.Helper()
	good := meshtest.SpoilTree(a)
	stopHalfWay(a, good)
	time.Sleep(time.Minute)
	a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Err: syscall.ENOSPC})
	a.WantRefusal(a.TryRollback(control.Rollback{Shares: []string{"photos"}, Resume: true}), problem.CodeRestoreIncomplete)
	time.Sleep(time.Minute)
}

func TestSnapshotCreate_DoesNotSendAHalfRestoredState(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		stopTwice(a)
		_, err := a.CreateSnapshot(a.Ctx(), control.CreateSnapshot{Share: "photos"})
		if err == nil || problem.AsError(err).Code != problem.CodeShareInUse {
			a.T.Errorf("the snapshot ended with %v, want %s", err, problem.CodeShareInUse)
		}
	})
}

//test:full
func TestRollback_DoesNotChooseAHalfRestoredState(t *testing.T) {
	for _, to := range []string{"latest", "a time"} {
		t.Run(to, func(t *testing.T) {
			meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
				stopTwice(a)
				if to == "a time" {
					to = a.Cluster.Now().Format(time.RFC3339)
				}
				a.RollBack("photos", to)
				a.WantFile("photos", "one", "bad")
				a.WantFile("photos/raw", "two", "bad")
			})
		})
	}
}

func TestRollback_RefusesTheFormerNameOfAShare(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		good := meshtest.SpoilTree(a)
		a.Check(a.Fake.RenameShare("photos", "pictures"))
		a.WantRefusal(a.TryRollback(control.Rollback{Shares: []string{"photos"}, To: good}), problem.CodeShareNotFound)
		a.RollBack("pictures", good)
		a.WantFile("pictures/raw", "two", "good")
	})
}

func TestFailover_HintsAtAnotherNameIfTheNameIsTaken(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		b.NewShare("docs", map[string]string{"letter": "own"})
		a.Crash()
		done := b.TryFailover(a)
		b.WantRefusal(done, problem.CodeShareExists)
		const want = "to use another name: sudo btrmesh failover docs@nas-a --as docs-2"
		if hints := done.Error.Hints; len(hints) == 0 || hints[0].String() != want {
			b.T.Errorf("the hints are %q, want %q", hints, want)
		}
		b.WantFile("docs", "letter", "own")
	})
}

func TestRollback_NamesThePinOfFilesThatWereSavedDuringAnInterruption(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		stopHalfWay(a, meshtest.SpoilTree(a))
		a.Write("photos", map[string]string{"meanwhile": "work"})
		a.Crash()
		a.Start()
		time.Sleep(time.Minute)
		wantGoodTree(a)

		resumed := a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"photos"}, Resume: true})).Shares[0]
		pinned := meshtest.SnapshotName.FindString(fmt.Sprint(resumed.Warnings))
		if pinned == "" {
			a.T.Fatalf("the warnings %q name no snapshot", resumed.Warnings)
		}
		if warnings := fmt.Sprint(undoRollback(a, "photos").Warnings); !strings.Contains(warnings, pinned) {
			a.T.Errorf("the warnings of the undo, %s, do not name snapshot %s", warnings, pinned)
		}
		a.RollBack("photos", pinned)
		a.WantFile("photos", "meanwhile", "work")
	})
}

func TestSync_FailsForAShareWhoseRollbackHasStopped(t *testing.T) {
	meshtest.WithProtectedTree(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		stopHalfWay(a, meshtest.SpoilTree(a))
		ctx, cancel := context.WithTimeout(a.Ctx(), time.Minute)
		defer cancel()
		var result control.Sync
		a.Check(a.Sync(ctx, control.SyncShares{}, func(progress control.Sync) error {
			result = progress
			return nil
		}))
		if result.Error == nil || !strings.Contains(result.Error.Text(), "--resume") {
			a.T.Errorf("sync ended with %+v, want the hint to resume", result)
		}
		a.Succeeds(a.TryRollback(control.Rollback{Shares: []string{"photos"}, Resume: true}))
		a.WantSynced()
	})
}
