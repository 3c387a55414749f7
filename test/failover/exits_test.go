package failover

import (
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// settling lets every periodic job and one scheduled run happen.
const settling = 6 * time.Minute

// withFailover runs test where nas-b has taken over the quick start's shares while nas-a was down, and has saved
// the file "work" in photos/raw. nas-a is still down, and spare is not paired.
func withFailover(t *testing.T, test func(a, b, spare *meshtest.Member)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("photos/raw", map[string]string{"two": "good"})
		a.ProtectAll()
		a.Crash()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		b.Write("photos/raw", map[string]string{"work": "done"})
		test(a, b, f.Nodes[2])
	})
}

// wantProtected checks that a new file of source reaches target, and that neither has a warning.
func wantProtected(source, target *meshtest.Member) {
	source.T.Helper()
	source.Write("photos/raw", map[string]string{"last": source.Name})
	source.Cluster.Advance(settling)
	target.WantFile(target.NewestPath("photos/raw@"+source.Name), "last", source.Name)
	source.WantQuiet()
	target.WantQuiet()
}

func TestFailover_CountsEachShareOnce(t *testing.T) {
	withFailover(t, func(_, b, _ *meshtest.Member) {
		time.Sleep(time.Minute)
		if text := b.Overview().Verdict.Text; !strings.HasPrefix(text, "2 of 2 ") {
			b.T.Errorf("the verdict is %q, want 2 shares", text)
		}
	})
}

//test:full
func TestUndoFailover_ResumesTheSourceAndKeepsTheWork(t *testing.T) {
	for name, isGranted := range map[string]bool{"with a grant": true, "without a grant": false} {
		t.Run(name, func(t *testing.T) {
			withFailover(t, func(a, b, _ *meshtest.Member) {
				b.WantRefusal(b.TryUndoFailover(a), problem.CodePeerUnreachable)
				a.Start()
				if isGranted {
					a.Grant(b)
				}
				a.Cluster.Advance(settling)
				undone := b.Succeeds(b.TryUndoFailover(a)).Shares[0]
				if len(undone.Warnings) != 1 || !strings.Contains(undone.Warnings[0].String(), "1 file") {
					b.T.Errorf("the work on the stand-in is not named: %q", undone.Warnings)
				}
				if !b.Succeeds(b.TryUndoFailover(a)).Shares[0].Unchanged {
					b.T.Error("the repeated command did not find its work done")
				}
				b.WantWritable(false, "photos", "photos/raw")
				b.WantFile("photos/raw", "work", "done")
				keepWorkLeft(a, b)
				wantProtected(a, b)

				again := b.Succeeds(b.TryFailover(a)).Shares[0]
				b.WantExactly("photos/raw", map[string]string{"two": "good", "last": "nas-a"})
				if !b.HasSourceSnapshotWith("work", "done") || !again.SavedUntil.IsZero() {
					b.T.Errorf("the next failover did not pin the work for good: %+v", again)
				}
				giveUpUnsentWork(b)
				b.HandOverAll(a)
				a.Succeeds(a.TryFailback(b))
				wantProtected(a, b)
			})
		})
	}
}

func TestFailover_EndsWhenTheStandInIsDeleted(t *testing.T) {
	withFailover(t, func(a, b, _ *meshtest.Member) {
		a.Start()
		a.Cluster.Advance(settling)
		b.DeleteShares("photos/raw", "photos")
		a.Write("photos", map[string]string{"one": "changed"})
		a.Cluster.Advance(settling)
		b.WantFile(b.NewestPath("photos@nas-a"), "one", "changed")
		b.WantMention("failover --all --from nas-a --undo")
		b.Succeeds(b.TryUndoFailover(a))
		wantProtected(a, b)
	})
}

//test:full
func TestFailover_ReportsAStandInThatIsRestoredAfterItsEnd(t *testing.T) {
	withFailover(t, func(a, b, _ *meshtest.Member) {
		a.Start()
		a.Cluster.Advance(settling)
		work := b.Pin("photos", 0)
		b.DeleteShares("photos/raw", "photos")
		a.Cluster.Advance(settling)
		b.RollBack("photos", work)
		a.Cluster.Advance(settling)
		a.WantMention("photos is live on both nas-a and nas-b")
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos/raw", "work", "done")
		wantProtected(a, b)
	})
}

func TestFailover_StaysForGood(t *testing.T) {
	withFailover(t, func(a, b, _ *meshtest.Member) {
		a.Start()
		a.Grant(b)
		a.Cluster.Advance(settling)
		a.DeleteShares("photos/raw", "photos")
		wantProtected(b, a)
	})
}

