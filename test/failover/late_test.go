package failover

import (
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// writeLate saves a file in a share that was handed over, as a client can on Rockstor.
func writeLate(m *meshtest.Member, share string) {
	m.T.Helper()
	m.Check(m.Fake.Thaw(m.Ctx(), btrfs.Share{Name: share, UUID: m.SubvolumeOf(share)}))
	m.Write(share, map[string]string{"late": "work"})
}

// deleteByHand deletes a former stand-in of the quick start's docs, and its replica at home.
func deleteByHand(home, standIn *meshtest.Member) {
	home.T.Helper()
	standIn.DeleteShares("docs")
	_, err := home.DeleteReplica(home.Ctx(), control.DeleteReplica{Replica: "docs@" + standIn.Name})
	home.Check(err)
}

func TestFailback_NamesWritesAfterTheHandover(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Grant(b)
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		b.HandOverAll(a)
		writeLate(b, "docs")

		var preview control.ShareOperation
		a.Check(a.Failback(a.Ctx(), control.TakeOver{All: true, From: b.Name, DryRun: true}, meshtest.LastOf(&preview)))
		for _, o := range []control.ShareOperation{preview, a.Succeeds(a.TryFailback(b))} {
			said := meshtest.WarningsOf(o)
			if !strings.Contains(said, "btrmesh task conflicts docs-nas-a") || strings.Contains(said, "photos") {
				t.Errorf("the warnings are %q", said)
			}
		}
	})
}

//test:full
func TestDivergence_EndsAfterASecondFailback(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		moveAndReturn(a, b)
		deleteByHand(a, b)
		moveAndReturn(a, b)
		writeLate(b, "docs")
		a.Cluster.Advance(settling)
		b.WantCondition("share.diverged", true)

		_, err := b.DisableTask(b.Ctx(), control.DisableTask{Task: "docs-nas-a", Release: true})
		b.Check(err)
		a.Cluster.Advance(settling)
		a.WantCondition("share.diverged", false)
		b.WantCondition("share.diverged", false)
		b.WantFile("docs", "late", "work")
	})
}

//test:full
func TestRelease_KeepsAStandInThatNeverCameBack(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Grant(b)
		a.HandOverAll(b)
		b.Succeeds(b.TryFailover(a))
		b.Write("docs", map[string]string{"only": "here"})
		b.HandOverAll(a)
		deleteByHand(a, b)

		_, err := b.DisableTask(b.Ctx(), control.DisableTask{Task: "docs-nas-a", Release: true})
		meshtest.WantCode(t, err, problem.CodeUsage)
	})
}
