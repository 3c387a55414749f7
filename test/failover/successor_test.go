package failover

import (
	"testing"
	"time"

	"btrmesh/test/support/meshtest"
)

// withReplacedStandIn runs test where the stand-in of withFailover has copied its work to nas-a, and has then got a successor.
func withReplacedStandIn(t *testing.T, test func(a, successor *meshtest.Member)) {
	t.Helper()
	withFailover(t, func(a, b, successor *meshtest.Member) {
		a.Start()
		a.Grant(b)
		a.Cluster.Advance(settling)
		b.Halt()
		time.Sleep(time.Minute)
		meshtest.PairNodes(a, successor)
		a.Replace(b.Name, successor)
		a.Cluster.Advance(settling)
		test(a, successor)
	})
}

//test:full
func TestReplace_SuccessorOfAStandInEndsTheFailover(t *testing.T) {
	for hint, end := range map[string]func(a, successor *meshtest.Member){
		"on nas-c: sudo btrmesh handover photos --to nas-a": func(a, successor *meshtest.Member) {
			handOver(successor, a, "photos")
			a.Succeeds(a.TryFailback(successor))
			a.WantExactly("photos/raw", map[string]string{"two": "later", "work": "done"})
			wantProtected(a, successor)
		},
		"on nas-c: sudo btrmesh failover photos --from nas-a --undo": func(a, successor *meshtest.Member) {
			successor.Succeeds(successor.TryUndoFailover(a))
			successor.WantFile("photos/raw", "work", "done")
			keepWorkLeft(a, successor)
			wantProtected(a, successor)
		},
		"sudo btrmesh handover photos --to nas-c --for-good": func(a, successor *meshtest.Member) {
			a.Succeeds(tryLeave(a, successor, false))
			wantProtected(successor, a)
		},
	} {
		t.Run(hint, func(t *testing.T) {
			withReplacedStandIn(t, func(a, successor *meshtest.Member) {
				successor.Check(successor.RecoverAll())
				successor.Write("photos/raw", map[string]string{"two": "later"})
				a.Cluster.Advance(settling)
				a.WantMention(hint)
				end(a, successor)
			})
		})
	}
}

func TestFailback_TakesTheCopiesThatASuccessorHasInherited(t *testing.T) {
	withReplacedStandIn(t, func(a, successor *meshtest.Member) {
		a.Succeeds(a.TryFailback(successor))
		a.WantFile("photos/raw", "work", "done")
		wantProtected(a, successor)
		successor.Check(successor.RecoverAll())
		successor.WantNoShare("photos")
	})
}

//test:full
func TestReplace_StandInIsLostSecondsAfterTheFailover(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, successor := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		for _, share := range []string{"docs", "photos", "photos/raw"} {
			a.NewShare(share, map[string]string{"one": "good"})
		}
		a.ProtectAll()
		moveAndReturn(a, b)
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		b.Write("photos/raw", map[string]string{"work": "done"})
		b.WantSynced()
		time.Sleep(3 * time.Second)
		b.Crash()
		time.Sleep(time.Minute)
		meshtest.PairNodes(a, successor)
		a.Replace(b.Name, successor)
		successor.Check(successor.RecoverAll())
		time.Sleep(time.Minute)
		a.WantMention("to fail back, first on nas-c: sudo btrmesh handover photos --to nas-a")
		successor.HandOverAll(a)
		a.Succeeds(a.TryFailback(successor))
		a.WantFile("photos/raw", "work", "done")
		wantProtected(a, successor)
	})
}

//test:full
func TestReplace_SuccessorTakesOverAPlannedMove(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, successor := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("photos/raw", map[string]string{"two": "good"})
		a.ProtectAll()
		a.Grant(b)
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		b.Write("photos/raw", map[string]string{"work": "done"})
		f.Advance(settling)
		b.Halt()
		time.Sleep(time.Minute)
		meshtest.PairNodes(a, successor)
		a.Replace(b.Name, successor)
		successor.Check(successor.RecoverAll())
		wantProtected(successor, a)
		successor.HandOverAll(a)
		a.Succeeds(a.TryFailback(successor))
		a.WantFile("photos/raw", "work", "done")
		wantProtected(a, successor)
	})
}
