package failover

import (
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// moveAndReturn takes the quick start's shares to b and back, and then saves the file "later" in docs.
func moveAndReturn(a, b *meshtest.Member) {
	a.Grant(b)
	a.HandOverAll(b)
	b.Succeeds(b.TryFailover(a))
	b.HandOverAll(a)
	a.Succeeds(a.TryFailback(b))
	a.Write("docs", map[string]string{"later": "work"})
	a.WantSynced()
}

//test:full
func TestFailback_StaysCompleteAfterTheShareIsDeleted(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		moveAndReturn(a, b)
		newest := b.NewestName(a, "docs")
		a.DeleteShares("docs")
		a.Cluster.Advance(settling)
		a.WantCondition("share.handed_over", false)
		b.WantCondition("share.handed_over", false)
		meshtest.WantError(a.T, tryFailback(a, b, "docs").Error, problem.CodeReplicaNotFound, "outdated")
		a.Succeeds(a.TryFailback(b))
		a.WantNoShare("docs")

		a.RollBack("docs", newest)
		a.WantSynced()
		handOver(a, b, "docs")
		meshtest.WantError(a.T, tryFailback(a, b, "docs").Error, problem.CodeReplicaNotFound, "outdated")
		a.WantFile("docs", "later", "work")
		b.Succeeds(b.TryFailover(a))
		b.WantFile("docs", "later", "work")
		b.HandOverAll(a)
		a.WantCondition("share.handed_over", true)
		a.Succeeds(a.TryFailback(b))
		wantProtected(a, b)
	})
}

//test:full
func TestFailback_GivesAShareItsNameOnANewDisk(t *testing.T) {
	for name, prepare := range map[string]func(a, b *meshtest.Member){
		"first failover":   func(_, _ *meshtest.Member) {},
		"after a failback": moveAndReturn,
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
				prepare(a, b)
				a.ReplaceDisk()
				b.PromoteAs("photos@nas-a", "pictures")
				b.Write("pictures/raw", map[string]string{"two": "away"})
				plan, err := a.RecoveryPlan(a.Ctx(), control.Recover{})
				a.Check(err)
				if want := "on nas-b: sudo btrmesh handover pictures --to nas-a"; !strings.Contains(strings.Join(plan.Warnings.Strings(), "\n"), want) {
					a.T.Errorf("the recovery warns %q, want %q", plan.Warnings, want)
				}
				a.MustRecover(control.RecoveryScope{})
				handOver(b, a, "pictures")
				a.Succeeds(tryFailback(a, b, "pictures"))
				a.WantFile("photos/raw", "two", "away")
				a.WantNoShare("pictures")
				wantProtected(a, b)
				a.WantTasks("docs-nas-b photos-nas-b photos-raw-nas-b")
			})
		})
	}
}

func TestFailover_UsesTheNewNameAfterACleanUp(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		moveAndReturn(a, b)
		b.DeleteShares("docs")
		a.Move("docs", "letters")
		a.Write("letters", map[string]string{"renamed": "yes"})
		a.Cluster.Advance(settling)
		b.Succeeds(b.TryFailover(a))
		b.WantFile("letters", "renamed", "yes")
	})
}

func TestTakeBack_NeedsNoGrant(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		b.Succeeds(b.TryFailover(a))
		handOver(b, a, "photos")
		b.WantWritable(false, "photos", "photos/raw")
		_, err := b.UndoHandover("photos")
		b.Check(err)
		b.WantWritable(true, "photos", "photos/raw")
	})
}

func TestHandover_HintUndoesAllShares(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		const want = "to undo it: sudo btrmesh handover docs photos --undo"
		if next := handOver(a, b, "docs", "photos").Next; !slices.Contains(next.Strings(), want) {
			a.T.Errorf("the handover advises %q, want %q", next, want)
		}
	})
}

func TestHandover_HintsOnlySharesThatHaveNotBeenTakenOver(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		wantNext := func(o control.ShareOperation, want ...string) {
			t.Helper()
			if got := o.Next.Strings(); !slices.EqualFunc(got, want, strings.HasSuffix) {
				t.Errorf("the hints are %q, want %q", got, want)
			}
		}
		a.Grant(b)
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		wantNext(a.HandOverAll(b))

		handOver(b, a, "docs")
		a.Succeeds(tryFailback(a, b, "docs"))
		wantNext(b.HandOverAll(a), "failback photos --from nas-b", "handover photos --undo")
		a.Succeeds(tryFailback(a, b, "photos"))
		wantNext(b.HandOverAll(a))
	})
}
