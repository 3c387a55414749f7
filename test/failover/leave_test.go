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

func tryLeave(home, standIn *meshtest.Member, dry bool) (last control.ShareOperation) {
	req := control.HandOverShares{All: true, To: standIn.Name, ForGood: true, DryRun: dry}
	home.Check(home.HandOverShares(home.Ctx(), req, meshtest.LastOf(&last)))
	return last
}

//test:full
func TestLeave_KeepsUnsentWorkAndEndsTheWarnings(t *testing.T) {
	for name, wait := range map[string]time.Duration{"at once": 5 * time.Second, "after its runs were refused": settling} {
		t.Run(name, func(t *testing.T) {
			withFailover(t, func(a, b, _ *meshtest.Member) {
				a.Write("photos/raw", map[string]string{"unsent": "work"})
				a.Start()
				a.Grant(b)
				time.Sleep(wait)
				b.WantSynced()
				a.Succeeds(tryLeave(a, b, true))
				a.WantWritable(true, "photos", "photos/raw")
				left := a.Succeeds(tryLeave(a, b, false)).Shares[0]
				a.WantWritable(false, "photos", "photos/raw")
				again := a.Succeeds(tryLeave(a, b, false)).Shares[0]
				if !again.Unchanged || len(left.Warnings) != 1 || !slices.Equal(again.Warnings.Strings(), left.Warnings.Strings()) {
					a.T.Fatalf("the command gave %+v, and its repetition %+v", left, again)
				}
				wantProtected(b, a)
				b.WantRefusal(b.TryUndoFailover(a), problem.CodeShareNotFound)

				a.DeleteShares("photos/raw", "photos")
				wantProtected(b, a)
				_, rest, _ := strings.Cut(left.Warnings[0].String(), "--at ")
				a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", At: strings.Fields(rest)[0], As: "unsent"}))
				a.WantFile("unsent/raw", "unsent", "work")
			})
		})
	}
}

func TestLeave_AllowsALaterFailback(t *testing.T) {
	withFailover(t, func(a, b, _ *meshtest.Member) {
		a.Start()
		a.Cluster.Advance(settling)
		a.WantRefusal(tryLeave(a, b, false), problem.CodeReplicaNotFound)
		a.Grant(b)
		b.WantSynced()
		a.Succeeds(tryLeave(a, b, false))
		a.Cluster.Advance(settling)
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos/raw", "work", "done")
		wantProtected(a, b)
	})
}

func TestLeave_AllowsAFailoverAfterTheLossOfTheStandIn(t *testing.T) {
	withFailover(t, func(a, b, spare *meshtest.Member) {
		a.Start()
		a.Grant(b)
		a.Cluster.Advance(settling)
		a.Succeeds(tryLeave(a, b, false))
		b.Halt()
		time.Sleep(time.Minute)
		a.RemoveAs(control.RemoveAppliance{Appliance: b.Name, Lost: true})
		a.Succeeds(a.TryFailover(b))
		a.WantFile("photos/raw", "work", "done")
		meshtest.PairNodes(a, spare)
		wantProtected(a, spare)
	})
}

func TestLeave_RefusesAShareThatWouldBeLiveNowhere(t *testing.T) {
	withFailover(t, func(a, b, _ *meshtest.Member) {
		a.Start()
		a.Cluster.Advance(settling)
		b.HandOverAll(a)
		a.WantRefusal(tryLeave(a, b, false), problem.CodeShareNotFound)
		a.Succeeds(a.TryFailback(b))
		a.WantRefusal(tryLeave(a, b, false), problem.CodeShareNotFound)
		a.WantWritable(true, "photos", "photos/raw")
	})
}

//test:full
func TestLeave_AllowsAFailbackAfterTheOldSharesAreDeleted(t *testing.T) {
	withFailover(t, func(a, b, _ *meshtest.Member) {
		first := b.Committed(a, "photos")[0].Dir
		a.Start()
		a.Grant(b)
		a.Cluster.Advance(settling)
		a.Succeeds(tryLeave(a, b, false))
		a.DeleteShares("photos/raw", "photos")
		a.Cluster.Advance(settling)
		b.HandOverAll(a)
		a.Succeeds(a.TryFailback(b))
		wantProtected(a, b)
		a.WantTasks("photos-nas-b photos-raw-nas-b")
		a.RollBack("photos", first)
		a.WantExactly("photos/raw", map[string]string{"two": "good"})
	})
}