func TestFailover_EndsWhenTheStandInIsLost(t *testing.T) {
	withFailover(t, func(a, b, spare *meshtest.Member) {
		a.Start()
		a.Cluster.Advance(settling)
		b.Halt()
		time.Sleep(time.Minute)
		a.RemoveAs(control.RemoveAppliance{Appliance: b.Name, Lost: true})
		time.Sleep(time.Minute)
		a.WantShare("photos", "no_copy", 0)
		meshtest.PairNodes(a, spare)
		wantProtected(a, spare)
	})
}

func TestFailback_GivesTheSuccessorTheSharesAndThePolicy(t *testing.T) {
	withFailover(t, func(a, b, successor *meshtest.Member) {
		first := b.Committed(a, "photos")[0].Dir
		b.Admit(successor)
		b.Replace(a.Name, successor)
		a.Cluster.Advance(settling)
		b.HandOverAll(successor)
		successor.Succeeds(successor.TryFailback(b))
		successor.WantExactly("photos/raw", map[string]string{"two": "good", "work": "done"})
		successor.NewShare("docs", map[string]string{"letter": "new"})
		wantProtected(successor, b)
		successor.WantTasks("docs-nas-b photos-nas-b photos-raw-nas-b")
		if got := b.Committed(successor, "photos")[0].Dir; got != first {
			b.T.Errorf("the replica starts with %s, want %s", got, first)
		}
	})
}

func TestRollback_ReachesTheHistoryFromBeforeAFailover(t *testing.T) {
	withFailover(t, func(a, b, _ *meshtest.Member) {
		a.Cluster.Advance(settling)
		b.RollBack("photos", b.NewestName(a, "photos"))
		b.WantExactly("photos/raw", map[string]string{"two": "good"})
	})
}

func TestRollback_ReversesAnAttackFromBeforeAFailover(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("docs", meshtest.NumberedFiles(0, 30, "good"))
		a.WantSynced()
		a.Write("docs", meshtest.NumberedFiles(0, 30, "locked"))
		a.Write("docs", map[string]string{"letter": "locked"})
		a.Cluster.Advance(settling)
		a.Crash()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		b.Succeeds(b.TryRollback(control.Rollback{BeforeAlarm: true}))
		b.WantFile("docs", "letter", "good")
	})
}

func TestStatus_NamesTheTaskToTheStandInOfADivergedShare(t *testing.T) {
	meshtest.WithTwoTargets(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		meshtest.SmallShare(a)
		a.Add("photos", b, 300)
		a.Add("photos", c, 300)
		a.WantSynced()
		b.Succeeds(b.TryFailover(a))
		a.Write("photos", map[string]string{"stray": "new"})
		a.Trigger("photos-nas-b", false)
		a.Trigger("photos-nas-c", false)
		a.Cluster.Advance(settling)
		a.WantMention("task conflicts photos-nas-b")
	})
}

func TestFailback_TakesTheCopiesOfALostStandIn(t *testing.T) {
	withFailover(t, func(a, b, spare *meshtest.Member) {
		a.Start()
		a.Grant(b)
		a.Cluster.Advance(settling)
		b.Halt()
		time.Sleep(time.Minute)
		a.RemoveAs(control.RemoveAppliance{Appliance: b.Name, Lost: true})
		a.Cluster.Advance(settling)
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos/raw", "work", "done")
		meshtest.PairNodes(a, spare)
		wantProtected(a, spare)
	})
}

//test:full
func TestFailback_ResumesTheTasksThatThePredecessorHadStopped(t *testing.T) {
	for name, hasLeft := range map[string]bool{"refused": false, "left for good": true} {
		t.Run(name, func(t *testing.T) {
			withFailover(t, func(a, b, successor *meshtest.Member) {
				a.Start()
				a.Grant(b)
				a.Cluster.Advance(settling)
				if hasLeft {
					a.Succeeds(tryLeave(a, b, false))
					a.Cluster.Advance(settling)
				}
				a.Halt()
				time.Sleep(time.Minute)
				b.Admit(successor)
				b.Replace(a.Name, successor)
				b.HandOverAll(successor)
				successor.Succeeds(successor.TryFailback(b))
				wantProtected(successor, b)
			})
		})
	}
}

//test:full
func TestFailback_WaitsForASlowStandInOnAFreshPool(t *testing.T) {
	withFailover(t, func(a, b, successor *meshtest.Member) {
		successor.Volume.MarkUnused()
		b.Admit(successor)
		b.Replace(a.Name, successor)
		b.HandOverAll(successor)
		b.SwitchService(false)
		successor.WantRefusal(successor.TryFailback(b), problem.CodeNotHandedOver)
		successor.Restart()
		b.SwitchService(true)
		a.Cluster.Advance(settling)
		successor.Succeeds(successor.TryFailback(b))
		successor.WantFile("photos/raw", "work", "done")
	})
}
