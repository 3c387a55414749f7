package mesh

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

func TestRollback_KeepsWorkInAPartWithItsOwnSchedule(t *testing.T) {
	for _, way := range []string{"to a time", "before the alarm", "before the alarms of both"} {
		t.Run(way, func(t *testing.T) {
			withUncheckedCluster(t, 2, func(f *cluster) {
				a, b := f.nodes[0], f.nodes[1]
				pairNodes(a, b)
				a.newShare("photos", numberedFiles(0, 50, "good"))
				a.newShare("photos/raw", numberedFiles(0, 50, "good"))
				a.addWith(control.AddTask{Share: "photos/raw", To: b.name, TaskSettings: control.TaskSettings{EverySeconds: 300}})
				outer := a.addWith(control.AddTask{Share: "photos", To: b.name, TaskSettings: control.TaskSettings{EverySeconds: 86400}})
				time.Sleep(11 * time.Minute)
				a.write("photos/raw", map[string]string{"two": "honest work"})
				time.Sleep(11 * time.Minute)
				req := control.Rollback{Shares: []string{"photos"}, BeforeAlarm: true}
				if way == "to a time" {
					req = control.Rollback{Shares: req.Shares, To: time.Now().Format(time.RFC3339)}
				}
				time.Sleep(time.Minute)
				if way == "before the alarms of both" { // the attack reaches the part first
					a.write("photos/raw", numberedFiles(0, 50, "encrypted"))
					time.Sleep(11 * time.Minute)
				}
				a.write("photos", numberedFiles(0, 50, "encrypted"))
				a.write("photos/raw", map[string]string{"two": "encrypted"})
				a.trigger(outer, false)
				time.Sleep(11 * time.Minute)

				a.succeeds(a.tryRollback(req))
				a.wantFile("photos", "7", "good")
				a.wantFile("photos/raw", "7", "good")
				a.wantFile("photos/raw", "two", "honest work")
			})
		})
	}
}

func TestFailover_SourceReportsItsWritableShare(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, b *member) {
		a.crash()
		b.succeeds(b.tryFailover(a))
		a.start()
		time.Sleep(11 * time.Minute)
		if notes := a.conditionsOf("share.taken_over"); len(notes) != 1 || notes[0].Subject != "tank:photos" {
			a.t.Errorf("nas-a reports %+v, want a note about photos", notes)
		}
		b.handOverAll(a)
		a.succeeds(a.tryFailback(b))
		time.Sleep(time.Minute)
		a.wantQuiet()
	})
}

// stopTwice leaves photos half restored, with a pinned snapshot of that state as its newest.
func stopTwice(a *member) {
	a.t.Helper()
	good := spoilTree(a)
	stopHalfWay(a, good)
	time.Sleep(time.Minute)
	a.fake.Inject(btrfstest.Fault{Op: btrfstest.OpRevert, Err: syscall.ENOSPC})
	a.wantRefusal(a.tryRollback(control.Rollback{Shares: []string{"photos"}, Resume: true}), control.CodeRestoreIncomplete)
	time.Sleep(time.Minute)
}

func TestSnapshotCreate_DoesNotSendAHalfRestoredState(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, _ *member) {
		stopTwice(a)
		_, err := a.CreateSnapshot(a.ctx(), control.CreateSnapshot{Share: "photos"})
		if err == nil || control.AsError(err).Code != control.CodeShareInUse {
			a.t.Errorf("the snapshot ended with %v, want %s", err, control.CodeShareInUse)
		}
	})
}

func TestRollback_DoesNotChooseAHalfRestoredState(t *testing.T) {
	for _, to := range []string{"latest", "a time"} {
		t.Run(to, func(t *testing.T) {
			withProtectedTree(t, func(_ *cluster, a, _ *member) {
				stopTwice(a)
				if to == "a time" {
					to = time.Now().Format(time.RFC3339)
				}
				a.rollBack("photos", to)
				a.wantFile("photos", "one", "bad")
				a.wantFile("photos/raw", "two", "bad")
			})
		})
	}
}

func TestRollback_RefusesTheFormerNameOfAShare(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, _ *member) {
		good := spoilTree(a)
		a.check(a.fake.RenameShare("photos", "pictures"))
		a.wantRefusal(a.tryRollback(control.Rollback{Shares: []string{"photos"}, To: good}), control.CodeShareNotFound)
		a.rollBack("pictures", good)
		a.wantFile("pictures/raw", "two", "good")
	})
}

func TestFailover_HintsAtPromoteIfTheNameIsTaken(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		b.newShare("docs", map[string]string{"letter": "own"})
		a.crash()
		done := b.tryFailover(a)
		b.wantRefusal(done, control.CodeShareExists)
		const want = "to use another name: sudo btrmesh replica promote docs@nas-a --as docs-2"
		if hints := done.Error.Hints; len(hints) != 1 || hints[0] != want {
			b.t.Errorf("the hints are %q, want %q", hints, want)
		}
		b.wantFile("docs", "letter", "own")
	})
}

var snapshotName = regexp.MustCompile(`\d{8}T[\d.]+Z`)

func TestRollback_NamesThePinOfFilesThatWereSavedDuringAnInterruption(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, _ *member) {
		stopHalfWay(a, spoilTree(a))
		a.write("photos", map[string]string{"meanwhile": "work"})
		a.crash()
		a.start()
		time.Sleep(time.Minute)
		a.wantGoodTree()

		resumed := a.succeeds(a.tryRollback(control.Rollback{Shares: []string{"photos"}, Resume: true})).Shares[0]
		pinned := snapshotName.FindString(fmt.Sprint(resumed.Warnings))
		if pinned == "" {
			a.t.Fatalf("the warnings %q name no snapshot", resumed.Warnings)
		}
		if warnings := fmt.Sprint(a.undoRollback("photos").Warnings); !strings.Contains(warnings, pinned) {
			a.t.Errorf("the warnings of the undo, %s, do not name snapshot %s", warnings, pinned)
		}
		a.rollBack("photos", pinned)
		a.wantFile("photos", "meanwhile", "work")
	})
}

func TestSync_FailsForAShareWhoseRollbackHasStopped(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, _ *member) {
		stopHalfWay(a, spoilTree(a))
		ctx, cancel := context.WithTimeout(a.ctx(), time.Minute)
		defer cancel()
		var result control.Sync
		a.check(a.Sync(ctx, control.SyncShares{}, func(progress control.Sync) error {
			result = progress
			return nil
		}))
		if result.Error == nil || !strings.Contains(result.Error.Text(), "--resume") {
			a.t.Errorf("sync ended with %+v, want the hint to resume", result)
		}
		a.succeeds(a.tryRollback(control.Rollback{Shares: []string{"photos"}, Resume: true}))
		a.wantSynced()
	})
}
